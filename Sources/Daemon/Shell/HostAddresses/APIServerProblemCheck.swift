import Crypto
import EventLoop
import KubeWatch
import System
import Wire

/// Checks whether this host's API server is running but unusable: without its etcd, or without a certificate that
/// clients accept. With kubeadm each server has its own of both, so another host's server may work.
final class APIServerProblemCheck {
    /// How often the server is polled.
    private static let period = Duration.seconds(2)

    private let loop: Loop
    private var client: HealthClient?
    private var timer: EventLoop.Timer?
    private var etcdOutage = EtcdOutageDetector()
    private var isAsking = false
    /// Whether this host announces the address.
    var isOwner = false

    /// Starts to poll `server`, such as `https://127.0.0.1:6443`.
    ///
    /// - Throws: `ConnectionError` if it is no URL, or the loop adds no source.
    init(of server: String, loop: Loop) throws(ConnectionError) {
        self.loop = loop
        // Unlike the liveness check, this request includes etcd, for which the server waits.
        client = try HealthClient(loop: loop, server: server, path: "/livez") { [unowned self] answer in
            isAsking = false
            // A server that refuses anonymous requests reveals nothing, and `HostCheck` detects one that is down.
            if case .status(let status) = answer { recordEtcdHealth(hasEtcd: status < 500) }
        }
        do throws(Errno) { timer = try loop.timer { [unowned self] in sendPeriodicHealthRequest() } } catch {
            throw .system(error)
        }
        timer?.arm(at: loop.now)
    }

    /// What is wrong; nil if nothing is.
    var problem: String? {
        if etcdOutage.isEtcdDown { return "it is running, but cannot reach etcd" }
        let end = client?.certificate.flatMap { Certificate.end(ofPEM: $0) }
        return end.map { $0 < WallClock.now } ?? false ? "its certificate has expired" : nil
    }

    private func recordEtcdHealth(hasEtcd: Bool) {
        etcdOutage.recordResult(hasEtcd: hasEtcd, isOwner: isOwner, at: loop.now)
    }

    private func sendPeriodicHealthRequest() {
        if isAsking {
            client?.giveUp()
            recordEtcdHealth(hasEtcd: false)
        }
        isAsking = true
        client?.ask()
        timer?.arm(at: loop.now.advanced(by: Self.period))
    }
}

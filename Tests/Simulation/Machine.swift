import Wire

@testable import Bypass

/// What a node is besides its daemon, where a scenario has pods: its power, its kubelet, its kube-proxy and its kernel.
final class Machine {
    /// A shutdown that is under way.
    struct Shutdown {
        var since: Instant
        /// Whether its daemon was able to notify the other nodes.
        var isAnnounced: Bool
        var hasStoppedPods = false
    }

    var isOn = true
    var shutdown: Shutdown?
    /// When it lost power last, and when it had power again.
    var offSince = Instant.zero
    var onSince = Instant.zero
    /// When it last lost power or its link; nil if it never has.
    var downSince: Instant?
    /// Whether its daemon was starting, restarting or stopping then, so that nobody waited for its next heartbeat.
    var wasInTransition = false
    /// When its daemon may start after a boot.
    var daemonStartsAt = Instant.zero
    /// When its kubelet begins to report after a boot, and when that last reached the API server.
    var kubeletStartsAt = Instant.zero
    var reportedAt = Instant.zero
    /// With a slow Kubernetes: when its API server begins to work, if it has one.
    var apiStartsAt = Instant.zero
    /// When the proxy works again by which a k3s agent reaches the API server.
    var apiProxyStartsAt = Instant.zero
    /// How long it stays off after its next shutdown; nil for a random time.
    var offTime: Duration?
    var isMarkedUnreachable = false
    var reachesAPI = true
    /// The addresses that the API server last showed this node as ready, and since when.
    var readySince: [SocketAddress: Instant] = [:]
    /// How much later its kube-proxy follows that.
    var proxyLag = Duration.zero
    /// The addresses that its kube-proxy sends to, and the changes that are on their way to it.
    var proxyTargets: Set<SocketAddress> = []
    var proxyUpdates: [(at: Instant, targets: Set<SocketAddress>)] = []
    /// Whether its kube-proxy has listed the endpoints since the last boot.
    var hasProxyListed = true
    /// The addresses that its daemon had to know as dead while they were listed, with the daemon's process.
    var knownDead: [SocketAddress: Int] = [:]
    /// The bypass in its kernel.
    var table = Plan.Table()
    var conntrack = Conntrack()
    /// The pod that its kube-proxy has chosen for each client of each Service with session affinity.
    var affinities: [Visitor: Replica] = [:]
    /// Whether other nodes reach its pods.
    var hasPodNetwork = true
}

/// A pod of one of the Services.
final class Replica: CustomStringConvertible {
    let service: Int
    let node: Int
    /// Each address that it has had, the present one last.
    private(set) var addresses: [SocketAddress]
    /// The one that the API server has.
    var listedAddress: SocketAddress
    /// From when on it accepts connections; nil until its host boots.
    var listensFrom: Instant? = .zero
    /// Whether its program accepts nothing, while its kernel completes handshakes.
    var isHung = false
    /// Whether its program has ended, and does not start again.
    var hasCrashed = false
    /// Whether a NetworkPolicy drops what other nodes' daemons send it.
    var dropsProbes = false
    /// What the API server says.
    var isReady = true

    init(service: Int, node: Int) {
        (self.service, self.node) = (service, node)
        listedAddress = Self.address(service, on: node)
        addresses = [listedAddress]
    }

    var address: SocketAddress { addresses.last ?? listedAddress }

    /// Gives it an address that no pod has had.
    func renumber() { addresses.append(Self.address(service + World.podServiceCount * addresses.count, on: node)) }

    private static func address(_ number: Int, on node: Int) -> SocketAddress {
        SocketAddress(.v4(IPv4Address(rawValue: 0x0A2A_0002 + UInt32(node << 8 + number))), port: 8_080)
    }

    /// The cluster IP and port of the Service with this number.
    static func frontend(of service: Int) -> SocketAddress {
        SocketAddress(.v4(IPv4Address(rawValue: 0x0A60_0002 + UInt32(service))), port: 80)
    }

    var description: String { "\(address) on pi\(node + 1)" }

    func listens(at now: Instant) -> Bool { !hasCrashed && listensFrom.map { $0 <= now } ?? false }
}

import EventLoop
import Netfilter
import Wire

/// Finds out whether Services are rules of kube-proxy in this host's netfilter. Its health check does not show that:
/// Cilium and Calico's eBPF mode reply in its place.
final class KubeProxyRules {
    private static let request =
        "GET /proxyMode HTTP/1.1\r\nHost: localhost\r\nUser-Agent: lbd\r\nConnection: close\r\n\r\n"

    /// Whether the rules were found. This stays true, since they outlast kube-proxy.
    private(set) var areFound = false
    /// Whether they were missing before, as after a boot: lbd starts before Kubernetes.
    private(set) var wereMissing = false
    private let loop: Loop
    private let port: UInt16
    private let onFound: () -> Void
    /// This socket stays open, because closing it would wait for a transaction of kube-proxy.
    private let tables = try? NFTables.open()
    private var pendingProbe: TCPProbe?

    /// `port` is that of kube-proxy's metrics.
    init(loop: Loop, port: UInt16 = 10_249, onFound: @escaping () -> Void) {
        (self.loop, self.port, self.onFound) = (loop, port, onFound)
    }

    /// Looks for the rules, unless they have been found.
    func detect() {
        guard !areFound else { return }
        if [AddressFamily.ipv4, .ipv6].contains(where: { (try? tables?.hasKubeProxyRules($0)) == true }) {
            return markFoundAndNotify()
        }
        // Asking iptables-legacy for its table would create one. But only kube-proxy itself has this page.
        guard pendingProbe == nil else { return }
        let probe = TCPProbe(SocketAddress(.v4(IPv4Address(rawValue: 0x7F00_0001)), port: port), request: Self.request)
        pendingProbe = probe
        probe.wait(on: loop, timeout: .seconds(20)) { [unowned self] answer in
            pendingProbe = nil
            if (try? answer.get())?.hasSuffix(" 200") == true { markFoundAndNotify() } else { wereMissing = true }
        }
    }

    private func markFoundAndNotify() {
        areFound = true
        onFound()
    }
}

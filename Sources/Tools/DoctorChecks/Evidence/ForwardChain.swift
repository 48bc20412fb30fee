internal import Glibc

/// The chain FORWARD of iptables: what it does with a Service's traffic on its way to the Pods.
enum ForwardChain {
    /// The most bytes that are read of it.
    private static let limit = 1 << 16
    /// The chains of programs that let nothing through to Pods but what kube-proxy has marked. It marks no traffic of a
    /// Service with the policy Local.
    private static let others = ["DOCKER", "KUBE-", "ufw-", "ufw6-"]
    private static let ends = ["DROP", "REJECT", "RETURN", "LOG", "NFLOG"]

    /// Whether the chain drops the traffic of Services with `externalTrafficPolicy: Local`; nil if it cannot be read.
    static var isClosed: Bool? {
        guard let pipe = popen("iptables -S FORWARD 2>/dev/null", "r") else { return nil }
        var bytes = [UInt8](repeating: 0, count: limit)
        let count = fread(&bytes, 1, limit, pipe)
        guard pclose(pipe) == 0 else { return nil }
        return isClosed(String(decoding: bytes.prefix(count), as: UTF8.self))
    }

    /// The same for the chain as `iptables -S` prints it.
    static func isClosed(_ chain: String) -> Bool {
        let lines = chain.split(separator: "\n")
        return lines.contains("-P FORWARD DROP") && !lines.contains(where: letsPodsThrough)
    }

    private static func letsPodsThrough(_ rule: Substring) -> Bool {
        let words = rule.split(separator: " ")
        guard words.starts(with: ["-A", "FORWARD"]), let jump = words.firstIndex(of: "-j"),
            words.indices.contains(jump + 1)
        else { return false }
        let target = words[jump + 1]
        guard target == "ACCEPT" else {
            // That of the network's plugin, such as FLANNEL-FWD.
            return !ends.contains(String(target)) && !others.contains { target.hasPrefix($0) }
        }
        let isForContainers = words.contains { $0 == "docker0" || $0.hasPrefix("br-") }
        return !isForContainers && !words.contains("--ctstate") && !words.contains("--mark")
    }
}

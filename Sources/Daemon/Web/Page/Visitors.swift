import HTTP
import Wire

/// Which requests the web server answers, and by what name and address.
struct Visitors {
    /// What a request gets.
    enum Verdict: Hashable {
        /// The page, with links by names in `.local` or by addresses.
        case page(usesNames: Bool)
        /// The figures for Prometheus.
        case metrics
        /// The status as `lbd status --json` prints it.
        case status
        /// An error with this status code and text.
        case refused(Int, String)
    }

    /// The networks that may ask; nil for all.
    var networks: [Prefix]?
    /// This node's own addresses, and those that it announces.
    var addresses: Set<IPAddress>
    /// This node's names, in small letters.
    var names: Set<String>
    /// The networks in which lbd publishes names in `.local`.
    var mdnsNetworks: [Prefix] = []

    /// What `request` gets.
    func verdict(for request: Request) -> Verdict {
        guard admits(request.client) else {
            return .refused(
                403,
                "lbd accepts requests only from the node's networks and the pod network. To allow others, set "
                    + "metrics.listen in lbd.yaml."
            )
        }
        // Another site could point its own name at this node and read the response (DNS rebinding).
        guard isMeant(request) else {
            let name = names.min() ?? "localhost"
            return .refused(
                421,
                "Unknown host name in the request. Use this node's IP address, or the name \(name).")
        }
        guard ["GET", "HEAD"].contains(request.method) else {
            return .refused(405, "This page is read-only: use GET.")
        }
        switch request.path {
        case "/":
            let isNear = mdnsNetworks.contains { $0.contains(request.client) }
            return .page(usesNames: isNear || request.hostName?.hasSuffix(".local") == true)
        case "/metrics": return .metrics
        case "/status.json": return .status
        default: return .refused(404, "Not found. Try /, /metrics or /status.json.")
        }
    }

    private func admits(_ client: IPAddress) -> Bool {
        guard let networks else { return true }
        return client.isOfLink || networks.contains { $0.contains(client) }
    }

    private func isMeant(_ request: Request) -> Bool {
        guard let name = request.hostName else { return false }
        if let address = IPAddress(name) { return address.isLoopback || addresses.contains(address) }
        // Avahi renames a host after a conflict, and no page on the internet controls a name in .local.
        return name == "localhost" || name.hasSuffix(".local") || names.contains(name)
    }
}

extension IPAddress {
    private static let linkLocal = [Prefix("169.254.0.0/16"), Prefix("fe80::/10")].compactMap { $0 }

    /// Whether a host that has it is on the same link, or this one.
    fileprivate var isOfLink: Bool { isLoopback || Self.linkLocal.contains { $0.contains(self) } }
}

import ARP
import Wire

/// Finds out which MAC addresses belong to nodes of this cluster, and so may announce addresses of Services. When an
/// unexpected host replies, this node resolves the nodes' own addresses to see whether it is one of them.
package struct NodeMACAddresses: Sendable {
    /// How long a MAC address stays known as a node's.
    private static let validity = Duration.seconds(600)
    /// The most suspects at once, and the most MAC addresses whose vendors are known.
    private static let limit = 1_024

    /// A host that has replied for an address, and may be a node of this cluster.
    package struct Suspect: Hashable, Sendable {
        package internal(set) var address: IPAddress
        package internal(set) var macAddress: MACAddress
        /// Whether another node has seen the reply, and not this one.
        package internal(set) var isReportedByPeer = false
        /// Whether the host has only replied to a request for a leased address, as the announcing node does too.
        package internal(set) var isForLease = false
    }

    /// Whether a suspect is a node of this cluster.
    package struct Identification: Hashable, Sendable {
        package internal(set) var suspect: Suspect
        package var isClusterNode: Bool { node != nil }
        /// The address of that node; nil if it is none.
        package internal(set) var node: IPAddress?
    }

    private var nodes: [MACAddress: (address: IPAddress, at: Instant)] = [:]
    private var openRequests: Set<ScopedAddress> = []
    private var suspects: [Suspect] = []
    private var vendors: [MACAddress: String] = [:]

    /// Stores the vendor of a MAC address.
    mutating func setVendor(_ vendor: String, of mac: MACAddress) {
        if vendors.count < Self.limit { vendors[mac] = vendor }
    }

    /// A MAC address as messages name it, such as `b8:27:eb:12:34:56, Raspberry Pi Foundation`.
    func descriptionWithVendor(of mac: MACAddress) -> String { vendors[mac].map { "\(mac), \($0)" } ?? "\(mac)" }

    /// The own address of the node with this MAC address; nil if it is not known as a node's.
    func nodeAddress(of mac: MACAddress) -> IPAddress? { nodes[mac]?.address }

    /// Starts to find out whether `suspect` is a node. `requests` are for the nodes' own addresses. Returns those to
    /// send now, ascending, and the results that are known already.
    mutating func startIdentifying(
        _ suspect: Suspect, resolving requests: [ScopedAddress], at now: Instant
    ) -> (requests: [ScopedAddress], results: [Identification]) {
        nodes = nodes.filter { $0.value.at.duration(to: now) <= Self.validity }
        if let node = nodes[suspect.macAddress] { return ([], [Identification(suspect: suspect, node: node.address)]) }
        if !suspects.contains(suspect), suspects.count < Self.limit { suspects.append(suspect) }
        guard openRequests.isEmpty else { return ([], []) }
        openRequests = Set(requests)
        return (openRequests.sorted(), drainSuspectsIfProbesEnded())
    }

    /// Handles a reply, or the end of a request. Returns the results for all suspects once every request has ended.
    mutating func learnMACAndIdentifySuspects(_ report: Resolver.Report, at now: Instant) -> [Identification] {
        switch report {
        case .answered(let request, by: let mac):
            if openRequests.contains(request) { nodes[mac] = (request.address, now) }
            return []
        case .ended(let request, answers: _), .failed(let request):
            guard openRequests.remove(request) != nil else { return [] }
            return drainSuspectsIfProbesEnded()
        }
    }

    private mutating func drainSuspectsIfProbesEnded() -> [Identification] {
        guard openRequests.isEmpty else { return [] }
        defer { suspects = [] }
        return suspects.map { Identification(suspect: $0, node: nodes[$0.macAddress]?.address) }
    }
}

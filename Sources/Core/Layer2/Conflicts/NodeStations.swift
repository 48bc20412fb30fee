import ARP
import ClusterState
import Wire

/// Which stations on the network are nodes of this cluster, and so may answer for addresses of Services. When an
/// unexpected station answers, this node asks for the nodes' own addresses to find out whether it is one of them.
package struct NodeStations: Sendable {
    /// How long a station stays known as a node's.
    private static let validity = Duration.seconds(600)
    /// The most suspects at once, and the most stations whose vendors are known.
    private static let limit = 1_024

    /// A station that has answered for an address, and may be a node of this cluster.
    package struct Suspect: Hashable, Sendable {
        package internal(set) var address: IPAddress
        package internal(set) var station: MACAddress
        /// Whether another node has heard it, and not this one.
        package internal(set) var isHearsay = false
        /// Whether it has only answered a question for a leased address, as the node that announces it does too.
        package internal(set) var isForLease = false

        /// A host that has claimed `address`.
        package init(address: IPAddress, station: MACAddress, isHearsay: Bool = false, isForLease: Bool = false) {
            (self.address, self.station, self.isHearsay, self.isForLease) = (address, station, isHearsay, isForLease)
        }
    }

    /// Whether a suspect is a node of this cluster.
    package struct Verdict: Hashable, Sendable {
        package internal(set) var suspect: Suspect
        package var isOurs: Bool { node != nil }
        /// The address of that node; nil if it is none.
        package internal(set) var node: IPAddress?
    }

    private var nodes: [MACAddress: (address: IPAddress, at: Instant)] = [:]
    private var open: Set<ScopedAddress> = []
    private var suspects: [Suspect] = []
    private var vendors: [MACAddress: String] = [:]

    /// Notes the vendor of a station.
    mutating func note(vendor: String, of station: MACAddress) {
        if vendors.count < Self.limit { vendors[station] = vendor }
    }

    /// A station as messages name it, such as `b8:27:eb:12:34:56, Raspberry Pi Foundation`.
    func describe(_ station: MACAddress) -> String { vendors[station].map { "\(station), \($0)" } ?? "\(station)" }

    /// The own address of the node that has this station; nil for one that is not known as a node's.
    func node(at station: MACAddress) -> IPAddress? { nodes[station]?.address }

    /// Takes a station that has answered. `questions` are those for the nodes' own addresses. Returns those to ask now,
    /// ascending, and the verdicts that are known already.
    mutating func identify(
        _ suspect: Suspect, asking questions: [ScopedAddress], at now: Instant
    ) -> (questions: [ScopedAddress], verdicts: [Verdict]) {
        nodes = nodes.filter { $0.value.at.duration(to: now) <= Self.validity }
        if let node = nodes[suspect.station] { return ([], [Verdict(suspect: suspect, node: node.address)]) }
        if !suspects.contains(suspect), suspects.count < Self.limit { suspects.append(suspect) }
        guard open.isEmpty else { return ([], []) }
        open = Set(questions)
        return (open.sorted(), conclude())
    }

    /// Notes an answer, or the end of a question. Returns the verdicts on all suspects once every question has ended.
    mutating func hear(_ report: Resolver.Report, at now: Instant) -> [Verdict] {
        switch report {
        case .answered(let question, by: let station):
            if open.contains(question) { nodes[station] = (question.address, now) }
            return []
        case .ended(let question, answers: _), .failed(let question):
            guard open.remove(question) != nil else { return [] }
            return conclude()
        }
    }

    private mutating func conclude() -> [Verdict] {
        guard open.isEmpty else { return [] }
        defer { suspects = [] }
        return suspects.map { Verdict(suspect: $0, node: nodes[$0.station]?.address) }
    }
}

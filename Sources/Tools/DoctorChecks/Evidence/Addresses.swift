import ARP
import Model
import Reporting
import Wire

/// The addresses of Services and nodes to ask for, and the interface on which to ask for each.
struct Addresses {
    /// The interfaces on which the questions are asked.
    let addressesByInterface: [UInt32: Resolver.LocalInterface]
    private let node: String
    /// The names of the nodes whose addresses are asked for.
    private var nodes: [ScopedAddress: String] = [:]
    /// The owners of the addresses that are asked for.
    private var owners: [ScopedAddress: String] = [:]
    private var unasked: [String] = []
    private let isStale: Bool

    init(_ status: NodeStatus?, node: String, _ links: [Link]) {
        self.node = node
        isStale = status?.isStale ?? false
        addressesByInterface = Dictionary(
            links.compactMap { link in
                link.interface.macAddress.map {
                    (link.interface.index, Resolver.LocalInterface($0, addresses: link.interface.addresses))
                }
            }
        ) { $1 }
        // Without the API server there are no Leases, and only the gossip knows the nodes.
        for member in status?.gossip ?? [] where member.name != node && member.status == "alive" {
            if let address = SocketAddress(member.address)?.address,
                let question = Self.question(for: address, on: links)
            {
                nodes[question] = member.name
            }
        }
        for member in status?.members ?? [] where member.name != node {
            for address in member.addresses.compactMap({ Prefix($0)?.address }) {
                if let question = Self.question(for: address, on: links) { nodes[question] = member.name }
            }
        }
        var left: Set<String> = []
        let hosts = (status?.hostAddresses ?? []).map(\.address)
        for place in (status?.services ?? []).flatMap(\.addresses) + hosts {
            guard let owner = place.owner, let address = IPAddress(place.address) else { continue }
            if let question = Self.question(for: address, on: links) {
                owners[question] = owner
            } else {
                left.insert(place.address)
            }
        }
        unasked = left.sorted()
    }

    /// The questions for `addresses` that are in a subnet of `links` and are not this node's own.
    static func questions(for addresses: [IPAddress], on links: [Link]) -> [ScopedAddress] {
        let own = Set(links.flatMap(\.interface.addresses).map(\.address))
        return addresses.filter { !own.contains($0) }.compactMap { question(for: $0, on: links) }
    }

    /// The question for `address` on the first of `links` that is in its subnet.
    private static func question(for address: IPAddress, on links: [Link]) -> ScopedAddress? {
        let near = links.first { $0.interface.addresses.contains { $0.contains(address) } }
        return near.map { ScopedAddress(address, on: $0.interface.index) }
    }

    /// All questions; those for the nodes come first.
    var questions: [ScopedAddress] { nodes.keys.sorted() + owners.keys.sorted() }

    /// The answers to the questions.
    func evidence(_ inquiry: Inquiry) -> AnswersCheck.Evidence {
        var evidence = AnswersCheck.Evidence(
            node: node,
            answers: owners.sorted { $0.key < $1.key }.map { question, owner in
                AnswersCheck.Answer(address: question.address, owner: owner, macAddresses: inquiry.answers[question])
            })
        for (question, name) in nodes.sorted(by: { $0.key < $1.key }) {
            for station in inquiry.answers[question] ?? [] { evidence.nodes[station] = name }
        }
        evidence.unasked = unasked
        evidence.isStale = isStale
        return evidence
    }
}

import Model
import Reporting
import Wire

/// Each node with the addresses that it announces.
struct NodeCards {
    /// How many addresses of a node are shown at once, and how many at all.
    private static let (fewAddresses, addressLimit) = (8, 500)

    var status: NodeStatus

    /// The nodes, and whether they are heard. The gossip knows that before their Leases end.
    var known: [(name: String, isAlive: Bool, problem: String?)] {
        let failed = status.bypasses?.filter { $0.cause == NodeStatus.Bypass.Cause.unreachable.rawValue }.map(\.node)
        let unheard = Set(status.gossip.filter { $0.status != "alive" }.map(\.name) + (failed ?? []))
        var known = status.members.map {
            (name: $0.name, isAlive: $0.isAlive && !unheard.contains($0.name), problem: $0.problem)
        }
        if known.isEmpty { known = status.gossip.map { ($0.name, $0.status == "alive", nil) } }
        if !known.contains(where: { $0.name == status.node }) { known.insert((status.node, true, nil), at: 0) }
        return known
    }

    /// The part of the page.
    var section: Markup {
        let served = served
        let cards = known.map { node -> Markup in
            let state = node.isAlive ? (node.name == status.leader ? "online, leader" : "online") : "unreachable"
            let problem: Markup = node.problem.map { "<p>Cannot announce: \(message: $0)</p>" } ?? .none
            return """
                <li class="card \(node.isAlive ? "alive" : "dead")"><h4>\(node.name) <small>\(state)</small></h4>\
                \(problem)\(list(served[node.name] ?? [], of: node.name))</li>
                """
        }
        return "<section id=\"nodes\"><h3>Nodes and their addresses</h3><ul class=\"cards\">\(cards)</ul></section>"
    }

    /// What each node answers for: addresses and whose they are.
    private var served: [String: [(address: String, owner: String)]] {
        var served: [String: [(address: String, owner: String)]] = [:]
        func add(_ address: Overview.Address, _ owner: String) {
            for carrier in address.carriers ?? [] {
                let clients = "\(carrier.clients) client\(carrier.clients == 1 ? "" : "s")"
                served[carrier.node, default: []].append((address.address, "\(owner), \(clients)"))
            }
            for node in address.owner.map({ [$0] }) ?? address.advertisers where address.carriers == nil {
                served[node, default: []].append((address.address, owner))
            }
        }
        for host in status.hostAddresses ?? [] { add(host.address, "host address") }
        for service in status.services {
            for address in service.addresses { add(address, "\(service.namespace)/\(service.name)") }
        }
        return served
    }

    private func list(_ served: [(address: String, owner: String)], of node: String) -> Markup {
        guard !served.isEmpty else { return "<p>Announces no addresses.</p>" }
        let sorted = served.compactMap { line in IPAddress(line.address).map { ($0, line.owner) } }.sorted(by: <)
        let lines = sorted.prefix(Self.addressLimit).map { "<li><b>\($0.description)</b> \($1)</li>" as Markup }
        let list = Markup.list(lines, few: Self.fewAddresses, id: "more-of-\(node)")
        return "\(list)\(Markup.omitted(served.count - Self.addressLimit))"
    }
}

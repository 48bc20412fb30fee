import Model
import Reporting
import Wire

/// Each node with the addresses that it announces.
struct NodeCards {
    /// How many addresses of a node are shown at once, and how many at all.
    private static let (fewAddresses, addressLimit) = (8, 500)

    var status: NodeStatus
    var week: Week

    /// The part of the page.
    var section: Markup {
        let served = served
        let cards = (status.nodes ?? []).map { node -> Markup in
            let isUp: Bool = node.state == .up
            let words: [String?] = [
                isUp ? "online" : nil, isUp && node.name == status.leader ? "leader" : nil, node.suppression?.words,
                node.reason,
            ]
            let state: String = Words.distinct(words.compactMap { $0 }).joined(separator: ", ")
            let tone = Tone(node.state, node.suppression)
            let problem = status.members.first { $0.name == node.name }?.problem
            return """
                <li class="card \(tone.rawValue)"><h4>\(node.name) <small>\(state)</small></h4>\
                \(week.strip(ofNode: node.name))\(problem.map { "<p>Cannot announce: \($0)</p>" } ?? Markup.none)\
                \(list(served[node.name] ?? [], of: node))\(risk(of: node.name))</li>
                """
        }
        return "<section id=\"nodes\"><h3>Nodes and their addresses</h3><ul class=\"cards\">\(cards)</ul></section>"
    }

    private func risk(of node: String) -> Markup {
        guard let risk = status.risks?.first(where: { $0.node == node }) else { return .none }
        return """
            <div class="risk"><h5>What if I pull this plug?</h5><p>It would take down \(status.losses(in: risk)). \
            \(risk.advice ?? "")</p></div>
            """
    }

    /// What each node announces: addresses and whose they are.
    private var served: [String: [(address: String, owner: String)]] {
        var served: [String: [(address: String, owner: String)]] = [:]
        func add(_ address: Overview.Address, _ owner: String) {
            for carrier in address.carriers ?? [] {
                let clients = Words.count(carrier.clients, "client")
                served[carrier.node, default: []].append((address.address, "\(owner), \(clients)"))
            }
            for node in address.owner.map({ [$0] }) ?? address.advertisers where address.carriers == nil {
                served[node, default: []].append((address.address, owner))
            }
        }
        for host in status.hostAddresses ?? [] { add(host.address, "host address") }
        let names = Dictionary((status.apps ?? []).filter(\.isService).map { ($0.service, $0.name) }) { $1 }
        for service in status.services {
            let key = "\(service.namespace)/\(service.name)"
            for address in service.addresses { add(address, names[key] ?? key) }
        }
        return served
    }

    private func list(_ served: [(address: String, owner: String)], of node: NodeStatus.NodeHealth) -> Markup {
        guard !served.isEmpty else { return node.state == .unknown ? .none : "<p>Announces no addresses.</p>" }
        let shown = served.prefix(Self.addressLimit).compactMap { line in
            IPAddress(line.address).map { ($0, line.owner) }
        }
        let lines = shown.sorted(by: <).map { "<li><b>\($0.description)</b> \($1)</li>" as Markup }
        let list = Markup.list(lines, few: Self.fewAddresses, id: "more-of-\(node.name)")
        return "\(list)\(Markup.omitted(served.count - Self.addressLimit))"
    }
}

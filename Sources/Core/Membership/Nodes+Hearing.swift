import ClusterState

/// Messages for operators about gossip that is blocked in one or both directions. `LiveNodes` has the consequences for
/// the addresses.
extension Nodes {
    /// The live nodes from which no gossip arrives here.
    private var unheard: Set<String> { live.unheard.union(blockedPresences.keys) }

    /// The same, as published to the other nodes.
    var toldUnheard: Set<String> {
        let names = unheard
        return names.isEmpty || !gossip.presences.isEmpty ? names : Presence.everybody
    }

    /// Messages that name the live nodes whose gossip is blocked to or from this one, and the port to check.
    var hearingProblems: [String] {
        // Called after each event, and nearly always all nodes reach each other.
        guard gossip.isPortOpen, !unheard.isEmpty || gossip.hasDeafMembers else { return [] }
        let port = "UDP port \(gossip.port)"
        var problems: [String] = []
        let names = unheard.sorted()
        if toldUnheard == Presence.everybody {
            problems.append(
                "no packets from other nodes arrive on \(port), although \(Self.list(names)) "
                    + "\(names.count == 1 ? "is" : "are") alive: check this node's firewall")
        } else if !names.isEmpty {
            problems.append(
                "no packets from \(Self.list(names)) arrive on \(port), although "
                    + "\(names.count == 1 ? "it is" : "they are") alive: check the firewall on both sides"
            )
        }
        for (name, attributes) in gossip.presences.sorted(by: { $0.key < $1.key })
        where !attributes.hears(ownName) {
            problems.append(
                attributes.unheard == Presence.everybody
                    ? "no packets from other nodes reach \"\(name)\" on \(port): check that node's firewall"
                    : "no packets from this node reach \"\(name)\" on \(port): check the firewall on both nodes")
        }
        return problems
    }

    private static func list(_ names: [String]) -> String {
        names.map { "\"\($0)\"" }.joined(separator: " and ")
    }

    /// Logs once each live node whose gossip has stopped arriving.
    package func tellUnheard(since before: LiveNodes, in turn: inout Turn) {
        guard gossip.isPortOpen else { return }
        for name in live.unheard.subtracting(before.unheard).sorted() {
            turn.record(
                .warning, .nodeSilent,
                "node \"\(name)\" is alive, but no packets from it arrive on UDP port \(gossip.port): check the "
                    + "firewall on both nodes",
                node: name)
        }
    }
}

import ClusterState

/// Links of the gossip that work one way, in words for people. What follows from them for the addresses is in
/// `LiveNodes`.
extension Nodes {
    /// The nodes that live and are not heard here.
    private var unheard: Set<String> { live.unheard.union(blockedPresences.keys) }

    /// The same, as the others are told.
    var toldUnheard: Set<String> {
        let unheard = unheard
        return unheard.isEmpty || !gossip.presences.isEmpty ? unheard : Presence.everybody
    }

    /// Which nodes live and are not heard here, or do not hear this one, and which port to look at.
    var hearingProblems: [String] {
        // Asked after each event, and nearly always all hear each other.
        guard gossip.isPortOpen, !unheard.isEmpty || gossip.hasDeafMembers else { return [] }
        let port = "UDP port \(gossip.port)"
        var problems: [String] = []
        let unheard = unheard.sorted()
        if toldUnheard == Presence.everybody {
            problems.append(
                "no packets from other nodes arrive on \(port), although \(Self.list(unheard)) "
                    + "\(unheard.count == 1 ? "is" : "are") alive: check this node's firewall")
        } else if !unheard.isEmpty {
            problems.append(
                "no packets from \(Self.list(unheard)) arrive on \(port), although "
                    + "\(unheard.count == 1 ? "it is" : "they are") alive: check the firewall on both sides"
            )
        }
        for (name, presence) in gossip.presences.sorted(by: { $0.key < $1.key })
        where !presence.hears(ownName) {
            problems.append(
                presence.unheard == Presence.everybody
                    ? "no packets from other nodes reach \"\(name)\" on \(port): check that node's firewall"
                    : "no packets from this node reach \"\(name)\" on \(port): check the firewall on both nodes")
        }
        return problems
    }

    private static func list(_ names: [String]) -> String {
        names.map { "\"\($0)\"" }.joined(separator: " and ")
    }

    /// Reports once which nodes are not heard although they live.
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

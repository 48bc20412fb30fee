/// Messages about gossip that is blocked in one or both directions. `NodeTable` has the consequences for addresses.
extension ClusterMembership {
    /// The live nodes from which no gossip arrives here, as published to the other nodes.
    var publishedUnreachable: Set<String> {
        table.blocked.isEmpty || !table.heardAttributes.isEmpty ? table.blocked : NodeAttributes.allNodes
    }

    /// Messages that name the live nodes whose gossip is blocked to or from this one, and the port to check.
    var gossipProblems: [String] {
        // Called after each event, and nearly always all nodes reach each other.
        guard memberTable.isPortOpen, !table.blocked.isEmpty || memberTable.hasOneWayLinks else { return [] }
        let port = "UDP port \(memberTable.port)"
        var problems: [String] = []
        let names = table.blocked.sorted()
        if publishedUnreachable == NodeAttributes.allNodes {
            problems.append(
                "no packets from other nodes arrive on \(port), although \(Self.quotedList(names)) "
                    + "\(names.count == 1 ? "is" : "are") alive: check this node's firewall")
        } else if !names.isEmpty {
            problems.append(
                "no packets from \(Self.quotedList(names)) arrive on \(port), although "
                    + "\(names.count == 1 ? "it is" : "they are") alive: check the firewall on both sides")
        }
        for (name, attributes) in table.heardAttributes.sorted(by: { $0.key < $1.key })
        where !attributes.receivesGossip(from: ownName) {
            problems.append(
                attributes.unreachableNodes == NodeAttributes.allNodes
                    ? "no packets from other nodes reach \"\(name)\" on \(port): check that node's firewall"
                    : "no packets from this node reach \"\(name)\" on \(port): check the firewall on both nodes")
        }
        return problems
    }

    private static func quotedList(_ names: [String]) -> String {
        names.map { "\"\($0)\"" }.joined(separator: " and ")
    }

    /// Logs once each live node whose gossip has stopped arriving.
    func logNewlyBlockedNodes(since before: NodeTable, in turn: inout Turn) {
        guard memberTable.isPortOpen else { return }
        for name in table.blocked.subtracting(before.blocked).sorted() {
            turn.log(
                .warning, .nodeSilent,
                "node \"\(name)\" is alive, but no packets from it arrive on UDP port \(memberTable.port): check the "
                    + "firewall on both nodes", node: name)
        }
    }
}

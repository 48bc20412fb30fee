import NetLink
import Wire

/// Compares the pools with the nodes' networks: see `Obstacles`.
extension Instance {
    /// Looks up the gateways if that is due, and judges the pools after a change.
    mutating func lookAround(in turn: inout Turn) {
        guard !knowledge.isLeaving else { return }
        if survey.isDue(at: turn.now) { turn.emit(.network(.findGateways(on: localNetworks.interfaces))) }
        if knowledge.isCurrent, survey.areNetworksNew {
            survey.areNetworksNew = false
            considerPools(in: &turn)
        }
        guard allocator.isLeader, survey.isStale, allocator.hasPools else { return }
        survey.isStale = false
        let flaws = allocator.pools.pools.flatMap(flaws)
        let texts = Set(flaws.map(\.text))
        survey.forget { if case .flaw(let text) = $0 { !texts.contains(text) } else { false } }
        for flaw in flaws where survey.tell(.flaw(flaw.text), at: turn.now) {
            turn.record(flaw.isMistake ? .warning : .notice, flaw.id, flaw.text, address: flaw.address)
        }
    }

    /// Notes the gateways that were found, whatever they were looked up for.
    mutating func note(_ gateways: [Gateway], in turn: inout Turn) {
        let before = detour
        if survey.note(gateways) {
            turn.changes.insert(.networks)
            turn.markNodes()
            noteObstacles(in: &turn)
        }
        if nodes.gossip.hearsOthers {
            for question in nodes.isolation.firstQuestions(for: gateways) { turn.emit(.network(.ask(question))) }
        }
        guard detour != before else { return }
        if let detour { turn.record(.warning, .answersLeaveElsewhere, detour, node: settings.nodeName) }
        presenceChanged(in: &turn)
    }

    /// Where the kernel sends packets for clients by another interface than the one that they are on, in words for
    /// people: clients get no answer then. nil where it does not.
    var detour: String? {
        for gateway in survey.detours where !localNetworks.isNear(.v4(gateway.address), by: gateway.detour ?? "") {
            let name = localNetworks.name(of: gateway.interfaceIndex) ?? "another interface"
            return
                "packets for the network of \(name) leave this node through \(gateway.detour ?? ""), so clients there "
                + "get no replies and lbd prefers other nodes: a VPN may have taken over the route (`ip route get "
                + "\(gateway.address)`; `tailscale set --accept-routes=false`)"
        }
        return nil
    }

    /// The nodes' networks may have changed.
    mutating func noteObstacles(in turn: inout Turn) {
        let presences = presences
        let obstacles = Obstacles(
            presences: presences, nodes: cluster.nodes, gateways: survey.gateways, external: cluster.externalIPs)
        guard allocator.adopt(Subnets(presences.values), obstacles, in: &turn) else { return }
        survey.forget { if case .leftover(let address, _) = $0 { obstacles[address] == nil } else { false } }
        survey.isStale = true
        survey.areNetworksNew = true
    }

    /// The networks of all known nodes, alive or not: a node that is switched off keeps its address.
    var presences: [String: Presence] {
        var presences = Dictionary(nodes.members(of: cluster).map { ($0.node, $0.presence) }) { $1 }
        presences.merge(nodes.live.byName) { $1 }
        presences[settings.nodeName] = localNetworks.presence
        presences[settings.nodeName]?.hostAddresses = hostAddresses.verdicts
        return presences
    }

    /// Why these pools must not come into force, if `addresses.strict` is set. Pools that came into force before this
    /// daemon took part are reported, and stay: it did not know the other nodes' networks yet.
    func objection(to pools: Pools) -> String? {
        guard settings.isStrict, knowledge.isCurrent else { return nil }
        return pools.pools.lazy.compactMap { flaws(of: $0).first?.text }.first
    }

    /// What is wrong with `pool` in these networks.
    private func flaws(of pool: Pool) -> [Flaw] {
        let barred = allocator.book.obstacles.inside(pool).map { address, obstacle -> Flaw in
            let isKept = !obstacle.isFinal && !allocator.book.occupants(of: address).isEmpty
            return Flaw(
                id: .addressBarred, isMistake: obstacle.isMistake, address: address,
                text:
                    "the pool \"\(pool.name)\" contains \(address), which is \(obstacle): no "
                    + "\(isKept ? "other " : "")Service gets it")
        }
        guard pool.announcementProtocol == .layer2, let subnets = Subnets(presences.values) else { return barred }
        let unreached = pool.ranges.filter { subnets.parts(of: $0).isEmpty }
        return barred
            + unreached.map { range in
                Flaw(
                    id: .poolOutOfReach, isMistake: true,
                    text:
                        "no node has an address in the network of \(range) (pool \"\(pool.name)\"), so no node can "
                        + "announce its addresses: check `interfaces.include` in lbd.yaml"
                )
            }
    }
}

/// A flaw of a pool.
private struct Flaw {
    var id: Record.MessageID
    /// Whether it is a mistake to correct.
    var isMistake: Bool
    var address: IPAddress?
    var text: String
}

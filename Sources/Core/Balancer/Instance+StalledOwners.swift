import ARP
import Liveness
import Wire

/// What follows while an owner's daemon is stalled and its host forwards traffic: see `Hosts.stalledOwners`.
extension Instance {
    /// Whether every daemon that could take a stalled owner's addresses waits for it.
    mutating func waitsForOwners(at now: Instant) -> Bool {
        nodes.gossip.allHaveGrace && !allocator.metalLB.hasSpeakers(at: now) && !mutations.contains(.ignoresStalls)
    }

    /// Whether a stalled `owner` has to give up an address of these Services: it cannot bypass their failed pods.
    func missesBypass(_ owner: String, of holders: [Holder]) -> Bool {
        guard settings.beatsAlways, nodes.live.stalled.contains(owner) else { return false }
        return holders.contains { holder in
            let failedCount = holder.readyNodes.compactMap { nodes.hosts.states[$0] }
                .count { $0.reachability == .unreachable || $0.daemon == .shuttingDown }
            return holder.nodes == .everywhere && failedCount > 0 && failedCount < holder.readyNodes.count
        }
    }

    /// Answers ARP or NDP for `address` in place of its owner, if that is stalled and still one of the `candidates`.
    mutating func updateProxy(for address: IPAddress, among candidates: Candidates?, in turn: inout Turn) {
        guard !nodes.hosts.stalledOwners.isEmpty || !announcer.proxies.isEmpty else { return }
        let new = candidates.flatMap { proxy(for: address, among: $0) }
        guard new != announcer.proxies[address] else { return }
        announcer.proxies[address] = new
        turn.emit(.network(.proxy(address, new)))
    }

    /// The first node by name in the address's network does it.
    private func proxy(for address: IPAddress, among candidates: Candidates) -> Proxy? {
        guard let owner = ownership.registers[address]?.owner, candidates.include(owner),
            !hostAddresses.includes(address), let index = localNetworks.neighbouringInterface(of: address),
            let macAddress = nodes.hosts.stalledOwners[owner]?[index],
            !nodes.live.byName.contains(where: { name, presence in
                name < settings.nodeName && name != owner && nodes.hosts.states[name]?.daemon == .alive
                    && presence.reaches(address)
            })
        else { return nil }
        let others = Array(nodes.live.byName.values) + nodes.gossip.lastPresences.values
        return Proxy(on: index, for: macAddress, nodes: Set(others.flatMap(\.prefixes).map(\.address)))
    }

    // MARK: The journal

    /// Reports the owners that have stalled, and what has become of those that were stalled `before`.
    func recordStalls(since before: Set<String>, in turn: inout Turn) {
        let present = Set(nodes.hosts.stalledOwners.keys)
        for name in present.subtracting(before).sorted() {
            turn.record(.warning, .nodeStalled, "node \"\(name)\": \(Nodes.stallProblem)", node: name)
        }
        for name in before.subtracting(present).sorted() {
            switch nodes.gossip.verdict(on: name) {
            case .alive:
                turn.record(.notice, .nodeHeard, "lbd on node \"\(name)\" is back", node: name)
            case .dead where nodes.hosts.states[name]?.daemon == .silent:
                turn.record(
                    .warning, .nodeSilent,
                    "lbd on node \"\(name)\" is still silent, so its addresses fail over: "
                        + "run `systemctl status lbd` there",
                    node: name)
            default:
                break
            }
        }
    }
}

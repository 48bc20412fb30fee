import ARP
import Allocation
import ClusterState
import Membership
import Wire

/// How the nodes check that each other's ARP and NDP replies reach the network: see `Inspection` for the node that
/// probes, and `Reputation` for the owner.
extension Layer2Speaker {
    // MARK: The node that probes

    /// Probes an address of another node, if that is due.
    package mutating func startReplyCheckIfDue(_ state: ObservedState, _ nodes: Nodes, _ allocation: AddressController, in turn: inout Turn) {
        guard state.lifecycle.isCurrent, !state.lifecycle.isLeaving, nodes.hasRegistrars else { return }
        ownership.inspection.begin(at: turn.now, using: &turn.rng)
        guard let due = ownership.inspection.dueAt, due <= turn.now else { return }
        ownership.reputation.forget(where: { announcer.current[$0] == nil }, at: turn.now)
        // A node that may be isolated gets no replies, which is not the others' fault.
        let target = !ownership.isAbsent && !nodes.isolation.isHeldBack ? nextReplyCheckTarget(state, nodes, allocation) : nil
        ownership.inspection.ask(target, at: turn.now, using: &turn.rng)
        if let target { turn.emit(.network(.ask(target.question))) }
    }

    /// The address that has priority, else the next one after the last.
    private func nextReplyCheckTarget(_ state: ObservedState, _ nodes: Nodes, _ allocation: AddressController) -> Inspection.Subject? {
        if let wanted = ownership.inspection.wanted, let target = replyCheckTarget(at: wanted, state, nodes, allocation) { return target }
        for last in [ownership.inspection.last, nil] {
            var first: Inspection.Subject?
            // With thousands of addresses, a comparison is much cheaper than a check of each.
            for (address, record) in ownership.registers.entries where record.owner != nodeName {
                if let last, address <= last { continue }
                if let first, first.question.address < address { continue }
                first = replyCheckTarget(at: address, state, nodes, allocation) ?? first
            }
            if let first { return first }
        }
        return nil
    }

    /// The probe for `address`; nil if no other live node owns it, or this node is not in its network.
    private func replyCheckTarget(at address: IPAddress, _ state: ObservedState, _ nodes: Nodes, _ allocation: AddressController) -> Inspection.Subject? {
        guard let owner = recordedOwner(of: address), owner != nodeName, owner != Register.nobody,
            nodes.live.knowsRegisters(owner), !nodes.live.stalled.contains(owner), !isAnnouncing(address),
            allocation.usesLayer2(address) && allocation.isAssigned(address) || state.hostAddresses.includes(address),
            let scoped = state.networks.scoped(address)
        else { return nil }
        return Inspection.Subject(question: scoped, owner: owner)
    }

    /// The owner of `address` asks for a second opinion, so it is probed next.
    package mutating func prioritizeReplyCheck(of address: IPAddress, at now: Instant) { ownership.inspection.want(address, at: now) }

    /// Sends the owner the result of a check that `report` ends. If nobody has replied, returns the interface on which
    /// to probe the gateway: its reply shows that this node can receive.
    package mutating func finishReplyCheck(_ report: Resolver.Report, _ nodes: Nodes, in turn: inout Turn) -> UInt32? {
        guard let (owner, probe, result) = ownership.inspection.hear(report, at: turn.now),
            recordedOwner(of: probe.address) == owner, !nodes.isolation.isHeldBack
        else { return nil }
        ownership.exchange.post(.finding(result.bytes), to: .member(owner), in: &turn)
        guard result.stations.isEmpty else { return nil }
        let isFirstMiss = ownership.inspection.misses(of: probe.address) == 1
        ownership.inspection.repeatSoon(isFirstMiss ? probe.address : nil, at: turn.now)
        return probe.interfaceIndex
    }

    // MARK: The owner

    /// Evaluates what `peer` received when it probed an address of this node. Returns another host that has replied
    /// too, if it is identified already.
    package mutating func evaluateReplyCheck(_ bytes: [UInt8], from peer: String, _ state: ObservedState, _ nodes: Nodes, _ allocation: AddressController, in turn: inout Turn) -> [AddressConflict] {
        var reader = ByteReader(bytes)
        guard let result = try? Finding(from: &reader), case let address = result.address,
            let candidates = candidates(for: address, state, nodes, allocation), candidates.haveRegisters, isAnnouncing(address),
            recordedOwner(of: address) == nodeName, let since = announcer.since[address],
            since.duration(to: turn.now) >= Reputation.settling, !ownership.isAbsent, !nodes.isolation.isCutOff
        else { return [] }
        let peers = candidates.voters.map(\.name).filter { $0 != nodeName }
        switch ownership.reputation.weigh(result, from: peer, own: state.networks.hardwareAddresses, peers: peers, at: turn.now) {
        case .nothing: break
        case .isDoubted: ownership.exchange.post(.doubted(address), to: .group, in: &turn)
        case .isUnheard(let by):
            // A single node's report counts once that node replies to this one: else the fault lies between the two.
            if by.count == 1, let own = nodes.lastPeerAttributes[by[0]]?.prefixes.map(\.address),
                let probe = otherNodesAddresses(state, nodes).first(where: { own.contains($0.address) })
            {
                ownership.reputation.doubt = Reputation.Doubt(question: probe, address: address, by: by[0])
                turn.emit(.network(.ask(probe)))
            } else {
                handOverUnreachableAddress(address, reportedBy: by, state, nodes, allocation, in: &turn)
            }
        case .isContested(let host):
            // A node that is not known here yet gets a share node's MAC address, like any client.
            guard !isShared(address) || result.stations.count > 1 else { break }
            announcer.shares.noteClaim(to: address, by: host, isAnswering: true, in: &turn)
            guard conflicts.contest(address, by: host, at: turn.now) else { break }
            return identifyHost(.init(address: address, station: host, isHearsay: true), state, nodes, in: &turn)
        }
        return []
    }

    /// Hands an address over if `report` shows that the one node that gets no replies for it is reachable itself.
    package mutating func confirmFailedReplyCheck(_ report: Resolver.Report, _ state: ObservedState, _ nodes: Nodes, _ allocation: AddressController, in turn: inout Turn) {
        guard case .answered(let probe, by: _) = report, let check = ownership.reputation.doubt, check.question == probe
        else { return }
        ownership.reputation.doubt = nil
        guard isAnnouncing(check.address) else { return }
        handOverUnreachableAddress(check.address, reportedBy: [check.by], state, nodes, allocation, in: &turn)
    }

    private mutating func handOverUnreachableAddress(_ address: IPAddress, reportedBy by: [String], _ state: ObservedState, _ nodes: Nodes, _ allocation: AddressController, in turn: inout Turn) {
        let names = by.map { "\"\($0)\"" }.joined(separator: " and ")
        turn.record(
            .warning, .unheard,
            "this node's ARP or NDP replies for \(address) do not reach \(names): handing the address over to "
                + "another node",
            address: address, node: nodeName)
        guard let candidates = candidates(for: address, state, nodes, allocation) else { return }
        ownership.giveUp(address, among: candidates, until: ownership.reputation.giveUp(address, at: turn.now))
        turn.mark(address)
    }
}

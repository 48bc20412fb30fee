import ARP
import Allocation
import Membership
import Wire

/// How the nodes check that each other's ARP and NDP replies reach the network: see `ReplyCheck` for the node that
/// probes, and `ReplyCheckResults` for the owner.
extension Layer2Speaker {
    // MARK: The node that probes

    /// Probes an address of another node, if that is due.
    package mutating func startReplyCheckIfDue(
        _ state: ObservedState, _ nodes: ClusterMembership, _ allocation: AddressController, in turn: inout Turn
    ) {
        guard state.lifecycle.isCurrent, !state.lifecycle.isLeaving, nodes.hasRecordPeers else { return }
        ownership.replyCheck.scheduleFirstProbe(at: turn.now, using: &turn.rng)
        guard let due = ownership.replyCheck.dueAt, due <= turn.now else { return }
        ownership.replyCheckResults.removeResultsAndOldHoldOffs(where: { announcer.current[$0] == nil }, at: turn.now)
        // A node that may be isolated gets no replies, which is not the others' fault.
        let target =
            !ownership.isResyncing && !nodes.shouldBlockTakeover
            ? nextReplyCheckTarget(state, nodes, allocation) : nil
        ownership.replyCheck.recordProbeAndScheduleNext(of: target, at: turn.now, using: &turn.rng)
        if let target { turn.emit(.network(.ask(target.scopedAddress))) }
    }

    /// Whether `probe` is the check that is under way.
    package func isReplyCheck(_ probe: ScopedAddress) -> Bool { ownership.replyCheck.target?.scopedAddress == probe }

    /// The address that has priority, else the next one after the last.
    private func nextReplyCheckTarget(
        _ state: ObservedState, _ nodes: ClusterMembership, _ allocation: AddressController
    ) -> ReplyCheck.Target? {
        if let wanted = ownership.replyCheck.priorityAddress,
            let target = replyCheckTarget(at: wanted, state, nodes, allocation)
        {
            return target
        }
        for last in [ownership.replyCheck.lastProbed, nil] {
            var first: ReplyCheck.Target?
            // With thousands of addresses, a comparison is much cheaper than a check of each.
            for (address, record) in ownership.records.entries where record.owner != nodeName {
                if let last, address <= last { continue }
                if let first, first.scopedAddress.address < address { continue }
                first = replyCheckTarget(at: address, state, nodes, allocation) ?? first
            }
            if let first { return first }
        }
        return nil
    }

    /// The probe for `address`; nil if no other live node owns it, or this node is not in its network.
    private func replyCheckTarget(
        at address: IPAddress, _ state: ObservedState, _ nodes: ClusterMembership, _ allocation: AddressController
    ) -> ReplyCheck.Target? {
        guard let owner = recordedOwner(of: address), owner != nodeName, owner != OwnerRecord.noOwner,
            nodes.table.exchangesOwnerRecords(owner), !nodes.table.stalled.contains(owner), !isAnnouncing(address),
            allocation.usesLayer2(address) && allocation.isAssigned(address) || state.hostAddresses.includes(address),
            let scoped = state.networks.scopedToInterfaceInSubnet(address)
        else { return nil }
        return ReplyCheck.Target(scopedAddress: scoped, owner: owner)
    }

    /// The owner of `address` asks for a second opinion, so it is probed next.
    package mutating func prioritizeReplyCheck(of address: IPAddress, at now: Instant) {
        ownership.replyCheck.prioritizeAddress(address, at: now)
    }

    /// Sends the owner the result of a check that `report` ends. If nobody has replied, returns the interface on which
    /// to probe the gateway: its reply shows that this node can receive.
    package mutating func sendReplyCheckResultToOwner(
        _ report: Resolver.Report, _ nodes: ClusterMembership, in turn: inout Turn
    ) -> UInt32? {
        guard let (owner, probe, result) = ownership.replyCheck.recordResultAndMakeOwnerReport(report, at: turn.now),
            recordedOwner(of: probe.address) == owner, !nodes.shouldBlockTakeover
        else { return nil }
        ownership.exchange.sendMessage(.replyCheckReport(result.bytes), to: .member(owner), in: &turn)
        guard result.macAddresses.isEmpty else { return nil }
        let isFirstMiss = ownership.replyCheck.consecutiveMisses(of: probe.address) == 1
        ownership.replyCheck.scheduleEarlyProbe(of: isFirstMiss ? probe.address : nil, at: turn.now)
        return probe.interfaceIndex
    }

    // MARK: The owner

    /// Evaluates what `peer` received when it probed an address of this node. Returns another host that has replied
    /// too, if it is identified already.
    package mutating func actOnPeerReplyCheckReport(
        _ bytes: [UInt8], from peer: String, _ state: ObservedState, _ nodes: ClusterMembership,
        _ allocation: AddressController, in turn: inout Turn
    ) -> [AddressConflict] {
        var reader = ByteReader(bytes)
        guard let result = try? ReplyCheckReport(from: &reader), case let address = result.address,
            let candidates = candidates(for: address, state, nodes, allocation), candidates.usesOwnerRecords,
            isAnnouncing(address), recordedOwner(of: address) == nodeName, let since = announcer.since[address],
            since.duration(to: turn.now) >= ReplyCheckResults.takeoverGraceTime, !ownership.isResyncing,
            !nodes.mustNotAnnounce
        else { return [] }
        let peers = candidates.nodes.map(\.name).filter { $0 != nodeName }
        switch ownership.replyCheckResults.recordAndEvaluateReport(
            result, from: peer, own: state.networks.hardwareAddresses, peers: peers, at: turn.now)
        {
        case .nothing: break
        case .needsMoreReports: ownership.exchange.sendMessage(.replyCheckRequest(address), to: .group, in: &turn)
        case .repliesMissed(let by):
            // A single node's report counts once that node replies to this one: else the fault lies between the two.
            if by.count == 1, let own = nodes.table.lastAttributes[by[0]]?.prefixes.map(\.address),
                let probe = otherNodesAddresses(state, nodes).first(where: { own.contains($0.address) })
            {
                ownership.replyCheckResults.reverseProbe = ReplyCheckResults.ReverseProbe(
                    peerAddress: probe, address: address, peer: by[0])
                turn.emit(.network(.ask(probe)))
            } else {
                handOverUnreachableAddress(address, reportedBy: by, state, nodes, allocation, in: &turn)
            }
        case .conflict(let host):
            // A node that is not known here yet gets a share node's MAC address, like any client.
            guard !isShared(address) || result.macAddresses.count > 1 else { break }
            announcer.shares.recordConflictingClaim(to: address, by: host, isReplying: true, in: &turn)
            guard conflicts.recordConflict(on: address, with: host, at: turn.now) else { break }
            return probeWhetherHostIsNode(
                .init(address: address, macAddress: host, isReportedByPeer: true), state, nodes, in: &turn)
        }
        return []
    }

    /// Hands an address over if `report` shows that the one node that gets no replies for it is reachable itself.
    package mutating func handOverIfReplyFailureConfirmed(
        _ report: Resolver.Report, _ state: ObservedState, _ nodes: ClusterMembership, _ allocation: AddressController,
        in turn: inout Turn
    ) {
        guard case .answered(let probe, by: _) = report, let check = ownership.replyCheckResults.reverseProbe,
            check.peerAddress == probe
        else { return }
        ownership.replyCheckResults.reverseProbe = nil
        guard isAnnouncing(check.address) else { return }
        handOverUnreachableAddress(check.address, reportedBy: [check.peer], state, nodes, allocation, in: &turn)
    }

    private mutating func handOverUnreachableAddress(
        _ address: IPAddress, reportedBy by: [String], _ state: ObservedState, _ nodes: ClusterMembership,
        _ allocation: AddressController, in turn: inout Turn
    ) {
        let names = by.map { "\"\($0)\"" }.joined(separator: " and ")
        turn.log(
            .warning, .unheard,
            "this node's ARP or NDP replies for \(address) do not reach \(names): handing the address over to "
                + "another node", address: address, node: nodeName)
        guard let candidates = candidates(for: address, state, nodes, allocation) else { return }
        ownership.yieldToNextCandidate(
            address, among: candidates, until: ownership.replyCheckResults.startHoldOff(for: address, at: turn.now))
        turn.markAddressToReconcile(address)
    }
}

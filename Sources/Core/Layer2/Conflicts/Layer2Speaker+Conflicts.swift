import ARP
import Allocation
import KubeWatch
import Membership
import Wire

/// A host that has claimed an address, once it is known whether it is a node of this cluster.
package typealias AddressConflict = NodeMACAddresses.Identification

/// Other hosts at the addresses that this node announces, or is about to (RFC 5227): see `AddressConflicts`.
extension Layer2Speaker {
    /// Watches for hosts that claim pool addresses, only on interfaces where it matters to this node: the kernel takes
    /// its time to close a packet socket, and a restart waits for that.
    package mutating func updateConflictWatchInterfaces(
        _ state: ObservedState, _ allocation: AddressController, in turn: inout Turn
    ) {
        let own = state.settings.probes || !announcer.shares.isEmpty ? Set(announcer.countByInterface.keys) : []
        conflicts.watchForClaims(on: own.union(allocation.probedInterfaces), in: &turn)
    }

    /// Whether one of the `reports` matters to this node. A claim to a Service's address concerns only its owner, and
    /// the node that holds its DHCP lease.
    package func isAnyProbeReportRelevant(
        _ reports: [Prober.Report], _ state: ObservedState, _ allocation: AddressController
    ) -> Bool {
        reports.contains { report in
            guard case .seen(let probe, by: let host) = report, case let address = probe.address else { return true }
            return isAnnouncing(address)
                || allocation.isLeader && !state.hostAddresses.includes(address) && !allocation.isAssigned(address)
                || conflicts.nodeMACAddresses.nodeAddress(of: host) == nil
                    && allocation.hasCurrentOrReplacedDHCPLease(for: address)
        }
    }

    /// Repeats the probes that are due, and forgets old conflicts.
    package mutating func expireConflictsAndReprobe(_ networks: LocalNetworks, in turn: inout Turn) {
        conflicts.expireStatesAndReprobe(on: networks, in: &turn)
    }

    // MARK: Before an address is taken

    /// Whether this node may take one of `hostAddresses`: another node had it until now, or a probe has shown that no
    /// other host uses it. Otherwise the first candidate probes it.
    mutating func isHostAddressFreeElseProbe(
        _ address: IPAddress, among candidates: Candidates, _ state: ObservedState, _ nodes: ClusterMembership,
        in turn: inout Turn
    ) -> Bool {
        guard state.settings.probes, ownership.records[address]?.owner ?? OwnerRecord.noOwner == OwnerRecord.noOwner,
            !conflicts.isFree(address, at: turn.now), let probe = state.networks.scopedToInterfaceInSubnet(address)
        else { return true }
        let mayTake = ownership.sync.hostAddressHold.isOver && !nodes.isTakeoverBlocked
        if mayTake, candidates.rankedNodes(for: address).first == nodeName {
            conflicts.sendProbeIfDue(probe, in: &turn)
        }
        return false
    }

    /// Whether an address from the saved state is free. Withdraws it if another host uses it. There may be a thousand,
    /// so the allocation probes them as the leader would.
    mutating func confirmSavedAddressOrWithdraw(_ address: IPAddress, _ allocation: AddressController, at now: Instant)
        -> Bool
    {
        let isFree = conflicts.isFree(address, at: now) || allocation.isProbedFree(address)
        conflicts.forget(address)
        if !isFree, allocation.isUsedByOtherHost(address) {
            ownership.markConflicted(address)
            conflicts.updateReprobeTimer(for: address, isWithdrawn: true, at: now)
        }
        return isFree
    }

    /// Handles the result of a probe, or a claim that was seen on the network. Returns the conflicts whose hosts are
    /// identified by now, or a result for the allocation.
    package mutating func evaluateProbeOrClaim(
        _ report: Prober.Report, _ state: ObservedState, _ nodes: ClusterMembership, _ allocation: AddressController,
        in turn: inout Turn
    ) -> (conflicts: [AddressConflict], result: ConflictDetection.ProbeResult?) {
        let address = report.probe.address
        let result: ConflictDetection.ProbeResult
        switch report {
        case .seen(_, by: let host):
            if isAnnouncing(address) {
                announcer.shares.recordConflictingClaim(to: address, by: host, isReplying: false, in: &turn)
            }
            guard state.settings.probes, isAnyProbeReportRelevant([report], state, allocation) else { return ([], nil) }
            return (probeWhetherHostIsNode(.init(address: address, macAddress: host), state, nodes, in: &turn), nil)
        // An isolated node gets no reply, so the address may be in use.
        case .free: result = nodes.isCheckingOrCutOff ? .unknown : .free
        case .failed: result = .unknown
        case .used(_, by: let host): result = .used(by: host)
        }
        if result == .free, ownership.isConflicted(address) {
            let text = "\(address) is no longer used by another host: it is announced again"
            turn.log(.notice, .contested, text, address: address)
            restoreWithdrawnAddress(address, in: &turn)
        }
        guard state.hostAddresses.includes(address), !isAnnouncing(address) else {
            guard case .used(by: let host) = result else { return ([], result) }
            return (probeWhetherHostIsNode(.init(address: address, macAddress: host), state, nodes, in: &turn), nil)
        }
        let before = conflicts.conflictingHost(of: address)
        conflicts.recordProbeResult(for: address, result, at: turn.now)
        turn.markAddressToReconcile(address)
        if conflicts.conflictingHost(of: address) != before, let text = conflictProblem(atHostAddress: address) {
            turn.log(.warning, .addressUsedElsewhere, text, address: address)
        }
        return ([], nil)
    }

    // MARK: Identifying conflicting hosts

    /// Finds out whether a host that has claimed an address is a node of this cluster, by probing the nodes' own
    /// addresses. Returns the conflicts whose hosts are identified by now.
    mutating func probeWhetherHostIsNode(
        _ suspect: NodeMACAddresses.Suspect, _ state: ObservedState, _ nodes: ClusterMembership, in turn: inout Turn
    ) -> [AddressConflict] {
        let addresses = otherNodesAddresses(state, nodes)
        let (probes, identified) = conflicts.nodeMACAddresses.startIdentifying(
            suspect, resolving: addresses, at: turn.now)
        for probe in probes { turn.emit(.network(.ask(probe))) }
        return identified
    }

    /// Records the result of such a probe. Returns the conflicts whose hosts are identified by now.
    package mutating func recordNodeMACAddress(_ report: Resolver.Report, at now: Instant) -> [AddressConflict] {
        conflicts.nodeMACAddresses.learnMACAndIdentifySuspects(report, at: now)
    }

    /// Identifies a host that has replied for an address whose DHCP lease this node holds. It may be the owner.
    package mutating func identifyHostAtDHCPAddress(
        _ report: Resolver.Report, _ state: ObservedState, _ nodes: ClusterMembership, _ allocation: AddressController,
        in turn: inout Turn
    ) -> [AddressConflict] {
        guard case .answered(let probe, by: let host) = report, state.settings.probes,
            allocation.hasCurrentOrReplacedDHCPLease(for: probe.address)
        else { return [] }
        return probeWhetherHostIsNode(
            .init(address: probe.address, macAddress: host, isForLease: true), state, nodes, in: &turn)
    }

    /// The other nodes' own addresses, as far as this node is in their networks.
    func otherNodesAddresses(_ state: ObservedState, _ nodes: ClusterMembership) -> [ScopedAddress] {
        // Without a cluster the gossip alone knows the other nodes.
        let attributes =
            Array(nodes.attributesOfAllKnownNodes(state).filter { $0.key != nodeName }.values)
            + nodes.table.lastAttributes.values
        let listed = state.cluster.nodes.filter { $0.key != nodeName }.values.flatMap(\.internalAddresses)
        return Set(attributes.flatMap(\.prefixes).map(\.address) + listed).sorted().compactMap(
            state.networks.scopedToInterfaceInSubnet)
    }

    /// Stores the vendor of a MAC address, for messages.
    package mutating func setVendor(_ name: String, of host: MACAddress) {
        conflicts.nodeMACAddresses.setVendor(name, of: host)
    }

    /// A MAC address with its vendor, if that is known.
    package func descriptionWithVendor(of host: MACAddress) -> String {
        conflicts.nodeMACAddresses.descriptionWithVendor(of: host)
    }

    // MARK: While an address is announced

    /// Another `host` claims an address of this node, which keeps it since clients use it (RFC 5227 section 2.4 (c)).
    /// If the settings say so, it withdraws the address once defending it was in vain (section 2.4 (b)).
    package mutating func defendAddress(
        _ address: IPAddress, against host: MACAddress, _ state: ObservedState, _ nodes: ClusterMembership,
        _ allocation: AddressController, in turn: inout Turn
    ) {
        guard let announcement = announcer.current[address] else { return }
        let subject = "\(address)\(Move.messageSuffix(namingServices: announcement.services))"
        let other = descriptionWithVendor(of: host)
        if conflicts.recordConflict(on: address, with: host, at: turn.now) {
            let text = "\(subject) is also used by another host, \(other): give one of them another address"
            reportConflict(text, at: address, of: announcement.services, state.cluster, in: &turn)
        }
        // A share has its own defence, as long as it lasts.
        guard !isShared(address),
            !conflicts.defendUnlessRecentlyDefended(address, on: announcement.interfaces, in: &turn),
            state.settings.withdraws, candidates(for: address, state, nodes, allocation)?.usesOwnerRecords == true
        else { return }
        let text = "no node announces \(subject) until another host, \(other), releases it"
        reportConflict(text, at: address, of: announcement.services, state.cluster, in: &turn)
        ownership.markConflicted(address)
        conflicts.forget(address)
        turn.markAddressToReconcile(address)
    }

    /// Withdraws an address that the DHCP server has given to another `host`. The other nodes learn of that at once,
    /// even without the API server. It is reported too if the leader `isReassigning` the address.
    package mutating func withdrawLostDHCPAddress(
        _ address: IPAddress, usedBy host: MACAddress, isReassigning: Bool, _ state: ObservedState,
        _ nodes: ClusterMembership, _ allocation: AddressController, in turn: inout Turn
    ) {
        let mustWithdraw =
            !isWithdrawn(address) && candidates(for: address, state, nodes, allocation)?.usesOwnerRecords == true
        guard mustWithdraw || isReassigning else { return }
        let keys = allocation.assignees(of: address)
        let known = keys.filter { state.cluster.services[$0] != nil }.sorted()
        let subject = "\(address)\(Move.messageSuffix(namingServices: known))"
        reportConflict(
            "the DHCP server no longer leases \(subject) to the cluster, and another host uses it, "
                + "\(descriptionWithVendor(of: host)): no node announces it any more",
            at: address, of: announcer.current[address]?.services ?? keys, state.cluster, in: &turn)
        if mustWithdraw { ownership.markConflicted(address) }
        conflicts.forget(address)
        turn.markAddressToReconcile(address)
    }

    /// Lets `address` be announced again.
    package mutating func restoreWithdrawnAddress(_ address: IPAddress, in turn: inout Turn) {
        ownership.reclaimAfterConflict(address)
        turn.markAddressToReconcile(address)
    }

    // MARK: Messages

    private func reportConflict(
        _ text: String, at address: IPAddress, of keys: [ObjectKey], _ cluster: Cluster, in turn: inout Turn
    ) {
        turn.log(.warning, .contested, text, service: keys.first, address: address)
        turn.recordWarningEvents(for: keys, in: cluster, "AddressConflict", text)
    }

    /// Logs once that, as another node has seen, `host` replies for an address of this node too.
    package func logSecondAnnouncer(
        _ host: MACAddress, at address: IPAddress, _ state: ObservedState, _ nodes: ClusterMembership,
        faults: inout ReportedFaults, in turn: inout Turn
    ) {
        // One program on a node announces many addresses.
        let subject = conflicts.nodeMACAddresses.nodeAddress(of: host) == nil ? "\(address) \(host)" : "\(host)"
        guard isAnnouncing(address), faults.recordAndCheckIfNew(.conflict(subject), at: turn.now) else { return }
        let text = secondAnnouncerProblem(host, at: address, state, nodes)
        turn.log(.warning, .contested, text, address: address, node: nodeName)
    }

    private func secondAnnouncerProblem(
        _ host: MACAddress, at address: IPAddress, _ state: ObservedState, _ nodes: ClusterMembership
    ) -> String {
        let name = conflicts.nodeMACAddresses.nodeAddress(of: host).flatMap { own in
            nodes.attributesOfAllKnownNodes(state).first { $0.value.prefixes.contains { $0.address == own } }?.key
        }
        guard let name else {
            return "address conflict: another host also uses \(address): \(descriptionWithVendor(of: host))"
        }
        return "something other than lbd also announces \(address) on node \"\(name)\": check whether kube-proxy there "
            + "runs in IPVS mode without strictARP, or another load balancer such as Cilium or MetalLB is still running"
    }

    /// Reports once that this node has the `address` of these Services on an interface, beside its own address. Until
    /// it is removed there, no other node can take it over.
    func warnOfLeftoverOnInterface(
        at address: IPAddress, of keys: [ObjectKey], _ state: ObservedState, _ allocation: AddressController,
        faults: inout ReportedFaults, in turn: inout Turn
    ) {
        guard case .leftover(let leftover, on: nodeName) = allocation.reservedReason(for: address), !keys.isEmpty else {
            return
        }
        let names = keys.map { "\"\($0)\"" }.joined(separator: ", ")
        let text =
            "\(address) of \(names) is configured as an extra address on node \"\(nodeName)\", so no other "
            + "node can announce it: remove it there with `\(leftover.removalCommand)`"
        guard faults.recordAndCheckIfNew(.leftover(address, text), at: turn.now) else { return }
        turn.log(
            .warning, .addressBarred, text, service: keys.first, address: address, node: nodeName,
            interface: leftover.interface)
        turn.recordWarningEvents(for: keys, in: state.cluster, "AddressConflict", text)
    }

    /// Says that no node takes one of `hostAddresses` because another host uses it; nil if that is not so.
    private func conflictProblem(atHostAddress address: IPAddress) -> String? {
        guard ownership.records[address] == nil, let host = conflicts.conflictingHost(of: address) else { return nil }
        return "\(address) from hostAddresses is used by another host, \(descriptionWithVendor(of: host)): "
            + "no node announces it until that host releases it"
    }

    /// What keeps this node's addresses from being reached, for the status.
    package func problems(_ state: ObservedState, _ nodes: ClusterMembership) -> [String] {
        var problems: [String] = []
        for address in state.hostAddresses.all {
            if state.networks.announcingInterfaces(for: address).isEmpty, state.networks.isKnown {
                problems.append("no interface of this node is in the network of \(address) from hostAddresses")
            } else if let problem = conflictProblem(atHostAddress: address) {
                problems.append(problem)
            }
        }
        if let address = ownership.replyCheckResults.firstHeldOffAddress {
            problems.append("this node's ARP or NDP replies for \(address) did not reach other nodes: see the journal")
        }
        if let (address, host) = conflicts.firstConflict {
            problems.append(secondAnnouncerProblem(host, at: address, state, nodes))
        }
        return problems
    }
}

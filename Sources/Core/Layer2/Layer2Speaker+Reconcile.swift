import ARP
import Allocation
import KubeWatch
import Membership
import Wire

/// Taking and releasing addresses. An event only marks an address, and it is reconciled at the end of the turn.
extension Layer2Speaker {
    /// Removes and returns the marked addresses to reconcile in this turn; of very many, the rest follows later.
    package mutating func popAddressesToReconcile(
        _ state: ObservedState, _ allocation: AddressController, in turn: inout Turn
    ) -> [IPAddress] {
        let areAllMarked = turn.areAllMarked
        var marked = turn.drainMarkedAddresses()
        if areAllMarked {
            marked.formUnion(announcer.current.keys)
            marked.formUnion(state.hostAddresses.all + announcer.shares.current.keys + announcer.proxies.keys)
            if state.lifecycle.isCurrent { marked.formUnion(allocation.assignedAddresses) }
            if state.lifecycle.isOffline { marked.formUnion(state.lastKnown.remembered.keys) }
        }
        return announcer.backlog.popNextBatch(adding: marked, areAllDue: state.lifecycle.isLeaving, at: turn.now)
    }

    /// Whether marked addresses wait for a later turn.
    package var hasBacklog: Bool { !announcer.backlog.waiting.isEmpty }

    /// The timer has fired, so the next addresses of the backlog may be reconciled.
    package mutating func allowNextBacklogBatch() { announcer.backlog.pacer.resume() }

    /// Takes or releases `address`, as the election says. Returns true if it has to be probed before it is taken.
    package mutating func reconcileAnnouncement(
        of address: IPAddress, _ facts: AddressFacts?, _ state: ObservedState, _ nodes: ClusterMembership,
        _ allocation: AddressController, store: inout SavedStateStore, faults: inout ReportedFaults, in turn: inout Turn
    ) -> Bool {
        var new: Announcement?
        var needsProbe = false
        if yieldsToConflictingNode(address, state, nodes, allocation, at: turn.now) {
            new = nil
        } else if !state.lifecycle.isLeaving, state.networks.isKnown, state.hostAddresses.includes(address) {
            if !state.lifecycle.hasDuplicateName {
                new = announcementIfElected(forHostAddress: address, state, nodes, allocation, in: &turn)
            }
        } else if let facts {
            if state.lifecycle.isCurrent { store.setOfflineServices(facts.offlineServices, at: address, now: turn.now) }
            warnOfLeftoverOnInterface(at: address, of: facts.services, state, allocation, faults: &faults, in: &turn)
            let wasAnnouncing = isAnnouncing(address) && !facts.interfaces.isEmpty
            if shouldAnnounceAfterElection(for: address, facts, state, nodes, allocation, at: turn.now) {
                let isFree =
                    state.lifecycle.isCurrent || wasAnnouncing
                    || confirmSavedAddressOrWithdraw(address, allocation, at: turn.now)
                needsProbe = !isFree && !allocation.isUsedByOtherHost(address)
                if isFree { new = Announcement(interfaces: facts.interfaces, services: facts.services) }
            }
        } else {
            new = stillValidAnnouncement(of: address, state.networks)
        }
        // No broadcast may leave between a change of the share and that of the announcement.
        let share = decideShare(of: address, isAnnouncing: new != nil, state, nodes, allocation, at: turn.now)
        if share != nil { announcer.shares.applyShare(share, for: address, in: &turn) }
        startOrStopAnnouncing(new, at: address, state, store: &store, in: &turn)
        announcer.shares.applyShare(share, for: address, in: &turn)
        updateProxyARP(for: address, among: facts?.candidates, state, nodes, in: &turn)
        return needsProbe
    }

    // MARK: The election

    /// Returns whether this node owns the Service's `address`, or takes it now.
    private mutating func shouldAnnounceAfterElection(
        for address: IPAddress, _ facts: AddressFacts, _ state: ObservedState, _ nodes: ClusterMembership,
        _ allocation: AddressController, at now: Instant
    ) -> Bool {
        guard var candidates = facts.candidates else {
            conflicts.forget(address)
            ownership.clearTimers(
                address, releasingOwnership: state.cluster.isListed(.service) && !allocation.isAssigned(address))
            return false
        }
        if facts.interfaces.isEmpty { candidates.nodes.removeAll { [nodeName] in $0.name == nodeName } }
        let isAnnouncing = isAnnouncing(address) && !facts.interfaces.isEmpty
        guard isAnnouncing || !facts.isLeftToMetalLB else { return false }
        let input = Ownership.DecisionInput(
            candidates: candidates, isAnnouncing: isAnnouncing, isCurrent: state.cluster.isWatchLive(.service),
            isHeldBack: nodes.isTakeoverBlocked, startupHoldEndedAt: ownership.sync.serviceHold.endedAt,
            connectionSource: facts.connectionSource, isFresh: nodes.freshness.isCurrent,
            followsPods: nodes.election.followsPods, arePodsIsolated: nodes.table.addressChanges[nodeName] != nil)
        if decideOwnership(of: address, input, at: now) { return true }
        if state.lifecycle.isOffline {
            conflicts.trackRemoteOwner(
                of: address, isElsewhere: recordedOwner(of: address).map(candidates.contains) ?? false, at: now)
        }
        return false
    }

    /// The same for one of `hostAddresses`. Returns how to announce it; nil if this node does not.
    private mutating func announcementIfElected(
        forHostAddress address: IPAddress, _ state: ObservedState, _ nodes: ClusterMembership,
        _ allocation: AddressController, in turn: inout Turn
    ) -> Announcement? {
        let interfaces = state.networks.announcingInterfaces(for: address)
        let candidates = candidates(forHostAddress: address, state, nodes, allocation)
        let isAnnouncing = isAnnouncing(address) && !interfaces.isEmpty
        let input = Ownership.DecisionInput(
            candidates: candidates, isAnnouncing: isAnnouncing, isHeldBack: nodes.isTakeoverBlocked,
            startupHoldEndedAt: ownership.sync.hostAddressHold.endedAt)
        guard isAnnouncing || isHostAddressFreeElseProbe(address, among: candidates, state, nodes, in: &turn),
            decideOwnership(of: address, input, at: turn.now)
        else { return nil }
        return Announcement(interfaces: interfaces)
    }

    private mutating func decideOwnership(of address: IPAddress, _ input: Ownership.DecisionInput, at now: Instant)
        -> Bool
    {
        let isOwn = ownership.decideWhetherToAnnounce(address, given: input, at: now)
        // The first candidate probes a withdrawn address, to find out when the other host is gone.
        let isProber = ownership.isConflicted(address) && input.candidates.rankedNodes(for: address).first == nodeName
        conflicts.updateReprobeTimer(for: address, isWithdrawn: isProber, at: now)
        return isOwn
    }

    /// What this node still announces while it stops, or before it takes part: what it has, unless the interface is
    /// down or another node has taken it.
    private func stillValidAnnouncement(of address: IPAddress, _ networks: LocalNetworks) -> Announcement? {
        guard !ownership.isOwnedByOther(address) else { return nil }
        guard networks.isKnown, var current = announcer.current[address] else { return announcer.current[address] }
        current.interfaces = current.interfaces.filter { networks.canAnnounce(address, on: $0) }
        return current.interfaces.isEmpty ? nil : current
    }

    // MARK: The announcement

    /// Starts, changes or stops the announcement of `address`, and reports that.
    private mutating func startOrStopAnnouncing(
        _ new: Announcement?, at address: IPAddress, _ state: ObservedState, store: inout SavedStateStore,
        in turn: inout Turn
    ) {
        let old = announcer.current[address]
        guard new != old else { return }
        let change = announcer.setAnnouncementAndDiffInterfaces(new, for: address, at: turn.now)
        turn.changes.insert(.owned)
        if new == nil, !ownership.isConflicted(address) { conflicts.forget(address) }
        // The new interface first, so that each request reaches an open socket.
        for index in change.taken { turn.emit(.network(.take(ScopedAddress(address, on: index)))) }
        // If the address goes away without a shutdown, the process may have been paused and the requests may be old.
        if new != nil || state.lifecycle.isLeaving, !change.released.isEmpty { turn.emit(.network(.answerWaiting)) }
        for index in change.released { turn.emit(.network(.release(ScopedAddress(address, on: index)))) }
        let (before, after) = (old?.services ?? [], new?.services ?? [])
        if old == nil || new == nil || !change.taken.isEmpty {
            logAnnouncement(new, at: address, services: new?.services ?? before, state.networks, in: &turn)
        }
        for key in before where !after.contains(key) { store.removeAnnouncement(of: key, at: address, now: turn.now) }
        for key in after where !before.contains(key) {
            guard let service = state.cluster.services[key],
                store.addAnnouncement(of: key, uid: service.metadata.uid, at: address, now: turn.now)
            else { continue }
            turn.recordEvent(for: service, .normal, "nodeAssigned", "announcing from node \"\(nodeName)\"")
        }
    }

    private func logAnnouncement(
        _ new: Announcement?, at address: IPAddress, services: [ObjectKey], _ networks: LocalNetworks,
        in turn: inout Turn
    ) {
        let subject = "\(address)\(Move.messageSuffix(namingServices: services))"
        let interfaces = new?.interfaces.compactMap(networks.interfaceName).joined(separator: ", ")
        turn.log(
            .info, new == nil ? .addressReleased : .addressTaken,
            interfaces.map { "announcing \(subject) on \($0)" } ?? "no longer announcing \(subject)",
            service: services.first, address: address, node: nodeName, interface: interfaces)
    }

    /// Sends gratuitous ARP or NDP for all addresses again: clients may have learnt another MAC address.
    package func announceAllAgain(in turn: inout Turn) {
        if !announcer.current.isEmpty { turn.emit(.network(.announceAll)) }
    }

    /// Stops announcing anything, and ends all shares.
    package mutating func releaseAllAddresses(_ state: ObservedState, store: inout SavedStateStore, in turn: inout Turn)
    {
        for address in announcer.current.keys.sorted() {
            startOrStopAnnouncing(nil, at: address, state, store: &store, in: &turn)
        }
        announcer.shares.endAll(in: &turn)
    }

    // MARK: The last known state

    /// Stops announcing the addresses that this node knows only from its saved state.
    package mutating func releaseSavedAddresses(
        _ state: ObservedState, store: inout SavedStateStore, in turn: inout Turn
    ) {
        for address in announcer.current.keys.sorted() where state.lastKnown.remembered[address] != nil {
            startOrStopAnnouncing(nil, at: address, state, store: &store, in: &turn)
        }
    }

    /// The lists are complete, and decide about the saved addresses from now on.
    package mutating func endOfflineUseOfSavedAddresses(_ state: ObservedState, in turn: inout Turn) {
        turn.markAddressesToReconcile(Array(state.lastKnown.remembered.keys))
        guard state.lifecycle.isOffline else { return }
        for address in state.lastKnown.remembered.keys { conflicts.forget(address) }
        // As after a restart, the lists will add the Services.
        for (address, announcement) in announcer.current {
            _ = announcer.setAnnouncementAndDiffInterfaces(
                Announcement(interfaces: announcement.interfaces), for: address, at: turn.now)
        }
    }
}

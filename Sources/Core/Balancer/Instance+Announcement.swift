import KubeWatch
import Wire

/// What every node does: it answers for the addresses that it is elected for.
extension Instance {
    /// Marks the addresses of the Service `key` to be judged anew.
    func markAddresses(of key: ObjectKey, in turn: inout Turn) {
        guard let service = cluster.services[key] else { return }
        turn.mark(service.ingressAddresses)
    }

    /// All addresses that this node answers for, or may have to.
    private var addresses: Set<IPAddress> {
        var addresses = Set(announcer.current.keys).union(hostAddresses.all)
        addresses.formUnion(speaker.table.shares.keys)
        addresses.formUnion(announcer.shares.current.keys)
        addresses.formUnion(announcer.proxies.keys)
        if knowledge.isCurrent { addresses.formUnion(allocator.book.addresses) }
        if knowledge.isOffline { addresses.formUnion(announcer.saved.remembered.keys) }
        return addresses
    }

    /// Judges the marked addresses anew. If there are very many, the rest follows in later turns.
    mutating func announce(in turn: inout Turn) {
        let marked = turn.takeMarked(of: { addresses })
        judge(announcer.backlog.next(marked, areAllDue: knowledge.isLeaving, at: turn.now), in: &turn)
        if knowledge.isCurrent, allocator.hasPools, announcer.backlog.waiting.isEmpty {
            announcer.dropOthers(in: &turn)
        }
    }

    /// Takes or releases each of the `addresses`, and updates its routes.
    mutating func judge(_ addresses: [IPAddress], in turn: inout Turn) {
        noteAnnounced(addresses, at: turn.now)
        guard !addresses.isEmpty else { return }
        let mayTake = !leavesToSpeakers
        for (address, claimants) in zip(addresses, claimants(ofEach: addresses)) {
            let new: Announcer.Announcement? =
                if leavesToRival(address, at: turn.now) {
                    nil
                } else if !knowledge.isLeaving, localNetworks.isKnown, hostAddresses.includes(address) {
                    knowledge.isAside ? nil : hostAnnouncement(of: address, in: &turn)
                } else if let claimants {
                    announcement(of: address, for: claimants, mayTake: mayTake, in: &turn)
                } else {
                    remainder(of: address)
                }
            announce(new, sharing: address, in: &turn)
            updateProxy(for: address, among: claimants?.candidates, in: &turn)
            advertise(address, in: &turn)
            let isServed =
                claimants?.isAnnounced
                ?? (speaker.table.shares[address] != nil || announcer.shares.current[address] != nil)
            announcer.note(address, isAnnounced: new != nil || isServed && !ownership.isWithdrawn(address), in: &turn)
            announcer.unserved.note(claimants?.unserved ?? [], at: address, now: turn.now)
        }
    }

    /// The interfaces and Services with which this node is to answer for `address`; nil if it is not to answer.
    private mutating func announcement(
        of address: IPAddress, for claimants: Claimants, mayTake: Bool, in turn: inout Turn
    ) -> Announcer.Announcement? {
        if knowledge.isCurrent { announcer.remember(claimants.remembered, at: address, in: &turn) }
        tellLeftover(at: address, heldBy: claimants.services, in: &turn)
        let interfaces = claimants.interfaces
        guard var candidates = claimants.candidates else {
            conflicts.forget(address)
            ownership.drop(address, isFree: cluster.isListed(.service) && allocator.book.occupants(of: address).isEmpty)
            return nil
        }
        if interfaces.isEmpty { candidates.voters.removeAll { $0.name == settings.nodeName } }
        let isAnswering = announcer.current[address] != nil && !interfaces.isEmpty
        guard isAnswering || mayTake else { return nil }
        let circumstances = Ownership.Circumstances(
            candidates: candidates, isAnswering: isAnswering, isCurrent: cluster.isLive(.service),
            isHeldBack: nodes.isolation.takesNothingOver, introducedAt: ownership.synchronization.services.endedAt,
            donor: claimants.donor, isFresh: nodes.freshness.isCurrent, followsPods: nodes.election.followsPods)
        guard decide(address, in: circumstances, at: turn.now) else {
            let isOthers = ownership.registers[address].map { candidates.include($0.owner) } ?? false
            if knowledge.isOffline { conflicts.note(address, isElsewhere: isOthers, at: turn.now) }
            return nil
        }
        guard knowledge.isCurrent || isAnswering || isUnused(remembered: address, at: turn.now) else { return nil }
        return Announcer.Announcement(interfaces: interfaces, services: claimants.services)
    }

    /// Decides whether this node answers for `address`. If that is withdrawn, the first node in its order probes it.
    mutating func decide(_ address: IPAddress, in circumstances: Ownership.Circumstances, at now: Instant) -> Bool {
        let isOwn = ownership.decide(address, in: circumstances, at: now)
        let isToProbe =
            ownership.isWithdrawn(address) && circumstances.candidates.order(for: address).first == settings.nodeName
        conflicts.note(address, isWithdrawn: isToProbe, at: now)
        return isOwn
    }

    /// What a decision about an address depends on: the Services that have it, and the nodes that can answer for it.
    private struct Claimants {
        /// The Services that have it, ascending.
        var services: [ObjectKey]
        /// Those of them that this node is to remember, ascending.
        var remembered: [ObjectKey]
        /// The interfaces on which this node could answer, ascending.
        var interfaces: [UInt32]
        /// The nodes that can answer; nil where no Service needs it.
        var candidates: Candidates?
        /// The Services that have it and for which no node announces it, ascending.
        var unserved: [ObjectKey]
        /// The owner, if this node can fetch the open connections from it.
        var donor: Ownership.Donor?
        /// Whether a node announces it, and it is no node's or gateway's own address.
        var isAnnounced: Bool
    }

    /// Reads for all `addresses` at once, since each read between two decisions would copy the whole Instance.
    private func claimants(ofEach addresses: [IPAddress]) -> [Claimants?] {
        addresses.map { claimants(of: $0) }
    }

    /// What a decision about `address` depends on; nil while this node takes no part in it.
    private func claimants(of address: IPAddress) -> Claimants? {
        guard !knowledge.isLeaving, knowledge.isCurrent || rememberedHolders(of: address) != nil else { return nil }
        let holders = holders(of: address)
        let services = holders.map(\.key).sorted()
        let nodes = advertisedNodes(for: address, of: services)
        let candidates = candidates(for: address, heldBy: holders, advertisedBy: nodes)
        let isAnnounced = candidates?.voters.isEmpty == false || !advertisers(of: address, heldBy: holders).isEmpty
        return Claimants(
            services: services, remembered: isToRemember(holders, at: address, advertisedBy: nodes) ? services : [],
            interfaces: interfaces(for: address, of: services), candidates: candidates,
            unserved: occupants(of: address, besides: isAnnounced ? services : []), donor: donor(of: address),
            isAnnounced: isAnnounced && bearers(of: address) == .everywhere)
    }

    /// lbd's Services that have `address`, except the `served` ones, ascending.
    private func occupants(of address: IPAddress, besides served: [ObjectKey]) -> [ObjectKey] {
        let all = allocator.book.occupants(of: address)
        guard all.count > served.count else { return [] }
        var keys: [ObjectKey] = []
        for key in Set(all).subtracting(served) {
            if let service = cluster.services[key], settings.serves(service) { keys.append(key) }
        }
        return keys.sorted()
    }

    /// The Services that have `address` and endpoints to serve it, in no order.
    func holders(of address: IPAddress) -> [Holder] {
        if let remembered = rememberedHolders(of: address) { return remembered.map { Holder(key: $0) } }
        var holders: [Holder] = []
        for key in allocator.book.occupants(of: address) {
            guard let service = cluster.services[key], settings.serves(service),
                allocator.standing(of: service).addresses.contains(address)
            else { continue }
            let backends = cluster.backends(of: key)
            guard let nodes = try? backends.trafficNodes(for: service) else { continue }
            holders.append(
                Holder(
                    key: key, nodes: nodes, readyNodes: backends.readyNodes, hasAffinity: service.proxying.hasAffinity))
        }
        return holders
    }

    /// Whether `address` is answered for by ARP or NDP.
    func isAnswerable(_ address: IPAddress) -> Bool {
        allocator.pools.pool(holding: address)?.l2Advertisements.isEmpty == false
    }

    /// The nodes that can answer for `address`, of those that L2Advertisements have `chosen`; nil where no Service
    /// needs it.
    private func candidates(
        for address: IPAddress, heldBy holders: [Holder], advertisedBy chosen: TrafficNodes
    ) -> Candidates? {
        guard isAnswerable(address), let serving = TrafficNodes.shared(by: holders.map(\.nodes)) else { return nil }
        let keys = holders.map(\.key)
        var first: IPAddress?
        if let key = keys.min() { first = cluster.services[key]?.ingressAddresses.first }
        let home = holders.onlyPodNode
        var candidates = nodes.election.candidates(
            for: address, besides: first, servedBy: serving.intersection(chosen).intersection(bearers(of: address)),
            ready: mutations.contains(.ignoresTermination) ? .everywhere : holders.readyLocalNodes,
            keeper: home == ownership.registers[address]?.owner ? home : nil)
        candidates.weights = nodeWeights(for: address, of: keys)
        if nodes.election.followsPods { candidates.pods = holders.podNodes }
        candidates.hasAffinity = holders.contains(where: \.hasAffinity) && !mutations.contains(.ignoresAffinity)
        if ownership.unconfirmed.contains(address), let owner = ownership.registers[address]?.owner,
            owner != settings.nodeName, bearers(of: address).includes(owner),
            let voter = nodes.election.voter(
                owner, overlookedAmong: candidates, for: address, isLocal: serving != .everywhere)
        {
            candidates.voters.append(voter)
            (candidates.isOwnerOnTrust, candidates.hindrance) = (true, nil)
        }
        if !nodes.live.stalled.isEmpty, candidates.voters.contains(where: { !$0.isStalled }) {
            candidates.voters.removeAll { missesBypass($0.name, of: holders) }
        }
        if chosen != .everywhere, case .noNeighbour = candidates.hindrance { candidates.hindrance = .notAdvertised }
        return candidates
    }

    /// The nodes that can answer for `address`; nil where no Service needs it.
    func candidates(for address: IPAddress) -> Candidates? {
        guard !hostAddresses.includes(address) else { return hostCandidates(for: address) }
        let holders = holders(of: address)
        let nodes = advertisedNodes(for: address, of: holders.map(\.key))
        return candidates(for: address, heldBy: holders, advertisedBy: nodes)
    }

    /// The node that answers for `address`; nil where none can.
    func owner(of address: IPAddress) -> String? {
        candidates(for: address).flatMap { ownership.owner(of: address, among: $0) }
    }

    /// What this node still answers with while it leaves, or before it takes part. Elections do not count then; the
    /// state of the interfaces does, and so do addresses that other nodes have taken.
    private func remainder(of address: IPAddress) -> Announcer.Announcement? {
        guard !ownership.isLost(address) else { return nil }
        guard localNetworks.isKnown, var current = announcer.current[address] else { return announcer.current[address] }
        current.interfaces = current.interfaces.filter { localNetworks.canAnswer(for: address, on: $0) }
        return current.interfaces.isEmpty ? nil : current
    }

    mutating func announce(_ new: Announcer.Announcement?, at address: IPAddress, in turn: inout Turn) {
        let old = announcer.current[address]
        guard new != old else { return }
        let change = announcer.set(new, for: address, at: turn.now)
        turn.changes.insert(.owned)
        if new == nil, !ownership.isWithdrawn(address) { conflicts.forget(address) }
        // Only during a departure. At other times the process may have been stopped, and the waiting requests may be
        // old.
        if knowledge.isLeaving, !change.released.isEmpty { turn.emit(.network(.answerWaiting)) }
        for index in change.released { turn.emit(.network(.release(ScopedAddress(address, on: index)))) }
        for index in change.taken { turn.emit(.network(.take(ScopedAddress(address, on: index)))) }
        let (before, after) = (old?.services ?? [], new?.services ?? [])
        if old == nil || new == nil || !change.taken.isEmpty {
            record(address, new, services: new?.services ?? before, in: &turn)
        }
        for key in before where !after.contains(key) { announcer.end(key, at: address, in: &turn) }
        for key in after where !before.contains(key) {
            guard let service = cluster.services[key],
                announcer.begin(key, uid: service.metadata.uid, at: address, in: &turn)
            else { continue }
            turn.tell(service, .normal, "nodeAssigned", "announcing from node \"\(settings.nodeName)\"")
        }
    }

    private func record(
        _ address: IPAddress, _ announcement: Announcer.Announcement?, services: [ObjectKey], in turn: inout Turn
    ) {
        let whose = Move.whose(services)
        // A closure would copy the whole Instance for each address.
        let names = (announcement?.interfaces ?? []).compactMap(localNetworks.name)
        let interfaces = names.joined(separator: ", ")
        if announcement == nil {
            turn.record(
                .info, .addressReleased, "no longer announcing \(address)\(whose)", service: services.first,
                address: address, node: settings.nodeName)
        } else {
            turn.record(
                .info, .addressTaken, "announcing \(address)\(whose) on \(interfaces)", service: services.first,
                address: address, node: settings.nodeName, interface: interfaces)
        }
    }

    /// Stops answering for all addresses.
    mutating func releaseAll(in turn: inout Turn) {
        for address in announcer.current.keys.sorted() { announce(nil, at: address, in: &turn) }
        announcer.shares.endAll(in: &turn)
    }
}

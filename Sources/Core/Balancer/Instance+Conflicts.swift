import ARP
import KubeWatch
import Wire

/// What follows when other hosts use addresses: see `Conflicts` and `ConflictDetection`.
extension Instance {
    /// Whether this node probes addresses: it gives them to Services, or is about to answer for remembered ones.
    var detectsConflicts: Bool { allocator.isLeader || knowledge.isOffline }

    /// Probes the addresses that Services get next.
    mutating func probeAhead(in turn: inout Turn) {
        if !knowledge.isLeaving, detectsConflicts { allocator.probe(in: &turn) }
    }

    /// Watches for hosts that claim pool addresses, only on interfaces where it matters to this node: the kernel takes
    /// its time to close a packet socket, and a restart waits for that.
    mutating func watch(in turn: inout Turn) {
        var interfaces = settings.probes || !announcer.shares.isEmpty ? Set(announcer.countByInterface.keys) : []
        if allocator.isLeader { interfaces.formUnion(allocator.probedInterfaces) }
        conflicts.watch(on: interfaces, in: &turn)
    }

    /// Whether an event can change anything here. The other nodes announce their addresses all the time, and that is
    /// not worth a turn.
    func matters(_ event: Event) -> Bool {
        guard case .probed(let reports) = event else { return true }
        return reports.contains { report in
            if case .seen(let probe, let station) = report {
                matters(claimTo: probe.address, by: station)
            } else {
                true
            }
        }
    }

    /// If a Service has the address, a claim matters only to the node that answers for it, and to the one that holds
    /// its lease.
    private func matters(claimTo address: IPAddress, by station: MACAddress) -> Bool {
        announcer.current[address] != nil
            || allocator.isLeader && !hostAddresses.includes(address) && allocator.book.occupants(of: address).isEmpty
            || conflicts.stations.node(at: station) == nil && allocator.dhcpLeases.includes(address)
    }

    /// Whether this node may take `address`, one of `hostAddresses`: another node had it until now, or a probe has
    /// shown that no other host uses it. The first node in its order probes.
    mutating func isUnused(host address: IPAddress, among candidates: Candidates, in turn: inout Turn) -> Bool {
        guard settings.probes, ownership.registers[address]?.owner ?? Register.nobody == Register.nobody,
            !conflicts.isFree(address, at: turn.now), let probe = localNetworks.scoped(address)
        else { return true }
        let mayTake = ownership.synchronization.hosts.isOver && !nodes.isolation.takesNothingOver
        if mayTake, candidates.order(for: address).first == settings.nodeName { conflicts.send(probe, in: &turn) }
        return false
    }

    /// The same for an address that this node is to answer for from memory. There may be a thousand, so they are probed
    /// as the leader probes.
    mutating func isUnused(remembered address: IPAddress, at now: Instant) -> Bool {
        let isFree = conflicts.isFree(address, at: now) || allocator.conflictDetection.isFree(address)
        conflicts.forget(address)
        if isFree { return true }
        if allocator.conflictDetection.user(of: address) != nil {
            ownership.withdraw(address)
            conflicts.note(address, isWithdrawn: true, at: now)
        } else {
            allocator.conflictDetection.want(address)
        }
        return false
    }

    /// Handles the result of a probe, or a claim that was seen on the network.
    mutating func judgeProbe(_ report: ARP.Prober.Report, in turn: inout Turn) {
        let address = report.probe.address
        let finding: ConflictDetection.Finding
        switch report {
        case .seen(_, by: let station):
            if announcer.current[address] != nil {
                announcer.shares.noteClaim(to: address, by: station, isAnswering: false, in: &turn)
            }
            guard settings.probes, matters(claimTo: address, by: station) else { return }
            suspect(.init(address: address, station: station), in: &turn)
            return
        // A node that is cut off hears no answer, so the address may be in use.
        case .free: finding = nodes.isolation.isInDoubtOrCutOff ? .unknown : .free
        case .failed: finding = .unknown
        case .used(_, by: let station): finding = .used(by: station)
        }
        allocator.conflictDetection.end(address)
        if finding == .free, ownership.isWithdrawn(address) { restore(address, in: &turn) }
        if hostAddresses.includes(address), announcer.current[address] == nil {
            let before = conflicts.user(of: address)
            conflicts.probeEnded(for: address, with: finding, at: turn.now)
            turn.mark(address)
            guard conflicts.user(of: address) != before, let text = conflict(atHostAddress: address) else { return }
            turn.record(.warning, .addressUsedElsewhere, text, address: address)
        } else if case .used(by: let station) = finding {
            suspect(.init(address: address, station: station), in: &turn)
        } else {
            conclude(finding, about: address, in: &turn)
        }
    }

    /// That no node takes `address` because another host uses it, in words for people; nil if that is not so.
    func conflict(atHostAddress address: IPAddress) -> String? {
        guard ownership.registers[address] == nil, let station = conflicts.user(of: address) else { return nil }
        return
            "\(address) from hostAddresses is used by another host, \(conflicts.stations.describe(station)): "
            + "no node announces it until that host releases it"
    }

    /// Finds out whether a station that has answered is a node of this cluster.
    mutating func suspect(_ suspect: NodeStations.Suspect, in turn: inout Turn) {
        let (questions, verdicts) = conflicts.stations.identify(suspect, asking: questionsForNodes, at: turn.now)
        for question in questions { turn.emit(.network(.ask(question))) }
        heed(verdicts, in: &turn)
    }

    /// Takes an answer to a question for a node's own address or for a lease's sake, or its end.
    mutating func meet(_ report: ARP.Resolver.Report, in turn: inout Turn) {
        heed(conflicts.stations.hear(report, at: turn.now), in: &turn)
        allocator.dhcpLeases.hear(report, at: turn.now)
        if case .answered(let question, by: let station) = report, settings.probes,
            allocator.dhcpLeases.includes(question.address)
        {
            suspect(.init(address: question.address, station: station, isForLease: true), in: &turn)
        }
    }

    /// The questions for the other nodes' own addresses, as far as this node is in their networks.
    var questionsForNodes: [ScopedAddress] {
        // Without a cluster the gossip alone knows the other nodes.
        let told = (Array(presences.filter { $0.key != settings.nodeName }.values) + nodes.gossip.lastPresences.values)
            .flatMap(\.prefixes).map(\.address)
        let listed = cluster.nodes.filter { $0.key != settings.nodeName }.values.flatMap(\.internalAddresses)
        return Set(told + listed).sorted().compactMap(localNetworks.scoped)
    }

    private mutating func heed(_ verdicts: [NodeStations.Verdict], in turn: inout Turn) {
        for verdict in verdicts {
            let (address, station) = (verdict.suspect.address, verdict.suspect.station)
            let mayDefend = verdict.isOurs || mayDefendLease(of: address, against: station, in: &turn)
            if verdict.suspect.isForLease {
                continue
            } else if verdict.suspect.isHearsay {
                tellSecond(station, at: address, in: &turn)
            } else if announcer.current[address] == nil, allocator.book.occupants(of: address).isEmpty {
                conclude(verdict.isOurs ? .ours : .used(by: station), about: address, in: &turn)
            } else if !verdict.isOurs {
                if mayDefend { defend(address, against: station, in: &turn) }
            } else if let node = verdict.node, announcer.current[address] != nil {
                noteRival(at: address, on: node, in: &turn)
            }
        }
    }

    /// Reports once who else answers for an address of this node, as other nodes hear.
    private mutating func tellSecond(_ station: MACAddress, at address: IPAddress, in turn: inout Turn) {
        // One program on a node answers for many addresses.
        let subject = conflicts.stations.node(at: station) == nil ? "\(address) \(station)" : "\(station)"
        guard announcer.current[address] != nil, survey.tell(.sighting(subject), at: turn.now) else { return }
        turn.record(.warning, .contested, second(station, at: address), address: address, node: settings.nodeName)
    }

    /// That `station` answers for `address` too, and what to do about it, in words for people.
    func second(_ station: MACAddress, at address: IPAddress) -> String {
        let name = conflicts.stations.node(at: station).flatMap { own in
            presences.first { $0.value.prefixes.contains { $0.address == own } }?.key
        }
        guard let name else {
            return "address conflict: another host also uses \(address): \(conflicts.stations.describe(station))"
        }
        return
            "something other than lbd also announces \(address) on node \"\(name)\": check whether kube-proxy there "
            + "runs in IPVS mode without strictARP, or another load balancer such as Cilium or MetalLB is still running"
    }

    /// Another host claims an address that this node answers for. This node keeps it, since clients use it (RFC 5227
    /// section 2.4 (c)). If the settings say so, it withdraws the address once defending it was in vain (section 2.4
    /// (b)).
    mutating func defend(_ address: IPAddress, against station: MACAddress, in turn: inout Turn) {
        guard let announcement = announcer.current[address] else { return }
        let (subject, host) = ("\(address)\(Move.whose(announcement.services))", conflicts.stations.describe(station))
        if conflicts.contest(address, by: station, at: turn.now) {
            warn(
                "\(subject) is also used by another host, \(host): give one of them another address", at: address,
                in: &turn)
        }
        // A share has its own defence, as long as it lasts.
        guard announcer.shares.current[address] == nil else { return }
        guard !conflicts.defend(address, on: announcement.interfaces, in: &turn), settings.withdraws,
            candidates(for: address)?.haveRegisters == true
        else { return }
        warn("no node announces \(subject) until another host, \(host), releases it", at: address, in: &turn)
        ownership.withdraw(address)
        conflicts.forget(address)
        turn.mark(address)
    }

    /// Reports a conflict at `address` in the journal, and in a Kubernetes Event for each of its Services.
    func warn(_ text: String, at address: IPAddress, in turn: inout Turn) {
        let keys = announcer.current[address]?.services ?? allocator.book.occupants(of: address)
        turn.record(.warning, .contested, text, service: keys.first, address: address)
        for service in keys.compactMap({ cluster.services[$0] }) {
            turn.tell(service, .warning, "AddressConflict", text)
        }
    }

    private mutating func restore(_ address: IPAddress, in turn: inout Turn) {
        turn.record(
            .notice, .contested, "\(address) is no longer used by another host: it is announced again",
            address: address)
        ownership.restore(address)
        turn.mark(address)
    }

    private mutating func conclude(_ finding: ConflictDetection.Finding, about address: IPAddress, in turn: inout Turn)
    {
        let old = allocator.conflictDetection.user(of: address)
        if case .used = finding, allocator.isLeader, allocator.book.occupants(of: address).isEmpty,
            allocator.dhcpLeases.decline(address, in: &turn)
        {
            followLeases(in: &turn)
        }
        if knowledge.isOffline { turn.mark(address) }
        guard allocator.note(finding, about: address, at: turn.now),
            let pool = allocator.pools.pool(holding: address)
        else { return }
        tell(finding, after: old, about: address, of: pool, in: &turn)
    }

    /// Reports that another host uses an address of a pool, or does not any more.
    private mutating func tell(
        _ finding: ConflictDetection.Finding, after old: MACAddress?, about address: IPAddress, of pool: Pool,
        in turn: inout Turn
    ) {
        switch finding {
        case .used(by: let station) where station == allocator.conflictDetection.proxy:
            let text = "\(AllocationFailure.answeredByOne(station))"
            if survey.tell(.sighting(text), at: turn.now) { turn.record(.warning, .addressUsedElsewhere, text) }
        case .used(by: let station) where station != old:
            let host = conflicts.stations.describe(station)
            let consequence = rememberedHolders(of: address) == nil ? "no Service gets it" : "no node announces it"
            let text = "\(address) of the pool \"\(pool.name)\" is used by another host, \(host): \(consequence)"
            turn.record(.warning, .addressUsedElsewhere, text, address: address)
            guard let node = cluster.nodes[settings.nodeName] else { return }
            turn.tell(
                EventRecord(
                    kind: .node, object: node.metadata, level: .warning, reason: "AddressInUse", message: text))
        case .free where old != nil:
            let text = "\(address) of the pool \"\(pool.name)\" is no longer used by another host"
            turn.record(.notice, .addressUsedElsewhere, text, address: address)
        default:
            break
        }
    }
}

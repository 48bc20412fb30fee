import ARP
import Liveness
import NetLink
import Wire

/// What this node does when it hears no other node any more: see `Isolation`.
extension Instance {
    /// A datagram of another node has come: from now on the gossip tells what has become of the others.
    mutating func hearSomebody(in turn: inout Turn) {
        nodes.silentNodes.hearSomebody(among: nodes.hosts.states, at: turn.now)
        conclude(nodes.isolation.hearSomebody(at: turn.now), in: &turn)
    }

    mutating func loseOthersIfSilent(in turn: inout Turn) {
        if nodes.gossip.knowsOthers, !nodes.gossip.hearsOthers { loseOthers(in: &turn) }
    }

    mutating func loseOthers(in turn: inout Turn) {
        guard knowledge.takesPart || ownership.synchronization.hosts.isOver, !knowledge.isLeaving,
            nodes.isolation.loseOthers()
        else {
            return
        }
        findGateways(on: clientInterfaces, in: &turn)
        askSilentNodes(at: turn.now)
    }

    /// Begins to ask each node that had addresses for the first of them.
    private mutating func askSilentNodes(at now: Instant) {
        var first: [String: IPAddress] = [:]
        for (address, register) in ownership.registers.entries where register.owner != settings.nodeName {
            guard first[register.owner].map({ address < $0 }) ?? true else { continue }
            if localNetworks.neighbouringInterface(of: address) != nil { first[register.owner] = address }
        }
        // If several daemons fall silent at once on hosts that are up, the fault is more likely this node's firewall.
        let isAwaited = nodes.gossip.heardCount > 1
        for (name, address) in first.sorted(by: { $0.key < $1.key }) where Register.isNode(name) {
            guard let question = localNetworks.scoped(address) else { continue }
            let isBorne = settings.bearsAddresses || hostAddresses.includes(address)
            nodes.silentNodes.begin(name, question, isAwaited: isAwaited, isBorne: isBorne, at: now)
        }
    }

    /// The node at the address `node` answers for `address` as well, as the network shows. If the gossip does not
    /// settle that, the two have to agree without a word.
    mutating func noteRival(at address: IPAddress, on node: IPAddress, in turn: inout Turn) {
        guard let question = localNetworks.scoped(address),
            let name = presences.merging(nodes.gossip.lastPresences, uniquingKeysWith: { $1 })
                .first(where: { $0.value.prefixes.contains { $0.address == node } })?.key
        else { return }
        let isBorne = settings.bearsAddresses || hostAddresses.includes(address)
        let verdict = nodes.gossip.verdict(on: name)
        var silence = Duration.zero
        if case .dead(let since) = verdict, nodes.gossip.replyingPresences[name] == nil {
            silence = since.duration(to: turn.now)
        }
        // A speaker of MetalLB's answers for a moment after its farewell, and after its Pod is gone.
        let isEndingSpeaker =
            verdict == .unknown && (nodes.gossip.hasLeft(name) || allocator.metalLB.hasSpeakers(at: turn.now))
        nodes.silentNodes.begin(
            rival: name, question, mayLetGo: verdict.isAlive || isEndingSpeaker, deadFor: silence, isBorne: isBorne,
            at: turn.now)
    }

    /// Takes what became of the question for a rival. One that answers may not know that this node does, too.
    private mutating func heedRival(_ question: ScopedAddress, in turn: inout Turn) {
        turn.mark(question.address)
        guard nodes.silentNodes.hasRival(at: question), announcer.current[question.address] != nil,
            !leavesToRival(question.address, at: turn.now)
        else { return }
        conflicts.defend(question.address, on: [question.interfaceIndex], in: &turn)
    }

    /// Whether a rival answers for `address` in this node's place.
    func leavesToRival(_ address: IPAddress, at now: Instant) -> Bool {
        guard !nodes.silentNodes.isEmpty, !ownership.isLost(address) else { return false }
        return nodes.silentNodes.leaves(
            address, orderedBy: { candidates(for: address)?.subject ?? address }, by: settings.nodeName, at: now)
    }

    /// The interfaces that lead to the clients, ascending. A container's bridge does not, nor does Wi-Fi in another
    /// network while the pools' network has a gateway.
    var clientInterfaces: [UInt32] {
        guard announcer.countByInterface.isEmpty else { return announcer.countByInterface.keys.sorted() }
        let (all, ranges) = (localNetworks.interfaces, pools.filter.listened)
        let near = Set(localNetworks.all.filter { ranges.contains(where: $0.prefix.touches) }.map(\.interfaceIndex))
        guard !near.contains(where: { survey.found[$0] != nil }) else { return near.sorted() }
        let peers = nodes.gossip.addresses.filter { !localNetworks.addresses.contains($0) }
        let known = near.union(survey.found.keys).union(peers.compactMap(localNetworks.neighbouringInterface))
        // With BGP or a named interface, the clients need not be in any of this node's networks.
        let mayBeAny = survey.found.isEmpty && (!speaker.peerings.isEmpty || localNetworks.presence.hasNamedInterface)
        return mayBeAny ? all : all.filter(known.contains)
    }

    /// Looks up the gateways on these interfaces, to find out by ARP whether this node can hear.
    mutating func findGateways(on interfaces: [UInt32], in turn: inout Turn) {
        survey.isForQuestions = true
        turn.emit(.network(.findGateways(on: interfaces)))
    }

    /// Asks the gateways, if they were looked up for that.
    mutating func ask(_ gateways: [Gateway], hosts: [ScopedAddress], in turn: inout Turn) {
        guard survey.isForQuestions else { return }
        survey.isForQuestions = false
        let peers = nodes.gossip.addresses.filter { peer in !localNetworks.all.contains { $0.prefix.address == peer } }
        let (questions, consequence) = nodes.isolation.ask(
            gateways, hosts: hosts, nodes: Array(peers.sorted().compactMap(localNetworks.scoped).prefix(8)),
            hasInterfaces: !clientInterfaces.isEmpty, at: turn.now)
        // Not cut off: the question was asked because one node did not answer. Any answer shows that this node can
        // hear.
        let others =
            nodes.isolation.isInDoubtOrCutOff
            ? [] : gateways.map { ScopedAddress(.v4($0.address), on: $0.interfaceIndex) }
        for question in questions + others { turn.emit(.network(.ask(question))) }
        conclude(consequence, in: &turn)
    }

    /// Takes an answer, or the end of a question.
    mutating func judgeIsolation(_ report: ARP.Resolver.Report, in turn: inout Turn) {
        if !nodes.silentNodes.isEmpty {
            if nodes.silentNodes.hear(report, at: turn.now) {
                nodes.gossip.answering = nodes.silentNodes.answering
                turn.markNodes()
            }
            heedRival(report.question, in: &turn)
        }
        conclude(nodes.isolation.hear(report, at: turn.now), in: &turn)
    }

    /// Asks the gateways again if that is due. Judges all addresses anew when it changes whether this node may take
    /// addresses over.
    mutating func askGateways(in turn: inout Turn) {
        let wasHolding = nodes.isolation.isHolding
        let isWhole = wasHolding && nodes.areAllReached(owners: ownership.registers.digests.keys)
        nodes.isolation.endHoldIfDue(isWhole: isWhole, at: turn.now)
        // A single datagram may have come between two outages.
        if wasHolding, !nodes.isolation.isHolding, nodes.gossip.knowsOthers, nodes.gossip.heardCount == 0 {
            loseOthers(in: &turn)
        }
        if nodes.isolation.isToAsk(at: turn.now) { findGateways(on: clientInterfaces, in: &turn) }
        if nodes.silentNodes.forgetIfDue(at: turn.now) {
            nodes.gossip.answering = nodes.silentNodes.answering
            turn.markNodes()
        }
        let questions = nodes.silentNodes.takeDue(at: turn.now, isLost: ownership.isLost)
        for question in questions { turn.emit(.network(.ask(question))) }
        if nodes.hosts.mayBeCutOff != nodes.reported.isCutOff { turn.markNodes() }
        nodes.isolation.isAwaitingOwner = nodes.silentNodes.isAwaited(among: nodes.hosts.states)
        guard nodes.isolation.takeChange() else { return }
        presenceChanged(in: &turn)
    }

    /// Does what follows from hearing others, or a gateway, or nobody.
    mutating func conclude(_ consequence: Isolation.Consequence, in turn: inout Turn) {
        switch consequence {
        case .nothing:
            break
        case .servesOn:
            // Until now perhaps nobody heard this node's question, so it is asked again.
            if ownership.isAbsent { beAbsent(in: &turn) }
        case .isCutOff:
            turn.emit(.network(.answer(false)))
            turn.record(
                .warning, .cutOff,
                "isolated: \(nodes.isolation.silence); this node announces nothing until a node or the gateway "
                    + "is reachable",
                node: settings.nodeName)
        case .isUnanswered:
            turn.record(.warning, .cutOff, Isolation.unanswered, node: settings.nodeName)
        case .isBack:
            turn.record(.notice, .reconnected, "no longer isolated", node: settings.nodeName)
            beAbsent(in: &turn)
        }
    }
}

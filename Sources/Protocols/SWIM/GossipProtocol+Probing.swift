internal import Wire

/// The detection of failures: this node pings the members, suspects those that do not answer, and declares them dead.
extension GossipProtocol {
    /// How often a member that is known to be alive by other means is pinged: once in this many turns.
    private static let turnsPerPing = 8

    // MARK: Pings of others

    /// Whether the ping is for this node: it has this node's name, or none.
    mutating func isMeant(_ ping: Ping) -> Bool {
        passes(ping.node.isEmpty || ping.node == list.own.name)
    }

    mutating func replyToPing(_ ping: Ping, from source: SocketAddress, in turn: inout Turn) {
        guard isMeant(ping), let address = returnAddress(ping.source, from: source) else { return }
        send(.ack(Ack(sequence: ping.sequence)), to: address, in: &turn)
    }

    /// Pings a member on behalf of another one.
    mutating func relay(_ ping: IndirectPing, from source: SocketAddress, in turn: inout Turn) {
        guard isValidName(ping.node), let requester = returnAddress(ping.source, from: source) else { return }
        guard passes(ping.target.isPlausible && !relays.isFull) else { return }
        sequence &+= 1
        relays.add(
            Relays.Relay(
                sequence: ping.sequence, requester: requester, wantsNack: ping.wantsNack,
                deadline: turn.now.advanced(by: timing.probeTimeout)), sequence: sequence)
        send(.ping(ownPing(to: ping.node)), to: ping.target, in: &turn)
    }

    private mutating func returnAddress(_ told: SocketAddress?, from source: SocketAddress) -> SocketAddress? {
        let address = told ?? source
        return passes(address.isPlausible) ? address : nil
    }

    /// Tells the members that asked for a ping that it got no answer in time.
    mutating func giveUpRelays(in turn: inout Turn) {
        for relay in relays.drainExpired(at: turn.now) where relay.wantsNack {
            send(.nack(sequence: relay.sequence), to: relay.requester, in: &turn)
        }
    }

    // MARK: Answers

    mutating func receive(_ ack: Ack, from source: SocketAddress, in turn: inout Turn) {
        if let probe, probe.sequence == ack.sequence {
            succeed(probe, by: source, in: &turn)
        } else if let relay = relays.pop(ack.sequence) {
            send(.ack(Ack(sequence: relay.sequence)), to: relay.requester, in: &turn)
        } else if !lost.answered(ack.sequence) {
            droppedCount += 1
        }
    }

    mutating func handleNack(_ sequence: UInt32) {
        guard passes(probe?.isIndirect == true && probe?.sequence == sequence) else { return }
        probe?.nack()
    }

    mutating func streamAnswered(_ isAnswered: Bool, id: Int, in turn: inout Turn) {
        guard isAnswered, let probe, probe.streamID == id else { return }
        turn.report(.answeredByStreamAlone(probe.name))
        if unheard.missed(probe.name, at: probe.address) { turn.report(.heard(probe.name, false)) }
        // What else there is to tell does not get through either.
        repair(with: probe.address, in: &turn)
        succeed(probe, by: nil, in: &turn)
    }

    /// The member has answered. If `source` is its address, the answer came directly.
    private mutating func succeed(_ probe: Probe, by source: SocketAddress?, in turn: inout Turn) {
        self.probe = nil
        adjustAwareness(by: -1)
        if source == probe.address {
            list[probe.name]?.roundTrip.measured(probe.sentAt.duration(to: turn.now))
        } else {
            list[probe.name]?.roundTrip.lost()
        }
        if let factor = list[probe.name]?.roundTrip.updateFactorToReport(timing) {
            turn.report(.stretched(probe.name, by: factor))
        }
    }

    // MARK: Probes

    /// Takes the next step of the probe that is under way, and begins another one if that is due.
    mutating func probeMembers(in turn: inout Turn) {
        if let probe, probe.deadline <= turn.now {
            if probe.isIndirect { fail(probe, in: &turn) } else { startIndirectProbes(for: probe, in: &turn) }
        }
        guard !isLeaving, !list.isAlone || !lost.isEmpty else {
            nextTick = nil
            return
        }
        // A process that woke for turns without a ping would spend more on them than on the pings.
        let skipsTurns = areAllSpared
        let interval = skipsTurns ? timing.probeInterval * Self.turnsPerPing : timing.probeInterval
        guard let tick = nextTick, tick <= turn.now.advanced(by: interval) else {
            nextTick = turn.now.advanced(by: turn.rng.staggered(timing.probeInterval))
            return
        }
        if tick <= turn.now {
            let next = tick.advanced(by: interval)
            nextTick = next > turn.now ? next : turn.now.advanced(by: interval)
            isProbeDue = true
            for target in lost.ping(at: turn.now, sequence: &sequence) {
                turn.emit(.send([.ping(ownPing(to: target.name, sequence: target.sequence))], to: target.address))
            }
        }
        guard isProbeDue, probe == nil else { return }
        isProbeDue = false
        beginProbe(maySpare: !skipsTurns, in: &turn)
    }

    private func ownPing(to name: String, sequence: UInt32? = nil) -> Ping {
        Ping(
            sequence: sequence ?? self.sequence, node: name, source: list.own.address, sourceNode: list.own.name)
    }

    /// Pings the next member. If it is a suspect, the same datagram tells it so, and it can refute at once (Lifeguard's
    /// buddy system).
    private mutating func beginProbe(maySpare: Bool, in turn: inout Turn) {
        let (next, forgotten) = list.nextToProbe(
            deadTime: timing.gossipToTheDeadTime, at: turn.now, using: &turn.rng)
        for name in forgotten { turn.report(.forgotten(name)) }
        guard let next, !maySpare || !isSpared(next) else { return }
        sequence &+= 1
        let member = next.member
        let stretch = next.roundTrip.stretch(timing)
        // The longer of the two allowances, not their product: no other member is probed meanwhile.
        let duration = max(awareness.scaled(timing.probeInterval), timing.probeInterval * stretch)
        probe = Probe(
            of: member, sequence: sequence, timeout: timing.probeTimeout * stretch, duration: duration, at: turn.now)
        remind(member, in: &turn)
        let ping = Message.ping(ownPing(to: member.name))
        if member.status == .suspect {
            let suspect = Suspect(incarnation: member.incarnation, node: member.name, from: list.own.name)
            turn.emit(.send([ping, .suspect(suspect)], to: member.address))
        } else {
            send(ping, to: member.address, in: &turn)
        }
    }

    /// Tells another program who is in the group. A MetalLB speaker that was killed and started again answers pings
    /// as before, but looks for other speakers alone. It would announce every address until the next state exchange.
    private mutating func remind(_ member: Member, in turn: inout Turn) {
        guard list.own.metadata.starts(with: Member.mark), !member.metadata.starts(with: Member.mark) else { return }
        let others = list.random(Capacity.introductions, using: &turn.rng) {
            $0.member.status == .alive && $0.member.metadata.starts(with: Member.mark)
        }
        var budget = Budget()
        let news = ([list.own] + others).map { Message.alive($0.alive) }
        turn.emit(.send(news.filter { budget.spend(encodedLength: $0.encodedLength) }, to: member.address))
    }

    /// Whether the member is known to be alive by other means, and its link is good.
    private func needsFewPings(_ entry: MemberList.Entry) -> Bool {
        spared[entry.member.name] != nil && entry.member.status == .alive && entry.roundTrip.stretch(timing) == 1
    }

    private var areAllSpared: Bool { lost.isEmpty && !list.contains { !needsFewPings($0) } }

    /// Whether the member need not be pinged this time. It still gets a ping now and then, to find out whether this
    /// node can reach it.
    private mutating func isSpared(_ entry: MemberList.Entry) -> Bool {
        guard needsFewPings(entry), let count = spared[entry.member.name] else { return false }
        spared[entry.member.name] = (count + 1) % Self.turnsPerPing
        return count + 1 < Self.turnsPerPing
    }

    /// The direct ping was not answered in time. Asks other members to ping, and tries TCP, as far as the peers'
    /// versions allow.
    private mutating func startIndirectProbes(for probe: Probe, in turn: inout Turn) {
        let others = list.random(timing.indirectChecks, using: &turn.rng) {
            $0.member.status == .alive && $0.member.name != probe.name
        }
        let hasStream = list[probe.name].map { $0.member.versions.protocolMaximum >= 3 } ?? false
        if hasStream { streamID += 1 }
        self.probe?.widen(
            expectedNacks: others.count { $0.versions.protocolMaximum >= 4 },
            streamID: hasStream ? streamID : nil, at: turn.now)
        for other in others {
            let ping = IndirectPing(
                sequence: probe.sequence, target: probe.address, node: probe.name,
                wantsNack: other.versions.protocolMaximum >= 4, source: list.own.address, sourceNode: list.own.name)
            send(.indirectPing(ping), to: other.address, in: &turn)
        }
        if hasStream, let deadline = self.probe?.deadline {
            let ping = ownPing(to: probe.name, sequence: probe.sequence)
            turn.emit(.pingByStream(ping, to: probe.address, id: streamID, until: deadline))
        }
    }

    private mutating func fail(_ probe: Probe, in turn: inout Turn) {
        self.probe = nil
        failedProbeCount += 1
        adjustAwareness(by: probe.awarenessDelta)
        receive(Suspect(incarnation: probe.incarnation, node: probe.name, from: list.own.name), in: &turn)
    }

    // MARK: Suspicions

    /// Declares the suspects dead that have not refuted in time.
    mutating func endSuspicions(in turn: inout Turn) {
        guard !suspicions.isEmpty else { return }
        for (name, suspicion) in suspicions.sorted(by: { $0.key < $1.key }) where suspicion.deadline <= turn.now {
            guard let member = list[name]?.member else { continue }
            receive(Dead(incarnation: member.incarnation, node: name, from: list.own.name), in: &turn)
        }
    }
}

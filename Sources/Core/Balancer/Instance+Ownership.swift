import Liveness
import Wire

/// What the daemons tell each other about which node answers for which address.
extension Instance {
    /// How long a daemon may be stopped until others may have taken it for dead.
    private static let absence = Duration.milliseconds(120)

    // MARK: What others tell

    /// Merges the registers in the state of another member of the gossip group. This state may be some time old, so it
    /// does not count as an answer to this node.
    mutating func merge(state: [UInt8], in turn: inout Turn) {
        if let news = ownership.exchange.news(inState: state) { mergeRegisters(news, from: nil, in: &turn) }
    }

    /// Handles a message of another daemon. Bytes that are no message are dropped.
    mutating func receivePosted(_ bytes: [UInt8], in turn: inout Turn) {
        guard let message = try? DirectMessage(bytes), message.sender != settings.nodeName else { return }
        hearSomebody(in: &turn)
        switch message.body {
        case .registers(let bytes):
            mergeRegisters(bytes[...], from: message.sender, in: &turn)
        case .answer(let bytes, to: let question):
            ownership.exchange.note(answerOf: message.sender, isNews: false, at: turn.now)
            if nodes.gossip.meet(message.sender, at: turn.now) {
                turn.markNodes()
                elect(in: &turn)
            }
            mergeRegisters(bytes[...], from: message.sender, in: &turn)
            // The answer to a question from before an absence lacks what was taken during it.
            guard question == ownership.synchronization.question else { return }
            ownership.synchronization.hearAnswer()
            nodes.isolation.hearAnswer(at: turn.now)
            introduce(in: &turn)
            if ownership.synchronization.mayEndAbsence(at: turn.now) { endAbsence(in: &turn) }
        case .wanted(let question):
            // The asker may not know that this node takes part, and would take its addresses.
            if let told = nodes.gossip.told {
                ownership.exchange.post(.metadata(told.bytes), to: .member(message.sender), in: &turn)
            }
            ownership.exchange.answer(question, of: message.sender, with: ownership.registers, in: &turn)
        case .finding(let bytes):
            var reader = ByteReader(bytes)
            if let finding = try? Finding(from: &reader) { weigh(finding, from: message.sender, in: &turn) }
        case .doubted(let address):
            ownership.inspection.want(address, at: turn.now)
        case .offer(let address, to: let node):
            guard ownership.registers[address]?.owner == message.sender else { return }
            ownership.affinityFailback.hearOffer(of: address, to: node, at: turn.now)
            turn.mark(address)
        case .metadata(let bytes):
            if nodes.gossip.hear(metadata: bytes, from: message.sender) { turn.markNodes() }
        }
    }

    private mutating func mergeRegisters(_ bytes: ArraySlice<UInt8>, from sender: String?, in turn: inout Turn) {
        var reader = ByteReader(bytes)
        guard let entries = try? Registers.read(from: &reader) else { return }
        if let sender, entries.contains(where: { $0.register.owner == sender }), nodes.gossip.hearClaim(of: sender) {
            turn.markNodes()
            elect(in: &turn)
        }
        ownership.registers.makeRoom { !allocator.book.occupants(of: $0).isEmpty || hostAddresses.includes($0) }
        for (address, register) in rejected(among: entries) {
            guard ownership.reject(register, at: address, now: turn.now) else { continue }
            turn.record(
                .notice, .addressTaken,
                "keeping \(address): node \"\(register.owner)\" has claimed it while it was cut off from this one",
                address: address, node: settings.nodeName)
        }
        let isContested = ownership.receive(
            entries, from: sender, isAnswering: { announcer.current[$0] != nil }, in: &turn)
        // The clients must learn the right node. After a partition that is not decided yet: see `resynchronize`.
        if isContested, !entries.contains(where: { nodes.hosts.mayBeRejected(by: $0.register.owner) }) {
            turn.emit(.network(.announceAll))
        }
    }

    // MARK: After a partition

    /// The claims that are from a partition in which this node went on serving the clients. They are read at once:
    /// a read between two changes copies the whole Instance, and thousands of those would delay the heartbeats.
    private func rejected(among entries: Registers.Entries) -> Registers.Entries {
        guard !ownership.isAbsent, !ownership.handovers.isDonating, !knowledge.isLeaving else { return [] }
        return entries.filter { address, register in
            nodes.hosts.rejectsClaims(of: register.owner) && ownership.wouldLose(address, to: register)
                && announcer.current[address] != nil && candidates(for: address)?.include(settings.nodeName) == true
        }
    }

    /// Keeps silent until the other side of a partition has had the time to reject this node's claims, and to tell its
    /// own. Otherwise clients would be led here for a moment, and their connections reset.
    mutating func resynchronize(in turn: inout Turn) {
        // A node that was isolated is asking already, or has been told.
        guard !nodes.isolation.isInformed, !nodes.isolation.isHolding || !ownership.isAbsent else { return }
        beAbsent(in: &turn)
        ownership.synchronization.quietUntil = turn.now.advanced(by: Hosts.heartbeatTime)
    }

    /// Checks whether this daemon knows enough to take addresses.
    mutating func introduce(in turn: inout Turn) {
        let isAlone = !nodes.live.hasWitnesses(besides: settings.nodeName)
        if ownership.synchronization.introduceServices(isAlone: isAlone, hasUnmet: nodes.live.hasUnmet, at: turn.now) {
            turn.markAll()
        }
    }

    // MARK: An absence

    /// This daemon did not run for `duration`: other nodes may have taken its addresses.
    mutating func noticeAbsence(of duration: Duration, in turn: inout Turn) {
        guard duration > Self.absence else { return }
        // A daemon answers for inherited addresses before it knows which nodes have registers.
        let mayHaveLost =
            ownership.synchronization.services.isOver ? hasRegistrars : nodes.gossip.knowsOthers
        if mayHaveLost { beAbsent(in: &turn) }
    }

    /// An interface has come back. Other nodes may have taken over its addresses meanwhile.
    mutating func noticeReturn(in turn: inout Turn) {
        guard knowledge.takesPart || ownership.synchronization.hosts.isOver, nodes.gossip.knowsOthers else { return }
        nodes.isolation.linkIsBack(at: turn.now)
        beAbsent(in: &turn)
    }

    mutating func beAbsent(in turn: inout Turn) {
        guard !mutations.contains(.ignoresAbsence) else { return }
        if !ownership.isAbsent { turn.emit(.network(.answer(false))) }
        ownership.synchronization.beAbsent(at: turn.now)
        nodes.noteHosts(mayFetch: false, in: &turn)
        ownership.askGroup(in: &turn)
    }

    /// Whether another node is heard that may have taken an address of this one.
    private var hasRegistrars: Bool {
        nodes.hasRegistrars || !hostAddresses.isEmpty && !nodes.gossip.presences.isEmpty
    }

    /// Whether another node can probably tell this one what has become of its addresses. A switch, or this node's own
    /// kernel, may carry nothing for a while after the cable is back, in one direction or both.
    private var mayBeAnswered: Bool {
        let isInCompany = nodes.gossip.hearsOthers && hasRegistrars
        return nodes.isolation.isInDoubt || isInCompany && !nodes.isolation.isAlone
    }

    private mutating func endAbsence(in turn: inout Turn) {
        ownership.synchronization.endAbsence()
        nodes.noteHosts(mayFetch: true, in: &turn)
        turn.markAll()
        // What others have taken meanwhile is given up first. The rest waits for its turn: to judge thousands at once
        // would take long enough to be the next absence.
        judge(announcer.current.keys.filter(ownership.isLost).sorted(), in: &turn)
        guard !nodes.isolation.isCutOff else { return }
        turn.emit(.network(.answer(true)))
        announceAll(in: &turn)
    }

    /// Does what was waiting for time to pass: ends an absence or the introduction, and asks the group again.
    mutating func recheck(in turn: inout Turn) {
        turn.mark(ownership.takeDue(at: turn.now))
        guard ownership.synchronization.isDue(at: turn.now) else { return }
        if let until = ownership.synchronization.absentUntil, until <= turn.now,
            !mayBeAnswered || !ownership.synchronization.prolongAbsence(at: turn.now)
        {
            endAbsence(in: &turn)
        }
        introduce(in: &turn)
        if ownership.synchronization.isToAsk(at: turn.now) {
            ownership.askGroup(in: &turn)
        }
    }
}

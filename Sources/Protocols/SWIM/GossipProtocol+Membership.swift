internal import Wire

/// What members say about themselves and about each other. It is ordered by the incarnation that each member gives
/// itself: older news is ignored, and only the member itself can overrule what is said about it.
extension GossipProtocol {
    // MARK: Validation

    /// Returns `condition`, and counts the message as dropped if it is false.
    mutating func passes(_ condition: Bool) -> Bool {
        if !condition { droppedCount += 1 }
        return condition
    }

    mutating func isValidName(_ name: String) -> Bool {
        passes(!name.isEmpty && name.utf8.count <= Capacity.nameBytes)
    }

    /// Whether the member could still refute this: above the largest incarnations there is no room.
    private mutating func isValid(incarnation: UInt32) -> Bool {
        passes(incarnation < Capacity.incarnation)
    }

    private mutating func isValid(_ alive: Alive) -> Bool {
        guard isValidName(alive.node), isValid(incarnation: alive.incarnation) else { return false }
        return passes(
            alive.address.isPlausible && alive.metadata.count <= Limit.metadataBytes && alive.versions.areConsistent)
    }

    private mutating func isValid(_ claim: some Claim) -> Bool {
        isValidName(claim.node) && isValidName(claim.from) && isValid(incarnation: claim.incarnation)
    }

    /// Whether `address` can be that of another node.
    func isForeign(_ address: SocketAddress) -> Bool {
        address.isPlausible && address != list.own.address
    }

    // MARK: This node

    /// Gossips what this node says about itself.
    mutating func gossipOwnState() {
        queue.insert(.alive(list.own.alive), about: .member(list.own.name))
    }

    /// Overrules what another member says about this node.
    private mutating func refute(_ incarnation: UInt32) {
        guard !mutations.contains(.neverRefutes) else { return }
        list.own.incarnation = max(list.own.incarnation, incarnation) + 1
        adjustAwareness(by: 1)
        gossipOwnState()
    }

    /// Refutes an accusation if it is new. An old one was refuted before: the accuser has missed that, and is told
    /// again.
    private mutating func handleAccusation(by accuser: String, incarnation: UInt32, in turn: inout Turn) {
        guard !isLeaving else { return }
        if incarnation >= list.own.incarnation {
            refute(incarnation)
        } else if let member = list[accuser]?.member, member.isListening {
            turn.emit(.send([.alive(list.own.alive)], to: member.address))
        }
    }

    /// Another member speaks of this node: of its earlier life, or of another node with the same name.
    private mutating func handleAliveAboutSelf(_ alive: Alive, in turn: inout Turn) {
        guard !isLeaving else { return }
        guard alive.address == list.own.address else {
            guard !formerAddresses.contains(alive.address) else { return }
            droppedCount += 1
            guard duplicateNameAddress != alive.address else { return }
            duplicateNameAddress = alive.address
            return turn.report(.nameTaken(by: alive.address))
        }
        guard alive.incarnation >= list.own.incarnation else { return }
        let saysTheSame =
            alive.metadata == list.own.metadata
            && (alive.versions == list.own.versions || alive.versions.isUnknown)
        if alive.incarnation > list.own.incarnation || !saysTheSame { refute(alive.incarnation) }
    }

    // MARK: Alive

    mutating func receive(_ alive: Alive, in turn: inout Turn) {
        guard isValid(alive) else { return }
        guard alive.node != list.own.name else { return handleAliveAboutSelf(alive, in: &turn) }
        guard let old = list[alive.node] else { return welcome(alive, in: &turn) }
        let hasMoved = alive.address != old.member.address
        guard passes(!hasMoved || !old.member.isListening) else { return }
        // A host that died may come back with another address. What is said about it must be newer than its death,
        // since a state exchange may still tell an older address.
        let hasLeftThere = hasMoved && old.member.status == .left
        guard alive.incarnation > old.member.incarnation || hasLeftThere else { return }

        var new = old
        new.member = Member(alive)
        if alive.versions.isUnknown { new.member.versions = old.member.versions }
        if old.member.status != .alive { new.changedAt = turn.now }
        if hasMoved { new.roundTrip = RoundTrip() }
        list[alive.node] = new
        accept(alive)
        var unchanged = old.member
        unchanged.incarnation = alive.incarnation
        if new.member != unchanged { turn.report(.changed(new.member)) }
    }

    /// The incarnation of a member that has restarted may be lower than what this node knows, if others told it less.
    /// The members would ignore it until the next state exchange. So this node tells it, and the member takes a higher
    /// one.
    func correct(_ alive: Alive, from source: SocketAddress, in turn: inout Turn) {
        guard let known = list[alive.node]?.member, source == known.address, source == alive.address else { return }
        let isOutdone =
            alive.incarnation < known.incarnation
            || alive.incarnation == known.incarnation && alive.metadata != known.metadata
        if isOutdone { turn.emit(.send([.alive(known.alive)], to: source)) }
    }

    private mutating func welcome(_ alive: Alive, in turn: inout Turn) {
        // The first incarnation is 1.
        guard passes(alive.incarnation > 0 && list.count < Capacity.members) else { return }
        let member = Member(alive)
        list.insert(MemberList.Entry(member: member, changedAt: turn.now), using: &turn.rng)
        accept(alive)
        turn.report(.changed(member))
    }

    private mutating func accept(_ alive: Alive) {
        // The member is alive but has not answered this node: the link loses packets.
        if suspicions.removeValue(forKey: alive.node)?.isShared(by: list.own.name) == true {
            list[alive.node]?.roundTrip.lost()
        }
        lost.remove(alive.node, at: alive.address)
        queue.insert(.alive(alive), about: .member(alive.node))
        raiseDelegateVersion(for: alive.versions)
    }

    /// memberlist refuses a member that uses a version of the user messages which another member does not speak. Their
    /// content is up to the application, so this node speaks any version, and says that it uses the oldest one that all
    /// members speak.
    private mutating func raiseDelegateVersion(for versions: Versions) {
        guard versions.delegateMinimum > list.own.versions.delegateCurrent else { return }
        list.own.versions.delegateCurrent = versions.delegateMinimum
        list.own.incarnation += 1
        gossipOwnState()
    }

    // MARK: Suspect

    mutating func receive(_ suspect: Suspect, in turn: inout Turn) {
        guard isValid(suspect) else { return }
        guard suspect.node != list.own.name else {
            return handleAccusation(by: suspect.from, incarnation: suspect.incarnation, in: &turn)
        }
        guard var entry = list[suspect.node], suspect.incarnation >= entry.member.incarnation else { return }
        if suspicions[suspect.node] != nil {
            // Each confirmation is passed on, so that it counts with all members.
            if suspicions[suspect.node]?.confirm(by: suspect.from) == true {
                queue.insert(.suspect(suspect), about: .member(suspect.node))
            }
            return
        }
        guard entry.member.status == .alive else { return }
        entry.member.status = .suspect
        entry.member.incarnation = suspect.incarnation
        entry.changedAt = turn.now
        list[suspect.node] = entry
        suspicions[suspect.node] = Suspicion(
            by: suspect.from, members: list.count, stretch: entry.roundTrip.stretch(timing), timing: timing,
            at: turn.now)
        queue.insert(.suspect(suspect), about: .member(suspect.node))
        turn.report(.changed(entry.member))
    }

    // MARK: Dead

    mutating func receive(_ dead: Dead, in turn: inout Turn) {
        guard isValid(dead) else { return }
        guard dead.node != list.own.name else {
            // Members that take this node for dead have sent it no news for a while.
            if dead.incarnation >= list.own.incarnation { catchUp(at: turn.now) }
            return handleAccusation(by: dead.from, incarnation: dead.incarnation, in: &turn)
        }
        guard var entry = list[dead.node], dead.incarnation >= entry.member.incarnation else { return }
        suspicions[dead.node] = nil
        guard entry.member.isListening else { return }
        entry.member.incarnation = dead.incarnation
        entry.member.status = dead.isLeave ? .left : .dead
        entry.changedAt = turn.now
        list[dead.node] = entry
        if !dead.isLeave {
            lost.insert(entry.member, at: turn.now)
        }
        queue.insert(.dead(dead), about: .member(dead.node))
        turn.report(.changed(entry.member))
    }

    // MARK: The state of another

    /// Merges what another member knows. Its dead members become suspects here: it may have been cut off, and they can
    /// still refute.
    mutating func merge(_ state: PushPull, isJoin: Bool, in turn: inout Turn) {
        for node in state.nodes {
            let alive = node.alive
            switch node.status {
            case .alive:
                receive(alive, in: &turn)
            case .left:
                receive(Dead(incarnation: alive.incarnation, node: alive.node, from: alive.node), in: &turn)
            case .dead, .suspect:
                receive(
                    Suspect(incarnation: alive.incarnation, node: alive.node, from: list.own.name), in: &turn)
            }
        }
        if !state.userState.isEmpty { turn.report(.merged(state.userState, isJoin: isJoin)) }
    }
}

extension Member {
    /// The member that says this about itself.
    init(_ alive: Alive) {
        self.init(
            name: alive.node, address: alive.address, metadata: alive.metadata, versions: alive.versions,
            incarnation: alive.incarnation)
    }
}

extension Versions {
    /// Whether the versions are missing, as from old peers.
    var isUnknown: Bool {
        self == Versions(protocolMinimum: 0, protocolMaximum: 0, protocolCurrent: 0)
    }

    /// Whether the versions are possible: missing, or a range from 1 on.
    var areConsistent: Bool {
        isUnknown || protocolMinimum > 0 && protocolMinimum <= protocolMaximum
    }
}

import ClusterState
import Membership
import Wire

/// Which node announces each address: the owner records, and what follows from them for this node.
///
/// An owner that is still a candidate keeps its address. An address without an owner goes to the first node in its
/// order; if that node does not take it, to the next. If a candidate exchanges no owner records, like a MetalLB
/// speaker, the order alone decides for all. Before a takeover from a live owner, its open connections are fetched.
struct Ownership {
    /// Each node waits this much longer than the one before it in the order.
    private static let turnPeriod = Duration.milliseconds(300)
    /// How long this node keeps announcing an address after it has lost the election, while it waits for the new
    /// owner's claim.
    private static let letGoLimit = Duration.seconds(1)
    /// With `failback`: how long a node has to take part before it takes back the addresses that are its own by order,
    /// and how long after it last took an address it takes that one back.
    private static let failbackDelay = Duration.seconds(30)
    /// The least time for which an address is left alone after others have recorded it as free, so that the API server
    /// can report that to this node too.
    private static let freedLimit = Duration.seconds(3)

    /// An address has got another owner; `OwnerRecord.noOwner` stands for none.
    struct Change: Hashable {
        var address: IPAddress
        var from: String
        var to: String
    }

    /// An owner that has open connections.
    enum Donor {
        case present(String)
        /// The owner is unreachable, and may return.
        case absent(String)
    }

    /// What a decision about an address depends on, besides its owner record.
    struct Circumstances {
        /// The nodes that can announce it.
        var candidates: Candidates
        /// Whether this node announces it now.
        var isAnswering = false
        /// False while the API server is unreachable: this node's view of the address's Services may be out of date.
        var isCurrent = true
        /// Whether this node is to take nothing over, because it may be cut off.
        var isHeldBack = false
        /// Since when this daemon may take such addresses; nil while its `StartupHold` lasts.
        var introducedAt: Instant?
        /// The owner, if this node can fetch the open connections from it, now or later.
        var donor: Donor?
        /// Whether the view is known to be up to date, so that an address may move for an optimization.
        var isFresh = true
        /// Whether the order changes with the pods.
        var followsPods = false
    }

    var synchronization: Synchronization
    var exchange: Exchange
    var inspection = Inspection()
    var reputation = Reputation()
    var moves = Moves()
    var handovers = Handovers()
    var affinityFailback = AffinityFailback()
    var unconfirmed = Unconfirmed()
    private var rejections = Rejections()
    let nodeName: String
    private let failsBack: Bool
    private let mutations: Mutation
    var registers: Registers
    /// The addresses that no node announces although one could, and since when.
    private var vacantSince: [IPAddress: Instant] = [:]
    /// The addresses that this node has lost and still announces, and until when.
    private var keptUntil: [IPAddress: Instant] = [:]
    /// When this node last took each address. Two nodes that do not see each other as alive, but receive each other's
    /// claims, would otherwise take an address from one another for ever, as fast as the network allows.
    private var claimedAt: [IPAddress: Instant] = [:]
    /// The addresses that other nodes have recorded as free while this node still knows a Service with them, and until
    /// when they are left alone.
    private var freedUntil: [IPAddress: Instant] = [:]
    /// The addresses that this node gave up because its replies did not reach the other nodes, and until when it does
    /// not take them again.
    private(set) var renouncedUntil: [IPAddress: Instant] = [:]
    private var failbackAt: Instant?
    /// With `failback`: since when this node is the first in the order of these addresses of other nodes.
    private var firstSince: [IPAddress: Instant] = [:]
    /// When to re-evaluate each of these addresses.
    private var dueAt: [IPAddress: Instant] = [:]
    /// No address is due before this; nil if none is due at any time.
    private(set) var firstDueAt: Instant?
    /// The addresses whose new owner records have not been sent to the others yet.
    private var claims: [IPAddress] = []
    /// The changes of owner that are not reported yet.
    private var changes: [Change] = []

    init(nodeName: String, question requestID: UInt32, failsBack: Bool, mutations: Mutation = []) {
        self.nodeName = nodeName
        synchronization = Synchronization(question: requestID)
        exchange = Exchange(nodeName: nodeName)
        self.failsBack = failsBack
        self.mutations = mutations
        registers = Registers(mutations: mutations)
    }

    // MARK: Owner records

    /// Starts the startup hold for Services and the failback timer. Does nothing if they have started already.
    mutating func begin(at now: Instant) {
        prepareFailback(at: now)
        synchronization.beginServices(at: now)
    }

    /// With `failback`: starts the delay after which this node takes its own addresses back.
    mutating func prepareFailback(at now: Instant) {
        if failsBack, failbackAt == nil { failbackAt = now.advanced(by: Self.failbackDelay) }
    }

    /// Merges the owner records that another daemon has sent. Returns the addresses whose record has changed, and the
    /// later records that the other daemon lacks.
    mutating func merge(
        _ entries: Registers.Entries, at now: Instant
    ) -> (changed: [IPAddress], outdated: Registers.Entries) {
        var changed: [IPAddress] = []
        var outdated: Registers.Entries = []
        for entry in entries {
            let before = registers[entry.address]?.owner
            switch registers.merge(entry.register, at: entry.address) {
            case .adopted:
                changed.append(entry.address)
                handovers.forget(entry.address)
                // The records that a new daemon first learns are not changes.
                if before != nil || synchronization.services.isOver {
                    if !mutations.contains(.trustsOwnView) { unconfirmed.insert(entry.address) }
                    note(entry.address, from: before, to: entry.register.owner)
                }
                let isFree = entry.register.owner == Register.nobody
                freedUntil[entry.address] = isFree ? now.advanced(by: Self.freedLimit) : nil
            case .unchanged: break
            case .outdated(by: let known): outdated.append((entry.address, known))
            }
        }
        return (changed, outdated)
    }

    /// Whether `record` would take `address` from this node.
    func wouldLose(_ address: IPAddress, to record: Register) -> Bool {
        guard let own: Register = registers[address] else { return false }
        return own.owner == nodeName && record.prevails(over: own, at: address)
    }

    /// Overrides another node's claim to an address of this one with a higher epoch. Returns whether it did.
    mutating func reject(_ record: Register, at address: IPAddress, now: Instant) -> Bool {
        guard wouldLose(address, to: record), rejections.insert(address, of: record.owner, at: now) else {
            return false
        }
        _ = registers.merge(record, at: address)
        registers.claim(address, for: nodeName)
        claims.append(address)
        return true
    }

    /// Accepts the rejected claims of `node` after all, which cannot learn of their rejection.
    mutating func concede(to node: String, in turn: inout Turn) {
        for address in rejections.overdue(of: node, at: turn.now) where !isLost(address) {
            claim(address, for: node)
            turn.mark(address)
        }
    }

    /// Restores the owner record of an address that the previous daemon on this node had.
    mutating func inherit(_ address: IPAddress, epoch: UInt64) {
        _ = registers.merge(Register(epoch: epoch, owner: nodeName), at: address)
    }

    /// Whether this node announces nothing until it has fetched the current owner records.
    var isAbsent: Bool { synchronization.absentUntil != nil }

    /// Whether the owner record of `address` names anything but this node.
    func isLost(_ address: IPAddress) -> Bool { registers[address].map { $0.owner != nodeName } ?? false }

    // MARK: Decisions

    /// The node that announces `address`, as far as is known; nil if there is none.
    func owner(of address: IPAddress, among candidates: Candidates) -> String? {
        guard let record = decidingRegister(of: address, among: candidates) else {
            return candidates.order(for: address).first
        }
        return record.owner == Register.contested ? nil : record.owner
    }

    /// The owner record of `address`, if it alone decides: its owner is a candidate, or the address is conflicted.
    private func decidingRegister(of address: IPAddress, among candidates: Candidates) -> Register? {
        guard candidates.haveRegisters, let record = registers[address],
            candidates.include(record.owner) || record.owner == Register.contested
        else { return nil }
        return record
    }

    /// Decides whether this node announces `address`. Takes it if it has no owner and it is this node's turn.
    mutating func decide(_ address: IPAddress, in input: Circumstances, at now: Instant) -> Bool {
        let (candidates, isAnnouncing) = (input.candidates, input.isAnswering)
        dueAt[address] = nil
        guard let holdEnd = input.introducedAt else { return isAnnouncing && !isLost(address) }
        if candidates.isOwnerOnTrust { unconfirmed.dispute(address) }
        if handovers.takeFetched(address), candidates.include(nodeName), !isAbsent, !input.isHeldBack {
            take(address, at: now)
            return true
        }
        if let record = decidingRegister(of: address, among: candidates) {
            vacantSince[address] = nil
            keptUntil[address] = nil
            // During a resync this node does not know yet whether it still owns an address that it has released.
            if record.owner == nodeName { return isAnnouncing || !isAbsent }
            if record.owner == Register.contested { return false }
            if isAnnouncing, mutations.contains(.neverConcedes) { return true }
            return claimOwned(address, from: record.owner, in: input, at: now)
        }
        let order = candidates.order(for: address)
        guard let position = order.firstIndex(of: nodeName), candidates.haveRegisters || position == 0 else {
            vacantSince[address] = nil
            handovers.forget(address)
            return letGo(address, to: order.first, in: input, at: now)
        }
        keptUntil[address] = nil
        if registers[address]?.owner == nodeName { return isAnnouncing || !isAbsent }
        return claimVacant(address, position: position, notBefore: holdEnd, in: input, at: now)
    }

    /// Takes `address` from an `owner` that could keep it: by failback, on its offer, or to follow the pod. Returns
    /// whether this node announces it.
    private mutating func claimOwned(
        _ address: IPAddress, from owner: String, in input: Circumstances, at now: Instant
    ) -> Bool {
        let candidates = input.candidates
        let backOffEnd = renouncedUntil[address] ?? now
        if now < backOffEnd { schedule(address, at: backOffEnd) }
        let mayTake = !input.isHeldBack && !isAbsent && backOffEnd <= now
        if mayTake, case .present(let source) = input.donor, candidates.include(nodeName),
            affinityFailback.accept(address, by: nodeName, at: now)
        {
            handovers.fetchAll(address, from: source)
        }
        // Without the pods, the order does not depend on the view.
        let isInformed = candidates.pods == .everywhere || input.isFresh && !unconfirmed.contains(address)
        if mayTake, isInformed, !candidates.isOwnerOnTrust, !candidates.isStalled(owner) {
            if mayFailBack(address, in: input, at: now) {
                guard !awaitsConnections(of: address, in: input, at: now) else { return false }
                take(address, at: now)
                return true
            }
            if case .present(let source) = input.donor, candidates.attracts(nodeName, address, from: owner) {
                schedule(address, at: handovers.attract(address, from: source, at: now))
                return false
            }
        }
        if !isInformed, failsBack || !candidates.pods.includes(owner) { unconfirmed.dispute(address) }
        handovers.forget(address)
        return false
    }

    /// Requests the open connections of `address`, if it has a connection source. Returns whether to wait for them.
    private mutating func awaitsConnections(of address: IPAddress, in input: Circumstances, at now: Instant)
        -> Bool
    {
        let until: Instant? =
            switch input.donor {
            case .present(let owner): handovers.fetch(address, from: owner, at: now)
            case .absent(let owner): handovers.hold(address, from: owner, at: now)
            case nil: nil
            }
        if let until { schedule(address, at: until) }
        return until != nil
    }

    /// Makes this node the owner of `address`.
    private mutating func take(_ address: IPAddress, at now: Instant) {
        vacantSince[address] = nil
        keptUntil[address] = nil
        claimedAt[address] = now
        firstSince[address] = nil
        freedUntil[address] = nil
        handovers.forget(address)
        claim(address)
    }

    /// Takes `address`, which has no owner, once the nodes before this `position` in its order have had their turns.
    /// Returns whether this node announces it.
    private mutating func claimVacant(
        _ address: IPAddress, position: Int, notBefore holdEnd: Instant, in input: Circumstances,
        at now: Instant
    ) -> Bool {
        let (candidates, isAnnouncing) = (input.candidates, input.isAnswering)
        let since = vacantSince[address] ?? now
        vacantSince[address] = since
        if !input.isCurrent, freedUntil[address] != nil {
            freedUntil[address] = now.advanced(by: Self.freedLimit)
        }
        // The turns are counted from the end of the wait, or all nodes would take the address at once.
        let start = max(since, holdEnd, freedUntil[address] ?? since)
        // The nodes before this one may be waiting for the connections.
        let period = if case .present = input.donor { Self.turnPeriod * 2 } else { Self.turnPeriod }
        let turn = start.advanced(by: period * position)
        let due = max(turn, claimedAt[address]?.advanced(by: Self.turnPeriod) ?? turn)
        if let until = renouncedUntil[address] {
            // If there is no other node, this one tries again: perhaps its replies arrive by now.
            guard until <= now || candidates.voters.count < 2 else {
                schedule(address, at: until)
                return false
            }
            renouncedUntil[address] = nil
        }
        guard due <= now || isAnnouncing && !isLost(address), !isAbsent, !input.isHeldBack else {
            // All addresses are re-evaluated when a resync ends, or whatever holds this node back.
            let wake = max(due, synchronization.absentUntil ?? due)
            if wake > now { schedule(address, at: wake) }
            // If the order alone decides, the address is this node's, whatever the owner record says.
            return isAnnouncing && !candidates.haveRegisters
        }
        guard isAnnouncing || !awaitsConnections(of: address, in: input, at: now) else { return false }
        if candidates.hasAffinity, case .absent(let owner) = input.donor, !mutations.contains(.keepsAfterHiccup)
        {
            affinityFailback.note(address, takenFrom: owner, at: now)
        }
        take(address, at: now)
        return true
    }

    /// Leaves `address` to the other `candidates`, at least until `until`. The next one in its order is recorded as the
    /// owner, so that it need not wait.
    mutating func giveUp(_ address: IPAddress, among candidates: Candidates, until: Instant) {
        claim(address, for: candidates.order(for: address).first { $0 != nodeName } ?? Register.nobody)
        renouncedUntil[address] = until
    }

    /// Records that no node may announce `address` for now, because another host keeps using it.
    mutating func withdraw(_ address: IPAddress) { claim(address, for: Register.contested) }

    /// Whether `address` is marked as conflicted.
    func isWithdrawn(_ address: IPAddress) -> Bool { registers[address]?.owner == Register.contested }

    /// Claims the conflicted `address` for this node, once no other host uses it any more.
    mutating func restore(_ address: IPAddress) { claim(address) }

    /// Clears the timers of `address`, which no node is to announce. Also releases it if no Service has it any more.
    mutating func drop(_ address: IPAddress, isFree: Bool) {
        dueAt[address] = nil
        vacantSince[address] = nil
        keptUntil[address] = nil
        claimedAt[address] = nil
        firstSince[address] = nil
        freedUntil[address] = nil
        handovers.forget(address)
        if isFree { renouncedUntil[address] = nil }
        guard isFree, let owner = registers[address]?.owner, owner == nodeName || owner == Register.contested else {
            return
        }
        claim(address, for: Register.nobody)
    }

    /// Whether this node keeps announcing `address` for now, while it waits for the claim of the `successor` that is to
    /// take it.
    private mutating func letGo(
        _ address: IPAddress, to successor: String?, in input: Circumstances, at now: Instant
    ) -> Bool {
        guard input.isAnswering, let successor, input.candidates.knowRegisters(successor), !isLost(address) else {
            keptUntil[address] = nil
            return false
        }
        // The turns are twice as long if there are connections to fetch.
        let until = keptUntil[address] ?? now.advanced(by: Self.letGoLimit * (handovers.isSupported ? 2 : 1))
        keptUntil[address] = until
        // In a stale view, the successor may have lost its endpoint since.
        guard now < until else { return !input.isFresh }
        schedule(address, at: until)
        return true
    }

    private mutating func mayFailBack(_ address: IPAddress, in input: Circumstances, at now: Instant) -> Bool {
        guard failsBack, let failbackAt else { return false }
        let isFirst = input.candidates.order(for: address).first == nodeName
        firstSince[address] = isFirst ? firstSince[address] ?? now : nil
        guard let since = firstSince[address] else { return false }
        // Each step of a rollout may put another node first.
        let settledAt = since.advanced(by: input.followsPods ? Handovers.settleTime : .zero)
        let due = max(failbackAt, settledAt, claimedAt[address]?.advanced(by: Self.failbackDelay) ?? failbackAt)
        if now < due { schedule(address, at: due) }
        return due <= now
    }

    private mutating func claim(_ address: IPAddress, for owner: String? = nil) {
        note(address, from: registers[address]?.owner, to: owner ?? nodeName)
        registers.claim(address, for: owner ?? nodeName)
        claims.append(address)
    }

    private mutating func note(_ address: IPAddress, from: String?, to: String) {
        let from = from ?? Register.nobody
        if from != to { changes.append(Change(address: address, from: from, to: to)) }
    }

    /// Removes and returns the changes of owner since the last call, including those that other nodes sent.
    mutating func takeChanges() -> [Change] {
        defer { changes = [] }
        return changes
    }

    /// Has `address` re-evaluated at `instant`, which must lie ahead: a past one would hide the later ones.
    private mutating func schedule(_ address: IPAddress, at instant: Instant) {
        dueAt[address] = .earlier(dueAt[address], instant)
        firstDueAt = .earlier(firstDueAt, instant)
    }

    /// Sends this node's new claims to the others, and publishes its digests if they have changed. It announces `count`
    /// addresses.
    mutating func tell(answeringFor count: Int, in turn: inout Turn) {
        exchange.send(claims.compactMap { address in registers[address].map { (address, $0) } }, to: .group, in: &turn)
        claims = []
        exchange.tell(registers, answeringFor: count, in: &turn)
    }

    // MARK: What is due

    /// Removes and returns the addresses whose re-evaluation is due.
    mutating func takeDue(at now: Instant) -> [IPAddress] {
        guard let first = firstDueAt, first <= now else { return [] }
        let due = dueAt.filter { $0.value <= now }.keys
        for address in due { dueAt[address] = nil }
        firstDueAt = dueAt.values.min()
        return Array(due)
    }
}

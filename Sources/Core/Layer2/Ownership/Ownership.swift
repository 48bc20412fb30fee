import ClusterState
import Membership
import Wire

/// Which node answers for each address: what the registers say, and what follows from them for this node.
///
/// An owner that can answer keeps its address. An address without an owner is taken by the first node in the address's
/// order; if that node does not take it, by the next. If a voter cannot hear of registers, like a speaker of MetalLB's,
/// the order alone decides for all. A node that takes an address from a live owner first fetches its open connections.
struct Ownership {
    /// Each node waits this much longer than the one before it in the order.
    private static let turnPeriod = Duration.milliseconds(300)
    /// How long this node goes on answering for an address after it lost the election, until the new owner has taken
    /// it.
    private static let letGoLimit = Duration.seconds(1)
    /// With `failback`: how long a node has to take part before it takes back the addresses that are its own by order,
    /// and how long after it last took an address it takes that one back.
    private static let failbackDelay = Duration.seconds(30)
    /// How long at least an address is left alone after others have said that it is free, until the API server has told
    /// this node too.
    private static let freedLimit = Duration.seconds(3)

    /// An address has got another owner; `Register.nobody` stands for none.
    struct Change: Hashable {
        var address: IPAddress
        var from: String
        var to: String
    }

    /// An owner that has open connections.
    enum Donor {
        case present(String)
        /// It is unreachable, and may return.
        case absent(String)
    }

    /// What a decision about an address depends on, besides its register.
    struct Circumstances {
        /// The nodes that can answer for it.
        var candidates: Candidates
        /// Whether this node answers for it now.
        var isAnswering = false
        /// False while the API server is not heard: what this node knows of the address's Services may be out of date.
        var isCurrent = true
        /// Whether this node is to take nothing over, because it may be cut off.
        var isHeldBack = false
        /// Since when this daemon may take such addresses; nil while its `Introduction` lasts.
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
    /// The addresses that no node answers for although one could, and since when.
    private var vacantSince: [IPAddress: Instant] = [:]
    /// The addresses that this node has lost and still answers for, and until when.
    private var keptUntil: [IPAddress: Instant] = [:]
    /// When this node last took each address. Two nodes that do not see each other, and hear each other's claims, would
    /// otherwise take an address from one another for ever, as fast as the network allows.
    private var claimedAt: [IPAddress: Instant] = [:]
    /// The addresses that belong to no Service any more, as others say, while this node still knows one; and until when
    /// they are left alone.
    private var freedUntil: [IPAddress: Instant] = [:]
    /// The addresses that this node gave up because nobody hears it answer for them, and until when it does not take
    /// them again.
    private(set) var renouncedUntil: [IPAddress: Instant] = [:]
    private var failbackAt: Instant?
    /// With `failback`: since when this node is the first in the order of these addresses of other nodes.
    private var firstSince: [IPAddress: Instant] = [:]
    /// When to judge each of these addresses again.
    private var dueAt: [IPAddress: Instant] = [:]
    /// No address is due before this; nil if none is due at any time.
    private(set) var firstDueAt: Instant?
    /// The addresses that were taken and not reported to the others yet.
    private var claims: [IPAddress] = []
    /// The changes of owner that are not told yet.
    private var changes: [Change] = []

    init(nodeName: String, question: UInt32, failsBack: Bool, mutations: Mutation = []) {
        self.nodeName = nodeName
        synchronization = Synchronization(question: question)
        exchange = Exchange(nodeName: nodeName)
        self.failsBack = failsBack
        self.mutations = mutations
        registers = Registers(mutations: mutations)
    }

    // MARK: What this daemon knows

    /// The daemon takes part from now on. Does nothing if it does already.
    mutating func begin(at now: Instant) {
        prepareFailback(at: now)
        synchronization.beginServices(at: now)
    }

    /// With `failback`: this node takes its own addresses back some time from now.
    mutating func prepareFailback(at now: Instant) {
        if failsBack, failbackAt == nil { failbackAt = now.advanced(by: Self.failbackDelay) }
    }

    /// Merges the registers that another daemon has sent. Returns the addresses whose register has changed, and the
    /// later registers that the other daemon lacks.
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
                // What a new daemon learns is old.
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

    /// Whether `register` would take `address` from this node.
    func wouldLose(_ address: IPAddress, to register: Register) -> Bool {
        guard let own: Register = registers[address] else { return false }
        return own.owner == nodeName && register.prevails(over: own, at: address)
    }

    /// Answers another node's claim to an address of this one with a higher epoch. Returns whether it has.
    mutating func reject(_ register: Register, at address: IPAddress, now: Instant) -> Bool {
        guard wouldLose(address, to: register), rejections.insert(address, of: register.owner, at: now) else {
            return false
        }
        _ = registers.merge(register, at: address)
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

    /// Takes over an address of the previous daemon on this node.
    mutating func inherit(_ address: IPAddress, epoch: UInt64) {
        _ = registers.merge(Register(epoch: epoch, owner: nodeName), at: address)
    }

    /// Whether this node answers for nothing until it has heard what became of its addresses.
    var isAbsent: Bool { synchronization.absentUntil != nil }

    /// Whether another node owns `address` by now.
    func isLost(_ address: IPAddress) -> Bool { registers[address].map { $0.owner != nodeName } ?? false }

    // MARK: What follows

    /// The node that answers for `address`, as far as that is known; nil where there is none.
    func owner(of address: IPAddress, among candidates: Candidates) -> String? {
        guard let register = decidingRegister(of: address, among: candidates) else {
            return candidates.order(for: address).first
        }
        return register.owner == Register.contested ? nil : register.owner
    }

    /// The register of `address`, if it alone decides: its owner can answer, or the address is withdrawn.
    private func decidingRegister(of address: IPAddress, among candidates: Candidates) -> Register? {
        guard candidates.haveRegisters, let register = registers[address],
            candidates.include(register.owner) || register.owner == Register.contested
        else { return nil }
        return register
    }

    /// Decides whether this node answers for `address`. Takes it if it has no owner and it is this node's turn.
    mutating func decide(_ address: IPAddress, in circumstances: Circumstances, at now: Instant) -> Bool {
        let (candidates, isAnswering) = (circumstances.candidates, circumstances.isAnswering)
        dueAt[address] = nil
        guard let introducedAt = circumstances.introducedAt else { return isAnswering && !isLost(address) }
        if candidates.isOwnerOnTrust { unconfirmed.dispute(address) }
        if handovers.takeFetched(address), candidates.include(nodeName), !isAbsent, !circumstances.isHeldBack {
            take(address, at: now)
            return true
        }
        if let register = decidingRegister(of: address, among: candidates) {
            vacantSince[address] = nil
            keptUntil[address] = nil
            // After an absence this node does not know yet whether it still owns an address that it let go.
            if register.owner == nodeName { return isAnswering || !isAbsent }
            if register.owner == Register.contested { return false }
            if isAnswering, mutations.contains(.neverConcedes) { return true }
            return claimOwned(address, from: register.owner, in: circumstances, at: now)
        }
        let order = candidates.order(for: address)
        guard let position = order.firstIndex(of: nodeName), candidates.haveRegisters || position == 0 else {
            vacantSince[address] = nil
            handovers.forget(address)
            return letGo(address, to: order.first, in: circumstances, at: now)
        }
        keptUntil[address] = nil
        if registers[address]?.owner == nodeName { return isAnswering || !isAbsent }
        return claimVacant(address, position: position, notBefore: introducedAt, in: circumstances, at: now)
    }

    /// Takes `address` from an `owner` that could keep it, by failback, on its offer or to be on the pod's node.
    /// Returns whether this node answers for it.
    private mutating func claimOwned(
        _ address: IPAddress, from owner: String, in circumstances: Circumstances, at now: Instant
    ) -> Bool {
        let candidates = circumstances.candidates
        let backOffEnd = renouncedUntil[address] ?? now
        if now < backOffEnd { schedule(address, at: backOffEnd) }
        let mayTake = !circumstances.isHeldBack && !isAbsent && backOffEnd <= now
        if mayTake, case .present(let donor) = circumstances.donor, candidates.include(nodeName),
            affinityFailback.accept(address, by: nodeName, at: now)
        {
            handovers.fetchAll(address, from: donor)
        }
        // Without the pods, the order does not depend on the view.
        let isInformed = candidates.pods == .everywhere || circumstances.isFresh && !unconfirmed.contains(address)
        if mayTake, isInformed, !candidates.isOwnerOnTrust, !candidates.isStalled(owner) {
            if mayFailBack(address, in: circumstances, at: now) {
                guard !awaitsConnections(of: address, in: circumstances, at: now) else { return false }
                take(address, at: now)
                return true
            }
            if case .present(let donor) = circumstances.donor, candidates.attracts(nodeName, address, from: owner) {
                schedule(address, at: handovers.attract(address, from: donor, at: now))
                return false
            }
        }
        if !isInformed, failsBack || !candidates.pods.includes(owner) { unconfirmed.dispute(address) }
        handovers.forget(address)
        return false
    }

    /// Fetches the open connections of `address`, if it has a donor. Returns whether to wait for them.
    private mutating func awaitsConnections(of address: IPAddress, in circumstances: Circumstances, at now: Instant)
        -> Bool
    {
        let until: Instant? =
            switch circumstances.donor {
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
    /// Returns whether this node answers for it.
    private mutating func claimVacant(
        _ address: IPAddress, position: Int, notBefore introduction: Instant, in circumstances: Circumstances,
        at now: Instant
    ) -> Bool {
        let (candidates, isAnswering) = (circumstances.candidates, circumstances.isAnswering)
        let since = vacantSince[address] ?? now
        vacantSince[address] = since
        if !circumstances.isCurrent, freedUntil[address] != nil {
            freedUntil[address] = now.advanced(by: Self.freedLimit)
        }
        // The turns are counted from the end of the wait, or all nodes would take the address at once.
        let start = max(since, introduction, freedUntil[address] ?? since)
        // The nodes before this one may be waiting for the connections.
        let period = if case .present = circumstances.donor { Self.turnPeriod * 2 } else { Self.turnPeriod }
        let turn = start.advanced(by: period * position)
        let due = max(turn, claimedAt[address]?.advanced(by: Self.turnPeriod) ?? turn)
        if let until = renouncedUntil[address] {
            // If there is no other node, this one tries again: perhaps it is heard by now.
            guard until <= now || candidates.voters.count < 2 else {
                schedule(address, at: until)
                return false
            }
            renouncedUntil[address] = nil
        }
        guard due <= now || isAnswering && !isLost(address), !isAbsent, !circumstances.isHeldBack else {
            // The end of an absence, and of what holds this node back, has all addresses judged.
            let wake = max(due, synchronization.absentUntil ?? due)
            if wake > now { schedule(address, at: wake) }
            // If the order alone decides, the address is this node's, whatever the register says.
            return isAnswering && !candidates.haveRegisters
        }
        guard isAnswering || !awaitsConnections(of: address, in: circumstances, at: now) else { return false }
        if candidates.hasAffinity, case .absent(let owner) = circumstances.donor, !mutations.contains(.keepsAfterHiccup)
        {
            affinityFailback.note(address, takenFrom: owner, at: now)
        }
        take(address, at: now)
        return true
    }

    /// Leaves `address` to the other `candidates`, at least until `until`. The next one in its order is told that the
    /// address is its own, and need not wait.
    mutating func giveUp(_ address: IPAddress, among candidates: Candidates, until: Instant) {
        claim(address, for: candidates.order(for: address).first { $0 != nodeName } ?? Register.nobody)
        renouncedUntil[address] = until
    }

    /// No node is to answer for `address` for now: another host persists in using it.
    mutating func withdraw(_ address: IPAddress) { claim(address, for: Register.contested) }

    /// Whether `address` was withdrawn.
    func isWithdrawn(_ address: IPAddress) -> Bool { registers[address]?.owner == Register.contested }

    /// No other host uses the withdrawn `address` any more: it is answered for again.
    mutating func restore(_ address: IPAddress) { claim(address) }

    /// No node is to answer for `address`. `isFree` says that no Service has it any more.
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

    /// Whether this node goes on answering for `address`, which `heir` is to take, until that node has said that it
    /// took it.
    private mutating func letGo(
        _ address: IPAddress, to heir: String?, in circumstances: Circumstances, at now: Instant
    ) -> Bool {
        guard circumstances.isAnswering, let heir, circumstances.candidates.knowRegisters(heir), !isLost(address) else {
            keptUntil[address] = nil
            return false
        }
        // The turns are twice as long if there are connections to fetch.
        let until = keptUntil[address] ?? now.advanced(by: Self.letGoLimit * (handovers.isSupported ? 2 : 1))
        keptUntil[address] = until
        // The heir in a stale view may have lost its endpoint since.
        guard now < until else { return !circumstances.isFresh }
        schedule(address, at: until)
        return true
    }

    private mutating func mayFailBack(_ address: IPAddress, in circumstances: Circumstances, at now: Instant) -> Bool {
        guard failsBack, let failbackAt else { return false }
        let isFirst = circumstances.candidates.order(for: address).first == nodeName
        firstSince[address] = isFirst ? firstSince[address] ?? now : nil
        guard let since = firstSince[address] else { return false }
        // Each step of a rollout may put another node first.
        let settledAt = since.advanced(by: circumstances.followsPods ? Handovers.settleTime : .zero)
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

    /// The changes of owner since the last call, those that other nodes told included.
    mutating func takeChanges() -> [Change] {
        defer { changes = [] }
        return changes
    }

    /// Has `address` judged again at `instant`, which must lie ahead: one that has passed would hide the later ones.
    private mutating func schedule(_ address: IPAddress, at instant: Instant) {
        dueAt[address] = .earlier(dueAt[address], instant)
        firstDueAt = .earlier(firstDueAt, instant)
    }

    /// Tells the others what this node has taken, and what it knows, if that has changed. It answers for `count`
    /// addresses.
    mutating func tell(answeringFor count: Int, in turn: inout Turn) {
        exchange.send(claims.compactMap { address in registers[address].map { (address, $0) } }, to: .group, in: &turn)
        claims = []
        exchange.tell(registers, answeringFor: count, in: &turn)
    }

    // MARK: What is due

    /// The addresses that are to be judged again by now.
    mutating func takeDue(at now: Instant) -> [IPAddress] {
        guard let first = firstDueAt, first <= now else { return [] }
        let due = dueAt.filter { $0.value <= now }.keys
        for address in due { dueAt[address] = nil }
        firstDueAt = dueAt.values.min()
        return Array(due)
    }
}

import Membership
import Wire

/// Which node announces each address: the owner records, and what follows from them for this node.
///
/// An owner that is still a candidate keeps its address. An address without an owner goes to the first node in its
/// order; if that node does not take it, to the next. If a candidate exchanges no owner records, like a MetalLB
/// speaker, the order alone decides for all. Before a takeover from a live owner, its open connections are fetched.
struct Ownership {
    /// Each node waits this much longer than the one before it in the order.
    private static let takeoverStagger = Duration.milliseconds(300)
    /// How long this node keeps announcing an address after it has lost the election, while it waits for the new
    /// owner's claim.
    private static let releaseTimeout = Duration.seconds(1)
    /// With `failback`: how long a node has to take part before it takes back the addresses that are its own by order,
    /// and how long after it last took an address it takes that one back.
    private static let failbackDelay = Duration.seconds(30)
    /// The least time for which an address is left alone after others have recorded it as free, so that the API server
    /// can report that to this node too.
    private static let freedHoldTime = Duration.seconds(3)

    /// An address has got another owner; `OwnerRecord.noOwner` stands for none.
    struct Change: Hashable {
        var address: IPAddress
        var from: String
        var to: String
    }

    /// An owner that has open connections.
    enum ConnectionSource {
        case reachable(String)
        /// The owner is unreachable, and may return.
        case unreachable(String)
    }

    /// What a decision about an address depends on, besides its owner record.
    struct DecisionInput {
        /// The nodes that can announce it.
        var candidates: Candidates
        /// Whether this node announces it now.
        var isAnnouncing = false
        /// False while the API server is unreachable: this node's view of the address's Services may be out of date.
        var isCurrent = true
        /// Whether this node is to take nothing over, because it may be cut off.
        var isHeldBack = false
        /// Since when this daemon may take such addresses; nil while its `StartupHold` lasts.
        var startupHoldEndedAt: Instant?
        /// The owner, if this node can fetch the open connections from it, now or later.
        var connectionSource: ConnectionSource?
        /// Whether the view is known to be up to date, so that an address may move for an optimization.
        var isFresh = true
        /// Whether the order changes with the pods.
        var followsPods = false
        /// Whether other nodes probably cannot reach this node's pods, so that an address should follow them at once.
        var arePodsIsolated = false
    }

    var sync: OwnerRecordSync
    var exchange: OwnerRecordExchange
    var replyCheck = ReplyCheck()
    var replyCheckResults = ReplyCheckResults()
    var moves = PendingMoves()
    var handovers = Handovers()
    var affinityFailback = AffinityFailback()
    var unconfirmed = UnconfirmedOwners()
    private var rejectedClaims = RejectedClaims()
    let nodeName: String
    private let failsBack: Bool
    private let mutations: Mutation
    var records: OwnerRecords
    /// The addresses that no node announces although one could, and since when.
    private var vacantSince: [IPAddress: Instant] = [:]
    /// The addresses that this node has lost and still announces, and until when.
    private var keptUntil: [IPAddress: Instant] = [:]
    /// The other lbd nodes to which the order alone has given addresses. No owner record says so.
    private(set) var ownersByOrder: [IPAddress: String] = [:]
    /// When this node last took each address. Two nodes that do not see each other as alive, but receive each other's
    /// claims, would otherwise take an address from one another for ever, as fast as the network allows.
    private var claimedAt: [IPAddress: Instant] = [:]
    /// The addresses that other nodes have recorded as free while this node still knows a Service with them, and until
    /// when they are left alone.
    private var freedUntil: [IPAddress: Instant] = [:]
    /// The addresses that this node gave up because its replies did not reach the other nodes, and until when it does
    /// not take them again.
    private(set) var backOffUntil: [IPAddress: Instant] = [:]
    private var failbackAt: Instant?
    /// With `failback`: since when this node is the first in the order of these addresses of other nodes.
    private var firstSince: [IPAddress: Instant] = [:]
    /// When to re-evaluate each of these addresses.
    private var dueAt: [IPAddress: Instant] = [:]
    /// No address is due before this; nil if none is due at any time.
    private(set) var firstDueAt: Instant?
    /// The addresses whose new owner records have not been sent to the others yet.
    private var unpublishedClaims: [IPAddress] = []
    /// The changes of owner that are not reported yet.
    private var changes: [Change] = []

    init(nodeName: String, requestID: UInt32, failsBack: Bool, mutations: Mutation = []) {
        self.nodeName = nodeName
        sync = OwnerRecordSync(requestID: requestID)
        exchange = OwnerRecordExchange(nodeName: nodeName)
        self.failsBack = failsBack
        self.mutations = mutations
        records = OwnerRecords(mutations: mutations)
    }

    // MARK: Owner records

    /// With `failback`: starts the delay after which this node takes its own addresses back.
    mutating func startFailbackTimer(at now: Instant) {
        if failsBack, failbackAt == nil { failbackAt = now.advanced(by: Self.failbackDelay) }
    }

    /// Merges the owner records that another daemon has sent. Returns the addresses whose record has changed, and the
    /// later records that the other daemon lacks.
    mutating func mergePeerRecords(
        _ entries: OwnerRecords.Entries, at now: Instant
    ) -> (changed: [IPAddress], outdated: OwnerRecords.Entries) {
        var changed: [IPAddress] = []
        var outdated: OwnerRecords.Entries = []
        for (address, record) in entries {
            let before = records[address]?.owner
            switch records.merge(record, for: address) {
            case .adopted:
                changed.append(address)
                handovers.forgetHandover(of: address)
                // The records that a new daemon first learns are not changes.
                if before != nil || sync.serviceHold.isOver {
                    if !mutations.contains(.trustsOwnView) { unconfirmed.addresses.insert(address) }
                    recordOwnerChange(of: address, from: before, to: record.owner)
                }
                let isFree = record.owner == OwnerRecord.noOwner
                freedUntil[address] = isFree ? now.advanced(by: Self.freedHoldTime) : nil
            case .unchanged: break
            case .outdated(by: let known): outdated.append((address, known))
            }
        }
        return (changed, outdated)
    }

    /// Whether `record` would take `address` from this node.
    func wouldLose(_ address: IPAddress, to record: OwnerRecord) -> Bool {
        guard let own: OwnerRecord = records[address] else { return false }
        return own.owner == nodeName && record.wins(over: own, for: address)
    }

    /// Overrides another node's claim to an address of this one with a higher epoch. Returns whether it did.
    mutating func overrideClaimOnce(_ record: OwnerRecord, to address: IPAddress, now: Instant) -> Bool {
        guard wouldLose(address, to: record), rejectedClaims.insertIfNew(address, claimedBy: record.owner, at: now)
        else { return false }
        _ = records.merge(record, for: address)
        records.setOwnerWithNextEpoch(of: address, to: nodeName)
        unpublishedClaims.append(address)
        return true
    }

    /// Accepts the rejected claims of `node` after all, which cannot learn of their rejection.
    mutating func concedeOverdueRejectedClaims(to node: String, in turn: inout Turn) {
        for address in rejectedClaims.overdueAddresses(claimedBy: node, at: turn.now) where !isOwnedByOther(address) {
            setOwnerAndQueueClaim(of: address, for: node)
            turn.markAddressToReconcile(address)
        }
    }

    /// Restores the owner record of an address that the previous daemon on this node had.
    mutating func restoreOwnRecord(for address: IPAddress, epoch: UInt64) {
        _ = records.merge(OwnerRecord(epoch: epoch, owner: nodeName), for: address)
    }

    /// Whether this node announces nothing until it has fetched the current owner records.
    var isResyncing: Bool { sync.resyncDeadline != nil }

    /// Whether the owner record of `address` names anything but this node.
    func isOwnedByOther(_ address: IPAddress) -> Bool { records[address].map { $0.owner != nodeName } ?? false }

    // MARK: Decisions

    /// The node that announces `address`, as far as is known; nil if there is none.
    func recordedOrExpectedOwner(of address: IPAddress, among candidates: Candidates) -> String? {
        guard let record = authoritativeRecord(of: address, among: candidates) else {
            return candidates.rankedNodes(for: address).first
        }
        return record.owner == OwnerRecord.conflicted ? nil : record.owner
    }

    /// The owner record of `address`, if it alone decides: its owner is a candidate, or the address is conflicted.
    private func authoritativeRecord(of address: IPAddress, among candidates: Candidates) -> OwnerRecord? {
        guard candidates.usesOwnerRecords, let record = records[address],
            candidates.contains(record.owner) || record.owner == OwnerRecord.conflicted
        else { return nil }
        return record
    }

    /// Decides whether this node announces `address`. Takes it if it has no owner and it is this node's turn.
    mutating func decideWhetherToAnnounce(_ address: IPAddress, given input: DecisionInput, at now: Instant) -> Bool {
        let (candidates, isAnnouncing) = (input.candidates, input.isAnnouncing)
        dueAt[address] = nil
        guard let holdEnd = input.startupHoldEndedAt else { return isAnnouncing && !isOwnedByOther(address) }
        if candidates.isOwnerAssumedEligible { unconfirmed.reevaluateOnceConfirmed(address) }
        if handovers.popFetchedFlag(for: address), candidates.contains(nodeName), !isResyncing, !input.isHeldBack {
            takeOwnership(of: address, at: now)
            return true
        }
        if let record = authoritativeRecord(of: address, among: candidates) {
            vacantSince[address] = nil
            keptUntil[address] = nil
            if record.owner == nodeName { return keepOrResumeOwnAddress(address, given: input, at: now) }
            if !ownersByOrder.isEmpty { ownersByOrder[address] = nil }
            if record.owner == OwnerRecord.conflicted { return false }
            if isAnnouncing, mutations.contains(.neverConcedes) { return true }
            return preemptIfDue(address, from: record.owner, given: input, at: now)
        }
        let order = candidates.rankedNodes(for: address)
        guard let position = order.firstIndex(of: nodeName), candidates.usesOwnerRecords || position == 0 else {
            vacantSince[address] = nil
            handovers.forgetHandover(of: address)
            ownersByOrder[address] = order.first.flatMap { candidates.isLbdWithoutOwnerRecords($0) ? $0 : nil }
            return shouldAnnounceUntilTakeover(address, by: order.first, given: input, at: now)
        }
        keptUntil[address] = nil
        if records[address]?.owner == nodeName { return keepOrResumeOwnAddress(address, given: input, at: now) }
        return claimVacantAddressIfDue(address, position: position, notBefore: holdEnd, given: input, at: now)
    }

    /// Whether this node announces `address`, of which it is the recorded owner.
    private mutating func keepOrResumeOwnAddress(_ address: IPAddress, given input: DecisionInput, at now: Instant)
        -> Bool
    {
        // During a resync this node does not know yet whether it still owns an address that it has released.
        guard input.isAnnouncing || !isResyncing else { return false }
        guard ownersByOrder[address] != nil else { return true }
        guard input.isAnnouncing || !startOrAwaitHandover(of: address, given: input, at: now) else { return false }
        clearWaits(for: address)
        return true
    }

    /// Takes `address` from an `owner` that could keep it: by failback, on its offer, or to follow the pod. Returns
    /// whether this node announces it.
    private mutating func preemptIfDue(
        _ address: IPAddress, from owner: String, given input: DecisionInput, at now: Instant
    ) -> Bool {
        let candidates = input.candidates
        let backOffEnd = backOffUntil[address] ?? now
        if now < backOffEnd { scheduleReevaluation(of: address, at: backOffEnd) }
        let mayTake = !input.isHeldBack && !isResyncing && backOffEnd <= now
        if mayTake, case .reachable(let source) = input.connectionSource, candidates.contains(nodeName),
            affinityFailback.acceptOffer(of: address, by: nodeName, at: now)
        {
            handovers.enqueueOptionalFetch(for: address, from: source)
        }
        // Without the pods, the order does not depend on the view.
        let isInformed = candidates.pods == .everywhere || input.isFresh && !unconfirmed.addresses.contains(address)
        if mayTake, isInformed, !candidates.isOwnerAssumedEligible, !candidates.isStalled(owner) {
            if isFailbackDueElseSchedule(address, given: input, at: now) {
                guard !startOrAwaitHandover(of: address, given: input, at: now) else { return false }
                takeOwnership(of: address, at: now)
                return true
            }
            if case .reachable(let source) = input.connectionSource,
                candidates.shouldFollowPod(to: nodeName, address: address, from: owner)
            {
                let due = handovers.enqueueOptionalFetchOnceStable(
                    for: address, from: source, isUrgent: input.arePodsIsolated, at: now)
                scheduleReevaluation(of: address, at: due)
                return false
            }
        }
        if !isInformed, failsBack || !candidates.pods.includes(owner) { unconfirmed.reevaluateOnceConfirmed(address) }
        handovers.forgetHandover(of: address)
        return false
    }

    /// Requests the open connections of `address`, if it has a connection source. Returns whether to wait for them.
    private mutating func startOrAwaitHandover(of address: IPAddress, given input: DecisionInput, at now: Instant)
        -> Bool
    {
        let until: Instant? =
            switch input.connectionSource {
            case .reachable(let owner): handovers.queueOrAwaitConnectionFetch(for: address, from: owner, at: now)
            case .unreachable(let owner): handovers.queueOrAwaitTCPResetProtection(for: address, from: owner, at: now)
            case nil: nil
            }
        if let until { scheduleReevaluation(of: address, at: until) }
        return until != nil
    }

    /// Makes this node the owner of `address`.
    private mutating func takeOwnership(of address: IPAddress, at now: Instant) {
        clearWaits(for: address)
        claimedAt[address] = now
        setOwnerAndQueueClaim(of: address)
    }

    /// Ends everything that this node waits for before it takes or releases `address`.
    private mutating func clearWaits(for address: IPAddress) {
        vacantSince[address] = nil
        keptUntil[address] = nil
        firstSince[address] = nil
        freedUntil[address] = nil
        ownersByOrder[address] = nil
        handovers.forgetHandover(of: address)
    }

    /// Takes `address`, which has no owner, once the nodes before this `position` in its order have had their turns.
    /// Returns whether this node announces it.
    private mutating func claimVacantAddressIfDue(
        _ address: IPAddress, position: Int, notBefore holdEnd: Instant, given input: DecisionInput, at now: Instant
    ) -> Bool {
        let (candidates, isAnnouncing) = (input.candidates, input.isAnnouncing)
        let since = vacantSince[address] ?? now
        vacantSince[address] = since
        if !input.isCurrent, freedUntil[address] != nil { freedUntil[address] = now.advanced(by: Self.freedHoldTime) }
        // The turns are counted from the end of the wait, or all nodes would take the address at once.
        let start = max(since, holdEnd, freedUntil[address] ?? since)
        // The nodes before this one may be waiting for the connections.
        let period =
            if case .reachable = input.connectionSource { Self.takeoverStagger * 2 } else { Self.takeoverStagger }
        let turn = start.advanced(by: period * position)
        let due = max(turn, claimedAt[address]?.advanced(by: Self.takeoverStagger) ?? turn)
        if let until = backOffUntil[address] {
            // If there is no other node, this one tries again: perhaps its replies arrive by now.
            guard until <= now || candidates.nodes.count < 2 else {
                scheduleReevaluation(of: address, at: until)
                return false
            }
            backOffUntil[address] = nil
        }
        guard due <= now || isAnnouncing && !isOwnedByOther(address), !isResyncing, !input.isHeldBack else {
            // All addresses are re-evaluated when a resync ends, or whatever holds this node back.
            let wake = max(due, sync.resyncDeadline ?? due)
            if wake > now { scheduleReevaluation(of: address, at: wake) }
            // If the order alone decides, the address is this node's, whatever the owner record says.
            return isAnnouncing && !candidates.usesOwnerRecords
        }
        guard isAnnouncing || !startOrAwaitHandover(of: address, given: input, at: now) else { return false }
        if candidates.hasAffinity, case .unreachable(let owner) = input.connectionSource,
            !mutations.contains(.keepsAfterHiccup)
        {
            affinityFailback.recordFailover(of: address, from: owner, at: now)
        }
        takeOwnership(of: address, at: now)
        return true
    }

    /// Leaves `address` to the other `candidates`, at least until `until`. The next one in its order is recorded as the
    /// owner, so that it need not wait.
    mutating func yieldToNextCandidate(_ address: IPAddress, among candidates: Candidates, until: Instant) {
        setOwnerAndQueueClaim(
            of: address, for: candidates.rankedNodes(for: address).first { $0 != nodeName } ?? OwnerRecord.noOwner)
        backOffUntil[address] = until
    }

    /// Records that no node may announce `address` for now, because another host keeps using it.
    mutating func markConflicted(_ address: IPAddress) {
        setOwnerAndQueueClaim(of: address, for: OwnerRecord.conflicted)
    }

    /// Whether `address` is marked as conflicted.
    func isConflicted(_ address: IPAddress) -> Bool { records[address]?.owner == OwnerRecord.conflicted }

    /// Claims the conflicted `address` for this node, once no other host uses it any more.
    mutating func reclaimAfterConflict(_ address: IPAddress) { setOwnerAndQueueClaim(of: address) }

    /// Clears the timers of `address`, which no node is to announce. Also releases it if no Service has it any more.
    mutating func clearTimers(_ address: IPAddress, releasingOwnership isFree: Bool) {
        clearWaits(for: address)
        dueAt[address] = nil
        claimedAt[address] = nil
        guard isFree else { return }
        backOffUntil[address] = nil
        if let owner = records[address]?.owner, owner == nodeName || owner == OwnerRecord.conflicted {
            setOwnerAndQueueClaim(of: address, for: OwnerRecord.noOwner)
        }
    }

    /// Whether this node keeps announcing `address` for now, while it waits for the claim of the `successor` that is to
    /// take it.
    private mutating func shouldAnnounceUntilTakeover(
        _ address: IPAddress, by successor: String?, given input: DecisionInput, at now: Instant
    ) -> Bool {
        guard input.isAnnouncing, let successor, input.candidates.exchangesOwnerRecords(successor),
            !isOwnedByOther(address)
        else {
            keptUntil[address] = nil
            return false
        }
        // The turns are twice as long if there are connections to fetch.
        let until = keptUntil[address] ?? now.advanced(by: Self.releaseTimeout * (handovers.isSupported ? 2 : 1))
        keptUntil[address] = until
        // In a stale view, the successor may have lost its endpoint since.
        guard now < until else { return !input.isFresh }
        scheduleReevaluation(of: address, at: until)
        return true
    }

    private mutating func isFailbackDueElseSchedule(_ address: IPAddress, given input: DecisionInput, at now: Instant)
        -> Bool
    {
        guard failsBack, let failbackAt else { return false }
        let isFirst = input.candidates.rankedNodes(for: address).first == nodeName
        firstSince[address] = isFirst ? firstSince[address] ?? now : nil
        guard let since = firstSince[address] else { return false }
        // Each step of a rollout may put another node first.
        let settledAt = since.advanced(by: input.followsPods ? Handovers.podStableTime : .zero)
        let due = max(failbackAt, settledAt, claimedAt[address]?.advanced(by: Self.failbackDelay) ?? failbackAt)
        if now < due { scheduleReevaluation(of: address, at: due) }
        return due <= now
    }

    private mutating func setOwnerAndQueueClaim(of address: IPAddress, for owner: String? = nil) {
        recordOwnerChange(of: address, from: records[address]?.owner, to: owner ?? nodeName)
        records.setOwnerWithNextEpoch(of: address, to: owner ?? nodeName)
        unpublishedClaims.append(address)
    }

    private mutating func recordOwnerChange(of address: IPAddress, from: String?, to: String) {
        let from = from ?? OwnerRecord.noOwner
        if from != to { changes.append(Change(address: address, from: from, to: to)) }
    }

    /// Removes and returns the changes of owner since the last call, including those that other nodes sent.
    mutating func drainOwnerChanges() -> [Change] {
        defer { changes = [] }
        return changes
    }

    /// Has `address` re-evaluated at `instant`, which must lie ahead: a past one would hide the later ones.
    private mutating func scheduleReevaluation(of address: IPAddress, at instant: Instant) {
        dueAt[address] = .earlier(dueAt[address], instant)
        firstDueAt = .earlier(firstDueAt, instant)
    }

    /// Sends this node's new claims to the others, and publishes its digests if they have changed. It announces `count`
    /// addresses.
    mutating func publishClaimsAndDigests(announcedCount count: Int, in turn: inout Turn) {
        exchange.sendRecords(
            unpublishedClaims.compactMap { address in records[address].map { (address, $0) } }, to: .group, in: &turn)
        unpublishedClaims = []
        exchange.publishDigestsAndState(of: records, announcedCount: count, in: &turn)
    }

    // MARK: What is due

    /// Removes and returns the addresses whose re-evaluation is due.
    mutating func drainAddressesToReevaluate(at now: Instant) -> [IPAddress] {
        guard let first = firstDueAt, first <= now else { return [] }
        let due = dueAt.filter { $0.value <= now }.keys
        for address in due { dueAt[address] = nil }
        firstDueAt = dueAt.values.min()
        return Array(due)
    }
}

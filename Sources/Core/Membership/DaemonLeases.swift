import KubeWatch
import Wire

/// Which daemons are alive: the Leases `lbd-node-NAME`, of which every daemon renews its own.
///
/// A Lease expires only on evidence: a live watch delivered other Leases while this one went unrenewed for longer than
/// its duration. While the API server is down or the watch delivers nothing, no Lease expires, and afterwards each gets
/// its full duration again. This daemon decides whether it is alive as the others do, by its own Lease.
struct DaemonLeases {
    private static let renewPeriod = Duration.seconds(10)
    private static let durationSeconds = 40
    private static let retryPeriod = Duration.seconds(2)
    /// How long the watch may deliver nothing. Some Lease is renewed every few seconds, so a longer gap means that the
    /// watch was broken or this process was stopped. It says nothing about any node.
    private static let watchTimeout = Duration.seconds(25)
    /// The leader renews every 2 s. After a longer gap, the watch may deliver what was written during it.
    private static let gapLimit = Duration.seconds(3)
    /// How long it takes to catch up after that.
    private static let catchUpTime = Duration.seconds(1)

    private struct Member {
        var lease: Lease
        var changedAt: Instant
        /// When this daemon last saw it change; what a list shows may be old.
        var renewedAt: Instant?
        /// The earliest that this change can have been written.
        var writtenAfter: Instant?
        var isExpired = false
        var attributes: NodeAttributes
        var version: AttributesVersion?

        var duration: Duration { .seconds(min(max(lease.durationSeconds, 1), 3_600)) }
    }

    private let nodeName: String
    private let namespace: String
    private var members: [String: Member] = [:]
    private var isWatchLive = false
    /// When the watch last delivered any Lease.
    private(set) var lastWatchEventAt: Instant?
    /// The last gap in the watch, and until when it may still deliver changes from that time.
    private var gap = (start: Instant.zero, caughtUpAt: Instant.zero)

    private var published: NodeAttributes?
    /// The Lease's annotation: the `published` attributes and their version.
    private(set) var annotation: String?
    private var isWriting = false
    private var isLeaving = false
    /// The Lease belongs to another host with this node's name.
    private var isSuspended = false
    private(set) var hasLeft = false
    private var nextWrite: Instant?

    init(_ settings: Settings) {
        nodeName = settings.nodeName
        namespace = settings.leaseNamespace
    }

    /// The attributes of the nodes whose Leases have not expired.
    var alive: [String: NodeAttributes] { members.compactMapValues { $0.isExpired ? nil : $0.attributes } }

    /// Every daemon that has a Lease, expired or not, with its attributes. Ascending by node.
    var all: [(node: String, isAlive: Bool, attributes: NodeAttributes)] {
        members.sorted { $0.key < $1.key }.map { ($0.key, !$0.value.isExpired, $0.value.attributes) }
    }

    /// When the Lease of the node `name` was last seen to be renewed; nil if it never was, or has expired.
    func lastRenewalTime(of name: String) -> Instant? {
        members[name].flatMap { $0.isExpired ? nil : $0.renewedAt }
    }

    /// The earliest that this renewal can have been written.
    func lastRenewalLowerBound(of name: String) -> Instant? {
        members[name].flatMap { $0.isExpired ? nil : $0.writtenAfter }
    }

    /// The attributes in the Lease of the node `name`, expired or not.
    func attributes(of name: String) -> NodeAttributes? { members[name]?.attributes }

    /// The `AttributesVersion` in the Lease of the node `name`; nil if it has none.
    func attributesVersion(of name: String) -> AttributesVersion? { members[name]?.version }

    var ownKey: ObjectKey { ObjectKey(namespace: namespace, name: Lease.nodePrefix + nodeName) }

    private func memberName(ofLease key: ObjectKey) -> String? {
        guard key.namespace == namespace, key.name.hasPrefix(Lease.nodePrefix) else { return nil }
        return String(key.name.dropFirst(Lease.nodePrefix.count))
    }

    // MARK: Watch events

    /// Handles a created or changed Lease. Any Lease, also one that is no node's, shows that the watch works.
    /// `isInGossip` says whether the gossip calls another node alive.
    mutating func storeLeaseAndExpireStale(_ lease: Lease, isInGossip: (String) -> Bool, in turn: inout Turn) {
        recordWatchActivity(at: turn.now)
        if let name = memberName(ofLease: lease.metadata.key) {
            storeLease(of: name, lease, isInGossip: isInGossip(name), in: &turn)
        }
        expireStaleLeases(in: &turn)
    }

    private mutating func recordWatchActivity(at now: Instant) {
        if let lastWatchEventAt, lastWatchEventAt.duration(to: now) > Self.watchTimeout { restartExpiryTimers(at: now) }
        if let lastWatchEventAt, !isWatchLive || lastWatchEventAt.duration(to: now) > Self.gapLimit {
            gap = (now < gap.caughtUpAt ? gap.start : lastWatchEventAt, now.advanced(by: Self.catchUpTime))
        }
        lastWatchEventAt = now
    }

    private mutating func storeLease(of name: String, _ lease: Lease, isInGossip: Bool, in turn: inout Turn) {
        let old = members[name]
        if let old, lease.metadata.isOlder(than: old.lease.metadata) || lease == old.lease { return }
        let text = lease.addresses ?? ""
        let same = old?.lease.addresses == lease.addresses ? old : nil
        let writtenAfter = turn.now < gap.caughtUpAt ? gap.start : turn.now
        members[name] = Member(
            lease: lease, changedAt: turn.now, renewedAt: old == nil ? nil : turn.now,
            writtenAfter: old == nil ? nil : writtenAfter, attributes: same?.attributes ?? NodeAttributes(text),
            version: same?.version ?? AttributesVersion(inAnnotation: text))
        // A mere renewal shows that a node lives, which is news only for another one whose gossip does not arrive.
        if same?.isExpired != false || !isInGossip && name != nodeName { turn.markEligibleNodesStale() }
        if old?.isExpired ?? true { turn.log(.notice, .peerAlive, "node \"\(name)\" is alive", node: name) }
    }

    /// Marks as expired the Leases that were not renewed in time while others were.
    private mutating func expireStaleLeases(in turn: inout Turn) {
        guard isWatchLive, let lastWatchEventAt else { return }
        let stale = members.filter { !$1.isExpired && $1.changedAt.duration(to: lastWatchEventAt) > $1.duration }
        for (name, member) in stale.sorted(by: { $0.key < $1.key }) {
            members[name]?.isExpired = true
            turn.markEligibleNodesStale()
            turn.log(
                .warning, .peerDead,
                "node \"\(name)\" is dead: its Lease was not renewed for \(member.duration.components.seconds) s",
                node: name)
        }
    }

    /// Removes the node of a deleted Lease: its daemon has shut down gracefully. Returns whether it was alive.
    mutating func removeMemberOfDeletedLease(_ key: ObjectKey, in turn: inout Turn) -> Bool {
        recordWatchActivity(at: turn.now)
        guard let name = memberName(ofLease: key), let member = members.removeValue(forKey: name) else { return false }
        if name == nodeName, !isLeaving { nextWrite = turn.now }
        guard !member.isExpired else { return false }
        turn.log(.notice, .peerDead, "node \"\(name)\" has left", node: name)
        return true
    }

    mutating func markWatchInterrupted() { isWatchLive = false }

    mutating func markWatchLiveAndRestartExpiry(in turn: inout Turn) {
        restartExpiryTimers(at: turn.now)
        lastWatchEventAt = turn.now
        isWatchLive = true
    }

    /// Gives each member that is not known to be dead its full duration again.
    private mutating func restartExpiryTimers(at now: Instant) {
        for name in members.keys where members[name]?.isExpired == false { members[name]?.changedAt = now }
    }

    // MARK: This node's Lease

    /// Starts to write this node's Lease, once the daemon is ready to announce.
    mutating func startRenewingOwnLease(in turn: inout Turn) {
        isSuspended = false
        nextWrite = turn.now
    }

    /// Stops writing the Lease until `startRenewingOwnLease` is called again.
    mutating func suspendRenewals() { isSuspended = true }

    /// Sets the attributes to write to the Lease, and the version under which the gossip has published them.
    mutating func scheduleAttributesWrite(
        _ attributes: NodeAttributes, version: AttributesVersion?, in turn: inout Turn
    ) {
        guard attributes != published else { return }
        published = attributes
        annotation = [attributes.text, version?.text ?? ""].filter { !$0.isEmpty }.joined(separator: ",")
        if nextWrite != nil { nextWrite = turn.now }
    }

    /// Creates, renews or deletes this node's Lease, if that is due.
    mutating func writeOwnLeaseIfDue(through outbox: inout Outbox, in turn: inout Turn) {
        guard !isWriting, !isSuspended, let due = nextWrite, due <= turn.now else { return }
        isWriting = true
        nextWrite = turn.now.advanced(by: turn.rng.jittered(Self.renewPeriod, by: 0.05))
        guard var lease = members[nodeName]?.lease else {
            guard !isLeaving else { return markLeftAndStopWrites() }
            let new = leaseWithOwnFields(Lease(metadata: ObjectMeta(key: ownKey)))
            return outbox.send(.createLease(new), for: .nodeLease, in: &turn)
        }
        guard !isLeaving else { return outbox.send(.deleteLease(lease.metadata), for: .nodeLease, in: &turn) }
        let isAcquiring = lease.holderIdentity != nodeName
        lease.transitions += isAcquiring && !lease.holderIdentity.isEmpty ? 1 : 0
        outbox.send(.updateLease(leaseWithOwnFields(lease), acquiring: isAcquiring), for: .nodeLease, in: &turn)
    }

    private func leaseWithOwnFields(_ lease: Lease) -> Lease {
        var lease = lease
        lease.holderIdentity = nodeName
        lease.durationSeconds = Self.durationSeconds
        lease.addresses = annotation
        return lease
    }

    /// Has this node's Lease deleted, so that the others take over at once.
    mutating func scheduleOwnLeaseDeletion(in turn: inout Turn) {
        guard !isSuspended else { return markLeftAndStopWrites() }
        isLeaving = true
        nextWrite = turn.now
    }

    private mutating func markLeftAndStopWrites() {
        isWriting = false
        nextWrite = nil
        hasLeft = true
    }

    mutating func finishWriteAndScheduleNext(_ sent: Outbox.InFlightWrite, _ outcome: Outcome, in turn: inout Turn) {
        isWriting = false
        if case .deleteLease = sent.write, outcome.isDone || outcome == .notFound { return markLeftAndStopWrites() }
        if isLeaving {
            nextWrite = turn.now.advanced(by: .milliseconds(50))
            if case .done(let metadata?) = outcome, sent.write?.lease != nil { adoptNewerResourceVersion(metadata) }
            return
        }
        switch outcome {
        case .done(let metadata):
            if let metadata { adoptNewerResourceVersion(metadata) }
            // The attributes have changed while the write was under way.
            if sent.write?.lease?.addresses != annotation { nextWrite = turn.now }
        case .busy(let after?): nextWrite = turn.now.advanced(by: min(after, Self.renewPeriod))
        case .conflict, .unanswered, .busy(nil):
            nextWrite = turn.now.advanced(by: turn.rng.jittered(Self.retryPeriod, by: 0.2))
        case .forbidden: nextWrite = turn.now.advanced(by: turn.rng.jittered(Self.retryPeriod * 2, by: 0.2))
        case .notFound, .rejected: break
        }
    }

    /// Stores the resourceVersion for the next write, if the watch has not delivered it yet. Only the watch adds
    /// members.
    private mutating func adoptNewerResourceVersion(_ metadata: ObjectMeta) {
        guard let known = members[nodeName]?.lease.metadata, known.isOlder(than: metadata) else { return }
        members[nodeName]?.lease.metadata = metadata
    }

    var nextDeadline: Instant? { isWriting || isSuspended ? nil : nextWrite }
}

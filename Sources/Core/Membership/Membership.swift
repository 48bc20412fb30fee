import ClusterState
import KubeWatch
import Wire

/// Which daemons are alive: the Leases `lbd-node-NAME`, of which every daemon renews its own.
///
/// A Lease expires only on evidence: a live watch delivered other Leases while this one went unrenewed for longer than
/// its duration. While the API server is down or the watch delivers nothing, no Lease expires, and afterwards each gets
/// its full duration again. This daemon decides whether it is alive as the others do, by its own Lease.
struct Membership {
    private static let renewPeriod = Duration.seconds(10)
    private static let durationSeconds = 40
    private static let retryPeriod = Duration.seconds(2)
    /// How long the watch may deliver nothing. Some Lease is renewed every few seconds, so a longer gap means that the
    /// watch was broken or this process was stopped. It says nothing about any node.
    private static let silenceLimit = Duration.seconds(25)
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
        var presence: Presence
        var edition: Edition?
    }

    private let nodeName: String
    private let namespace: String
    private var members: [String: Member] = [:]
    private var isWatchLive = false
    /// When the watch last delivered any Lease.
    private(set) var heardAt: Instant?
    /// The last gap in the watch, and until when it may still deliver changes from that time.
    private var gap = (start: Instant.zero, caughtUpAt: Instant.zero)

    private var published: Presence?
    private var edition: Edition?
    private var isWriting = false
    private var isLeaving = false
    /// The Lease belongs to another host with this node's name.
    private var isAside = false
    private(set) var hasLeft = false
    private var nextWrite: Instant?

    init(_ settings: Settings) {
        nodeName = settings.nodeName
        namespace = settings.leaseNamespace
    }

    /// The attributes of the nodes whose Leases have not expired.
    var alive: [String: Presence] {
        members.compactMapValues { $0.isExpired ? nil : $0.presence }
    }

    /// Every daemon that has a Lease, expired or not, with its attributes. Ascending by node.
    var all: [(node: String, isAlive: Bool, presence: Presence)] {
        members.sorted { $0.key < $1.key }.map { ($0.key, !$0.value.isExpired, $0.value.presence) }
    }

    /// When the Lease of the node `name` was last seen to be renewed; nil if it never was, or has expired.
    func renewedAt(_ name: String) -> Instant? {
        members[name].flatMap { $0.isExpired ? nil : $0.renewedAt }
    }

    /// The earliest that this renewal can have been written.
    func writtenAfter(_ name: String) -> Instant? { members[name].flatMap { $0.isExpired ? nil : $0.writtenAfter } }

    /// The attributes in the Lease of the node `name`, expired or not.
    func presence(of name: String) -> Presence? { members[name]?.presence }

    /// The `AttributesVersion` in the Lease of the node `name`; nil for an older daemon's Lease.
    func edition(of name: String) -> Edition? { members[name]?.edition }

    var ownKey: ObjectKey { ObjectKey(namespace: namespace, name: Lease.nodePrefix + nodeName) }

    private func memberName(_ key: ObjectKey) -> String? {
        guard key.namespace == namespace, key.name.hasPrefix(Lease.nodePrefix) else { return nil }
        return String(key.name.dropFirst(Lease.nodePrefix.count))
    }

    // MARK: Watch events

    /// Handles a created or changed Lease. Any Lease, also one that is no node's, shows that the watch works.
    mutating func observe(_ lease: Lease, in turn: inout Turn) {
        hear(at: turn.now)
        if let name = memberName(lease.metadata.key) { update(name, lease, in: &turn) }
        expire(in: &turn)
    }

    private mutating func hear(at now: Instant) {
        if let heardAt, heardAt.duration(to: now) > Self.silenceLimit { forgive(at: now) }
        if let heardAt, !isWatchLive || heardAt.duration(to: now) > Self.gapLimit {
            gap = (now < gap.caughtUpAt ? gap.start : heardAt, now.advanced(by: Self.catchUpTime))
        }
        heardAt = now
    }

    private mutating func update(_ name: String, _ lease: Lease, in turn: inout Turn) {
        let old = members[name]
        if let old, lease.metadata.isOlder(than: old.lease.metadata) || lease == old.lease { return }
        let text = lease.addresses ?? ""
        let writtenAfter = turn.now < gap.caughtUpAt ? gap.start : turn.now
        members[name] = Member(
            lease: lease, changedAt: turn.now, renewedAt: old == nil ? nil : turn.now,
            writtenAfter: old == nil ? nil : writtenAfter, presence: Presence(text), edition: Edition(among: text))
        // Even a mere renewal matters: it shows that a node lives whose gossip does not reach this one.
        turn.markNodes()
        if old?.isExpired ?? true {
            turn.record(.notice, .peerAlive, "node \"\(name)\" is alive", node: name)
        }
    }

    /// Marks as expired the Leases that were not renewed in time while others were.
    private mutating func expire(in turn: inout Turn) {
        guard isWatchLive, let heardAt else { return }
        for (name, member) in members.sorted(by: { $0.key < $1.key }) where !member.isExpired {
            let limit = Duration.seconds(min(max(member.lease.durationSeconds, 1), 3_600))
            guard member.changedAt.duration(to: heardAt) > limit else { continue }
            members[name]?.isExpired = true
            turn.markNodes()
            turn.record(
                .warning, .peerDead,
                "node \"\(name)\" is dead: its Lease was not renewed for \(limit.components.seconds) s",
                node: name)
        }
    }

    /// Removes the node of a deleted Lease: its daemon has shut down gracefully. Returns whether it was alive.
    mutating func vanished(_ key: ObjectKey, in turn: inout Turn) -> Bool {
        hear(at: turn.now)
        guard let name = memberName(key), let member = members.removeValue(forKey: name) else { return false }
        if name == nodeName, !isLeaving { nextWrite = turn.now }
        guard !member.isExpired else { return false }
        turn.record(.notice, .peerDead, "node \"\(name)\" has left", node: name)
        return true
    }

    mutating func interrupted() {
        isWatchLive = false
    }

    mutating func synced(in turn: inout Turn) {
        forgive(at: turn.now)
        heardAt = turn.now
        isWatchLive = true
    }

    /// Gives each member that is not known to be dead its full duration again.
    private mutating func forgive(at now: Instant) {
        for name in members.keys where members[name]?.isExpired == false { members[name]?.changedAt = now }
    }

    // MARK: This node's Lease

    /// Starts to write this node's Lease, once the daemon is ready to announce.
    mutating func begin(in turn: inout Turn) {
        isAside = false
        nextWrite = turn.now
    }

    /// Stops writing the Lease until `startRenewingOwnLease` is called again.
    mutating func stepAside() { isAside = true }

    /// Sets the attributes to write to the Lease, and the version under which the gossip has published them.
    mutating func publish(_ attributes: Presence, edition version: Edition?, in turn: inout Turn) {
        guard attributes != published else { return }
        published = attributes
        self.edition = version
        if nextWrite != nil { nextWrite = turn.now }
    }

    /// Creates, renews or deletes this node's Lease, if that is due.
    mutating func act(through outbox: inout Outbox, in turn: inout Turn) {
        guard !isWriting, !isAside, let due = nextWrite, due <= turn.now else { return }
        isWriting = true
        nextWrite = turn.now.advanced(by: turn.rng.jittered(Self.renewPeriod, by: 0.05))
        guard var lease = members[nodeName]?.lease else {
            guard !isLeaving else { return leave() }
            outbox.send(.createLease(described(Lease(metadata: ObjectMeta(key: ownKey)))), for: .nodeLease, in: &turn)
            return
        }
        if isLeaving {
            outbox.send(.deleteLease(lease.metadata), for: .nodeLease, in: &turn)
            return
        }
        let isAcquiring = lease.holderIdentity != nodeName
        lease.transitions += isAcquiring && !lease.holderIdentity.isEmpty ? 1 : 0
        outbox.send(.updateLease(described(lease), acquiring: isAcquiring), for: .nodeLease, in: &turn)
    }

    private func described(_ lease: Lease) -> Lease {
        var lease = lease
        lease.holderIdentity = nodeName
        lease.durationSeconds = Self.durationSeconds
        lease.addresses = annotation
        return lease
    }

    /// The Lease's annotation: this node's attributes and their version.
    private var annotation: String? {
        published.map { attributes in
            let words = [attributes.text, edition?.text ?? ""].filter { !$0.isEmpty }
            return words.joined(separator: ",")
        }
    }

    /// Has this node's Lease deleted, so that the others take over at once.
    mutating func leave(in turn: inout Turn) {
        guard !isAside else { return leave() }
        isLeaving = true
        nextWrite = turn.now
    }

    private mutating func leave() {
        isWriting = false
        nextWrite = nil
        hasLeft = true
    }

    mutating func finished(_ sent: Outbox.Sent, _ outcome: Outcome, in turn: inout Turn) {
        isWriting = false
        if case .deleteLease = sent.write, outcome.isDone || outcome == .notFound { return leave() }
        if isLeaving {
            nextWrite = turn.now.advanced(by: .milliseconds(50))
            if case .done(let metadata?) = outcome, sent.write?.lease != nil { adopt(metadata) }
            return
        }
        switch outcome {
        case .done(let metadata):
            if let metadata { adopt(metadata) }
            // The attributes have changed while the write was under way.
            if sent.write?.lease?.addresses != annotation { nextWrite = turn.now }
        case .busy(let after?):
            nextWrite = turn.now.advanced(by: min(after, Self.renewPeriod))
        case .conflict, .unanswered, .busy(nil):
            nextWrite = turn.now.advanced(by: turn.rng.jittered(Self.retryPeriod, by: 0.2))
        case .forbidden:
            nextWrite = turn.now.advanced(by: turn.rng.jittered(Self.retryPeriod * 2, by: 0.2))
        case .notFound, .rejected:
            break
        }
    }

    /// Stores the resourceVersion for the next write, if the watch has not delivered it yet. Only the watch adds
    /// members.
    private mutating func adopt(_ metadata: ObjectMeta) {
        guard let known = members[nodeName]?.lease.metadata, known.isOlder(than: metadata) else { return }
        members[nodeName]?.lease.metadata = metadata
    }

    var nextDeadline: Instant? { isWriting || isAside ? nil : nextWrite }
}

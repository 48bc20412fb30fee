import Wire

/// The secrets that encrypt the gossip, and the change from one to the next without a gap.
///
/// All nodes learn a new secret from the API server, but not at the same moment. So each node accepts it at once, and
/// sends with it after `installTime`, when all nodes accept it. The old secret is accepted for another `retireTime`,
/// for nodes that the API server does not reach.
struct SecretRotation {
    /// How long a new secret is accepted before it is used for sending.
    static let installTime = Duration.seconds(10)
    /// How long the old secret is still accepted after the new one is used for sending.
    static let retireTime = Duration.seconds(600)
    /// The most secrets that are accepted at once.
    static let maximumCount = 4
    /// The longest secret, in bytes.
    static let maximumLength = 4096

    private struct Retired {
        var secret: [UInt8]
        var until: Instant
    }

    /// The secret for sending; nil if none is known.
    private(set) var current: [UInt8]?
    /// Whether `current` comes from the cluster or a file, or another node uses it; false if it was only restored after
    /// a boot.
    private var isConfirmed = false
    private var next: (secret: [UInt8], usedAt: Instant)?
    private var retired: [Retired] = []

    /// Starts with the secrets that were kept from before a boot, the newest first.
    init(kept: [[UInt8]], at now: Instant) {
        current = kept.first
        retired = kept.dropFirst().prefix(Self.maximumCount - 2).map {
            Retired(secret: $0, until: now.advanced(by: Self.retireTime))
        }
    }

    /// The other secrets that are accepted.
    var others: [[UInt8]] {
        [next?.secret].compactMap { $0 } + retired.map(\.secret)
    }

    /// The secrets to keep over a boot, the newest first.
    var kept: [[UInt8]] {
        [next?.secret, current].compactMap { $0 } + retired.map(\.secret)
    }

    /// Records that another node is in the group and uses the secret: that node needs time to learn the next one.
    mutating func markCurrentSecretInUse() { isConfirmed = true }

    /// Starts the change to a secret from the cluster or a file.
    mutating func beginRotation(to secret: [UInt8], at now: Instant) {
        promoteAndExpireSecrets(at: now)
        defer { isConfirmed = true }
        guard secret != next?.secret else { return }
        // The secret that was next will not be used here, but other nodes may use it already.
        if let next { retire(next.secret, at: now) }
        next = nil
        guard secret != current else { return }
        retired.removeAll { $0.secret == secret }
        // A secret kept over a boot may be out of date: the running nodes may have used the new one for a long time.
        guard isConfirmed, current != nil else { return makeCurrent(secret, at: now) }
        next = (secret, now.advanced(by: Self.installTime))
    }

    /// Makes the changes that are due.
    mutating func promoteAndExpireSecrets(at now: Instant) {
        if let next, next.usedAt <= now {
            self.next = nil
            makeCurrent(next.secret, at: now)
        }
        retired.removeAll { $0.until <= now }
    }

    private mutating func makeCurrent(_ secret: [UInt8], at now: Instant) {
        if let current { retire(current, at: now) }
        current = secret
    }

    private mutating func retire(_ secret: [UInt8], at now: Instant) {
        retired.insert(Retired(secret: secret, until: now.advanced(by: Self.retireTime)), at: 0)
        retired.removeLast(max(0, retired.count - (Self.maximumCount - 2)))
    }

    /// When the next change is due; nil if none is.
    var nextDeadline: Instant? {
        ([next?.usedAt] + retired.map { $0.until }).compactMap { $0 }.min()
    }
}

import Wire

/// The hosts whose gossip cannot be read. If a host of this group is among them, it has another secret, which is a
/// configuration error. Any other host most likely belongs to a second cluster on the same network.
struct UnreadableGossip {
    /// How long all gossip from the group must have been readable before the error counts as corrected.
    static let recoveryTime = Duration.seconds(60)
    /// The most other hosts that are reported.
    static let maximumUnknownSenders = 16
    /// How long another host is remembered after its last gossip.
    static let unknownSenderLifetime = Duration.seconds(3600)

    /// The host of this group whose gossip cannot be read; nil for none.
    private(set) var member: IPAddress?
    private var lastAt = Instant.zero
    private var others: [(host: IPAddress, lastSeenAt: Instant)] = []

    /// The other hosts whose gossip could not be read lately, in the order in which they came.
    var unknownSenders: [IPAddress] { others.map(\.host) }

    /// Records the hosts that have sent unreadable gossip since the last call. Returns those that are outside this
    /// group and new.
    mutating func recordAndReturnNewOutsiders(_ hosts: [IPAddress], isOfGroup: (IPAddress) -> Bool, at now: Instant)
        -> [IPAddress]
    {
        for index in others.indices where hosts.contains(others[index].host) { others[index].lastSeenAt = now }
        others.removeAll { isOfGroup($0.host) || $0.lastSeenAt.advanced(by: Self.unknownSenderLifetime) <= now }
        let ours = hosts.filter(isOfGroup)
        if let first = ours.first {
            // Only one host is reported at a time; several would alternate in the message.
            member = member ?? first
            lastAt = now
        } else if lastAt.advanced(by: Self.recoveryTime) <= now {
            member = nil
        }
        let known = unknownSenders
        let fresh = hosts.filter { !ours.contains($0) && !known.contains($0) }
            .prefix(Self.maximumUnknownSenders - known.count)
        others += fresh.map { (host: $0, lastSeenAt: now) }
        return Array(fresh)
    }
}

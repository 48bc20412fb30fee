import Wire

/// How Services move to the networks that the router advertises. When a network is deprecated (RFC 4862 section 5.5.4),
/// a Service gets an address in the preferred network, and keeps the old one beside it until the old network is gone
/// (RFC 4192).
struct Renumbering {
    /// How long after the last change of this node's networks a network that was never deprecated counts as gone. After
    /// a link is back, several routers take their time to advertise theirs.
    static let networkLossTimeout = Duration.seconds(10)
    /// How many former addresses a Service keeps beside its own.
    static let formerLimit = 2

    /// When the networks that pools follow changed last.
    var changedAt: Instant?
    /// The networks of the live nodes.
    var networks: [NodeAttributes] = []
    /// When to check again the addresses whose network is gone.
    var reviewDue: Instant?

    /// Whether to check now the addresses whose network is gone. If so, clears `reviewDue`.
    mutating func popDueLostNetworkRecheck(at now: Instant) -> Bool {
        guard let due = reviewDue, due <= now else { return false }
        reviewDue = nil
        return true
    }
}

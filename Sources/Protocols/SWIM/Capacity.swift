/// The limits of what a `GossipProtocol` holds and accepts.
enum Capacity {
    /// The most members, counting this node and the dead ones that are still listed.
    static let members = 1_000
    /// The longest name of a member, in bytes: that of a Kubernetes name (RFC 1123 subdomain).
    static let nameBytes = 253
    /// Incarnations from this one on are refused. A member that counts up once a second gets here after 68 years.
    static let incarnation: UInt32 = 1 << 31
    /// The longest broadcast, in bytes. It fits a datagram, usually together with a ping.
    static let broadcastBytes = 1_024
    /// The most broadcasts of the application that wait to be sent. One more replaces the one that was sent most often.
    static let broadcasts = 128
    /// How many broadcasts are remembered, so that none is reported or passed on twice.
    static let broadcastsHeard = 512
    /// The most pings under way on behalf of other members.
    static let relays = 256
    /// The most state exchanges under way that this node has begun.
    static let exchanges = 8
    /// The most addresses to join.
    static let seeds = 1_000
    /// The most dead members whose return is awaited.
    static let lost = 64
    /// How many of them are pinged in each probe interval.
    static let lostPings = 8
    /// How many members are told directly that this node has joined. The others hear it by gossip.
    static let introductions = 32
    /// How many of its former addresses this node remembers.
    static let formerAddresses = 8
}

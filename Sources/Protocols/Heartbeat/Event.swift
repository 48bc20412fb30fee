/// What happens to an `Instance`.
public enum Event: Hashable, Sendable {
    /// The number of addresses that this node answers for from now on, and their digest.
    case claims(count: Int, digest: UInt64 = 0)
    /// Whether to send heartbeats also without addresses, so that the others notice this node's failure quickly.
    case steady(Bool)
    /// The digests of the addresses that other nodes are believed to answer for; 0 for none.
    case digests([String: UInt64])
    /// The other nodes that the gossip calls alive, each with the instance that its daemon has told there. This node
    /// expects to hear them, and may ask them.
    case members([String: UInt64])
    /// A packet has come. `age` is how long it waited to be read.
    case received(Packet, age: Duration = .zero)
    /// This daemon ends now, and another one follows within this time. The other nodes are told.
    case pause(Duration)
    /// The instant of the last `Directive.wake` has come. Harmless at any other time.
    case timer
}

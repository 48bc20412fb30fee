/// The input of a `FailureDetector`.
public enum Event: Hashable, Sendable {
    /// The number of addresses that this node announces from now on, and their digest.
    case claims(count: Int, digest: UInt64 = 0)
    /// Whether to send heartbeats also without addresses, so that the others notice this node's failure quickly.
    case steady(Bool)
    /// The digests of the addresses that other nodes are believed to announce; 0 for none.
    case digests([String: UInt64])
    /// The other nodes that the gossip calls alive, each with the instance that its daemon has published there. This
    /// node monitors them, and may use them as indirect probers.
    case members([String: UInt64])
    /// A packet has come. `age` is how long it waited to be read.
    case received(Packet, age: Duration = .zero)
    /// This daemon ends now, and another one follows within this time. The other nodes are notified.
    case pause(Duration)
    /// The instant of the last `Directive.wake` has come. Harmless at any other time.
    case timer
}

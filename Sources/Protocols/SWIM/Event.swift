public import Wire

/// What happens to a `GossipProtocol`.
public enum Event: Hashable, Sendable {
    /// Begin to take part in the group.
    case started
    /// A datagram came from `source` and held these messages, in order. The list is empty if nothing in it was for the
    /// gossip. Every datagram is a sign of life: if `source` is a lost member or an address to join, an exchange with
    /// it follows soon.
    case received([Message], from: SocketAddress)
    /// Exchange the whole state with the members that listen at these addresses, to join a group or to unite two
    /// groups. Replaces the addresses given before. Each is tried at once. As long as no live member listens there, it
    /// is tried again after 1 s, 2 s and so on up to 60 s, each varied by up to a fifth.
    case join([SocketAddress])
    /// Replaces this node's metadata, what it says about itself: at most 512 bytes.
    case metadata([UInt8])
    /// Replaces the address at which this node listens.
    case address(SocketAddress)
    /// Tell all members these bytes, at most 1,024: each live member gets `Report.told` once. Delivery is not certain.
    /// Members that run other software do not pass broadcasts on, and a member that is cut off for a while misses them,
    /// so what must arrive belongs in `userState` as well. Each member remembers the last 512 broadcasts and reports
    /// none of them twice: to tell the same bytes again, make them differ.
    case broadcast([UInt8])
    /// Replaces the bytes that are sent as `PushPull.userState`.
    case userState([UInt8])
    /// Use these figures from now on. What is under way ends by the old ones.
    case timing(Timing)
    /// Exactly these members are known to be alive by other means. As long as the answers of such a member come in
    /// time, it is pinged only in every eighth of its turns. Replaces the list given before.
    case knownAlive([String])
    /// Say farewell to the group. `Report.hasLeft` follows within `Timing.leaveTimeout`. Pings are still answered.
    case leave

    /// A peer has connected and sent its state. The answer is `Directive.answer` with the same `id`.
    case pushed(PushPull, id: Int, from: SocketAddress)
    /// The exchange `id` that `Directive.exchange` asked for has ended: with the peer's state, or nil if it failed.
    case pulled(PushPull?, id: Int)
    /// A peer has connected and sent this ping. If it is meant for this node, the answer is `Directive.acknowledge`.
    case pinged(Ping, id: Int)
    /// The ping by TCP that `Directive.pingByStream` asked for has ended.
    case streamAnswered(isAnswered: Bool, id: Int)

    /// The instant of the last `Directive.wake` has come. Harmless at any other time. Hand over all packets that have
    /// come in first, so that no member is suspected because its answer was not read.
    case timer
}

public import Wire

/// The name of `FailureDetector` up to 0.6.
@available(*, deprecated, renamed: "FailureDetector") public typealias Instance = FailureDetector
/// The name of `HeartbeatPayload` up to 0.6.
@available(*, deprecated, renamed: "HeartbeatPayload") public typealias Beat = HeartbeatPayload
/// The name of `DuplicateNameDetector` up to 0.6.
@available(*, deprecated, renamed: "DuplicateNameDetector") public typealias Namesakes = DuplicateNameDetector

extension FailureDetector {
    /// The name of `membersWithoutMulticast(at:)` up to 0.6.
    @available(*, deprecated, renamed: "membersWithoutMulticast(at:)")
    public func unreachedMembers(at now: Instant) -> [String] { membersWithoutMulticast(at: now) }

    /// The name of `hasOverduePeer(at:)` up to 0.6.
    @available(*, deprecated, renamed: "hasOverduePeer(at:)")
    public func missesPackets(at now: Instant) -> Bool { hasOverduePeer(at: now) }
}

extension DuplicateNameDetector {
    /// The name of `addHostToProbe(_:at:now:)` up to 0.6.
    @available(*, deprecated, renamed: "addHostToProbe(_:at:now:)")
    public mutating func suspect(_ other: UInt64, at address: SocketAddress, now: Instant) {
        addHostToProbe(other, at: address, now: now)
    }

    /// The name of `handlePacket(_:from:own:at:)` up to 0.6.
    @available(*, deprecated, renamed: "handlePacket(_:from:own:at:)")
    public mutating func hear(
        _ packet: Packet, from source: SocketAddress, own: SocketAddress, at now: Instant
    ) -> Reaction? { handlePacket(packet, from: source, own: own, at: now) }

    /// The name of `drainDueProbes(at:using:)` up to 0.6.
    @available(*, deprecated, renamed: "drainDueProbes(at:using:)")
    public mutating func takeDue(at now: Instant, using rng: inout PRNG) -> [(packet: Packet, to: SocketAddress)] {
        drainDueProbes(at: now, using: &rng)
    }
}

/// A heartbeat without the name of its sender, which the `instance` identifies. Reading one takes little code and no
/// memory, and for nearly all heartbeats it is enough.
package struct UnnamedHeartbeat: Hashable, Sendable {
    /// Where the length of the name is in a `Packet`.
    private static var nameOffset: Int { 18 }
    private static var payloadBytes: Int { 16 }

    /// See `Packet.instance`.
    package let instance: UInt64
    let counter: UInt64
    let payload: HeartbeatPayload

    /// Nil if `packet` is no heartbeat.
    init?(_ packet: Packet) {
        guard case .beat(let payload) = packet.body else { return nil }
        (instance, counter, self.payload) = (packet.instance, packet.counter, payload)
    }

    /// Reads the bytes of a `Packet`; nil if they are no heartbeat. The name is not checked.
    package init?(_ bytes: UnsafeRawBufferPointer) {
        guard bytes.count > Self.nameOffset, bytes[0] == Packet.Kind.heartbeat.rawValue, bytes[1] == Packet.version,
            case let start = Self.nameOffset + 1 + Int(bytes[Self.nameOffset]),
            bytes.count == start + Self.payloadBytes
        else { return nil }
        func number<Number: FixedWidthInteger & BitwiseCopyable>(at offset: Int) -> Number {
            Number(bigEndian: bytes.loadUnaligned(fromByteOffset: offset, as: Number.self))
        }
        (instance, counter) = (number(at: 2), number(at: 10))
        payload = HeartbeatPayload(
            claimCount: number(at: start), digest: number(at: start + 4), intervalField: number(at: start + 12),
            pauseMilliseconds: number(at: start + 14))
    }
}

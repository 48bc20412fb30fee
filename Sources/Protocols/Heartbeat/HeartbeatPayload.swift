internal import Wire

/// The contents of a heartbeat.
public struct HeartbeatPayload: Hashable, Sendable {
    /// How many addresses the sender announces. A sender with none stops after a few heartbeats that say so, unless it
    /// `isSteady`.
    public var claimCount: UInt32
    /// A digest of these addresses, which a receiver compares with those that it believes the sender to announce.
    public var digest: UInt64 = 0
    /// The longest time until the next heartbeat, in milliseconds.
    public var intervalMilliseconds: UInt16
    /// How long the sender may send nothing from now on because it is being restarted, in milliseconds; otherwise 0.
    /// Receivers allow 5 s at most.
    public var pauseMilliseconds: UInt16 = 0
    /// Whether the sender keeps sending although it has no address.
    public var isSteady = false
}

extension HeartbeatPayload {
    /// `isSteady` is the top bit of the interval.
    private static let steadyBit: UInt16 = 0x8000

    init(from reader: inout ByteReader) throws(WireError) {
        self.init(
            claimCount: try reader.read(), digest: try reader.read(), intervalField: try reader.read(),
            pauseMilliseconds: try reader.read())
    }

    /// From the fields as they are in a packet.
    init(claimCount: UInt32, digest: UInt64, intervalField: UInt16, pauseMilliseconds: UInt16) {
        (self.claimCount, self.digest, self.pauseMilliseconds) = (claimCount, digest, pauseMilliseconds)
        isSteady = claimCount == 0 && intervalField & Self.steadyBit != 0
        intervalMilliseconds = isSteady ? intervalField & ~Self.steadyBit : intervalField
    }

    func write(to writer: inout ByteWriter) {
        writer.write(claimCount)
        writer.write(digest)
        writer.write(isSteady ? intervalMilliseconds | Self.steadyBit : intervalMilliseconds)
        writer.write(pauseMilliseconds)
    }
}

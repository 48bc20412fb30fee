public import Wire

extension BFD {
    /// A BFD Control packet (RFC 5880 section 4.1). Intervals are in microseconds.
    public struct ControlPacket: Hashable, Sendable {
        /// The length of a packet without authentication.
        static let plainBytes = 24

        /// The authentication section of a packet (RFC 5880 section 4.2).
        public struct Section: Hashable, Sendable {
            /// The authentication type.
            public var type: UInt8
            /// Key ID, sequence number and digest.
            public var data: [UInt8]

            /// A section with these fields. `data` is cut to 253 bytes.
            public init(type: UInt8, data: [UInt8]) {
                self.type = type
                self.data = Array(data.prefix(253))
            }
        }

        /// Why the sender's state changed last.
        public var diagnostic: Diagnostic = .none
        /// The sender's state.
        public var state: State
        /// P (Poll): the sender wants an answer at once.
        public var isPoll = false
        /// F (Final): this is the answer to a Poll.
        public var isFinal = false
        /// C: the sender's BFD keeps running while its routing protocols are down.
        public var isControlPlaneIndependent = false
        /// D: the sender wants packets only when it asks for them.
        public var isDemand = false
        /// How many packets in a row may be lost before the sender counts as lost; never 0.
        public var detectMultiplier: UInt8
        /// The sender's number of the session; never 0.
        public var myDiscriminator: UInt32
        /// The receiver's number of the session; 0 while the sender does not know it.
        public var yourDiscriminator: UInt32
        /// The shortest interval at which the sender would like to send.
        public var desiredMinTxMicroseconds: UInt32
        /// The shortest interval at which the sender can receive; 0 if it wants no packets.
        public var requiredMinRxMicroseconds: UInt32
        /// The shortest interval at which the sender can return echoes; 0 for none.
        public var requiredMinEchoRxMicroseconds: UInt32 = 0
        /// The authentication; nil for none.
        public var authentication: Section?
    }
}

extension BFD.ControlPacket {
    private enum Flag {
        static let poll: UInt8 = 0x20
        static let final: UInt8 = 0x10
        static let controlPlaneIndependent: UInt8 = 0x08
        static let authentication: UInt8 = 0x04
        static let demand: UInt8 = 0x02
        static let multipoint: UInt8 = 0x01
    }

    private static let version: UInt8 = 1

    /// Reads a packet from the front of a datagram, and ignores what follows it.
    ///
    /// - Throws: `WireError` if RFC 5880 section 6.8.6 has the packet dropped, whatever session it is for.
    public init(_ bytes: ArraySlice<UInt8>) throws(WireError) {
        var reader = ByteReader(bytes)
        let head = try reader.read(UInt8.self)
        guard head >> 5 == Self.version else { throw .invalid(field: "version", value: UInt64(head >> 5)) }
        let flags = try reader.read(UInt8.self)
        guard let state = BFD.State(rawValue: flags >> 6) else {
            throw .invalid(field: "state", value: UInt64(flags >> 6))
        }
        let detectMultiplier = try reader.read(UInt8.self)
        let length = Int(try reader.read(UInt8.self))
        let isAuthenticated = flags & Flag.authentication != 0
        guard length >= Self.plainBytes + (isAuthenticated ? 2 : 0) else {
            throw .invalid(field: "length", value: UInt64(length))
        }
        guard length <= bytes.count else { throw .truncated(needed: length, available: bytes.count) }
        guard detectMultiplier != 0 else { throw .invalid(field: "detection multiplier", value: 0) }
        guard flags & Flag.multipoint == 0 else { throw .invalid(field: "multipoint", value: 1) }
        let myDiscriminator = try reader.read(UInt32.self)
        guard myDiscriminator != 0 else { throw .invalid(field: "my discriminator", value: 0) }
        self.init(
            diagnostic: BFD.Diagnostic(rawValue: head), state: state, isPoll: flags & Flag.poll != 0,
            isFinal: flags & Flag.final != 0,
            isControlPlaneIndependent: flags & Flag.controlPlaneIndependent != 0,
            isDemand: flags & Flag.demand != 0, detectMultiplier: detectMultiplier,
            myDiscriminator: myDiscriminator, yourDiscriminator: try reader.read(),
            desiredMinTxMicroseconds: try reader.read(), requiredMinRxMicroseconds: try reader.read(),
            requiredMinEchoRxMicroseconds: try reader.read())
        guard isAuthenticated else { return }
        let type = try reader.read(UInt8.self)
        let sectionLength = Int(try reader.read(UInt8.self))
        guard sectionLength >= 2, sectionLength <= length - Self.plainBytes else {
            throw .invalid(field: "length of the authentication", value: UInt64(sectionLength))
        }
        authentication = Section(type: type, data: Array(try reader.read(sectionLength - 2)))
    }

    /// The packet's bytes.
    public var bytes: [UInt8] {
        var flags = state.rawValue << 6
        if isPoll { flags |= Flag.poll }
        if isFinal { flags |= Flag.final }
        if isControlPlaneIndependent { flags |= Flag.controlPlaneIndependent }
        if authentication != nil { flags |= Flag.authentication }
        if isDemand { flags |= Flag.demand }
        var writer = ByteWriter(capacity: 52)
        writer.write(Self.version << 5 | diagnostic.rawValue)
        writer.write(flags)
        writer.write(detectMultiplier)
        // The length field has one byte, so a longer section is cut. Those of lbd have 28 bytes.
        let section = authentication.map { $0.data.prefix(Int(UInt8.max) - Self.plainBytes - 2) }
        writer.write(UInt8(Self.plainBytes + (section.map { $0.count + 2 } ?? 0)))
        writer.write(myDiscriminator)
        writer.write(yourDiscriminator)
        writer.write(desiredMinTxMicroseconds)
        writer.write(requiredMinRxMicroseconds)
        writer.write(requiredMinEchoRxMicroseconds)
        if let authentication, let section {
            writer.write(authentication.type)
            writer.write(UInt8(section.count + 2))
            writer.write(section)
        }
        return writer.bytes
    }
}

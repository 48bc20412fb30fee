internal import Wire

/// Encodes and decodes the messages of one connection, according to what both sides support. Stateless.
public struct Codec: Hashable, Sendable {
    /// The version of BGP.
    static let version: UInt8 = 4

    /// Whether AS numbers in attributes have four octets (RFC 6793): both sides have announced it.
    public var hasFourOctetASNs: Bool
    /// Whether the peer accepts messages of more than `Message.maximumBytes` (RFC 8654).
    public var sendsExtendedMessages: Bool

    /// A codec with these settings. The defaults are for a connection before the OPENs.
    public init(hasFourOctetASNs: Bool = true, sendsExtendedMessages: Bool = false) {
        self.hasFourOctetASNs = hasFourOctetASNs
        self.sendsExtendedMessages = sendsExtendedMessages
    }

    /// The longest UPDATE that may be sent, in bytes.
    public var maximumUpdateBytes: Int {
        sendsExtendedMessages ? Message.maximumExtendedBytes : Message.maximumBytes
    }

    /// The bytes of `message`, header included. The caller must keep an UPDATE within `maximumUpdateBytes`. The data of
    /// a NOTIFICATION are cut to fit.
    public func encode(_ message: Message) -> [UInt8] {
        switch message {
        case .open(let open): Self.framed(.open, open.bytes)
        case .update(let update): Self.framed(.update, update.bytes(self))
        case .notification(let notification):
            Self.framed(
                .notification,
                [notification.code, notification.subcode]
                    + notification.data.prefix(Message.maximumBytes - MessageType.notification.lengths.lowerBound))
        case .keepalive: Self.framed(.keepalive, [])
        case .routeRefresh(let family, let subtype):
            Self.framed(
                .routeRefresh, [UInt8(family.afi >> 8), UInt8(family.afi & 0xFF), subtype, family.safi])
        }
    }

    private static func framed(_ type: MessageType, _ body: [UInt8]) -> [UInt8] {
        var writer = ByteWriter(capacity: Message.headerBytes + body.count)
        writer.write(repeatElement(0xFF, count: 16))
        writer.write(UInt16(clamping: Message.headerBytes + body.count))
        writer.write(type.rawValue)
        writer.write(body)
        return writer.bytes
    }

    /// The number of messages in `bytes`, a row of whole ones.
    static func messageCount(in bytes: [UInt8]) -> Int {
        var (count, start) = (0, 0)
        while start + Message.headerBytes <= bytes.count {
            start += max(Message.headerBytes, Int(bytes[start + 16]) << 8 | Int(bytes[start + 17]))
            count += 1
        }
        return count
    }

    /// Decodes the message that takes up all of `bytes`.
    ///
    /// - Throws: `BGPError`, which ends the session. A fault of a single attribute does not (RFC 7606).
    public func decode(_ bytes: ArraySlice<UInt8>) throws(BGPError) -> Message {
        guard let header = try Header(bytes), header.length == bytes.count else {
            throw .badMessageLength(UInt16(clamping: bytes.count))
        }
        return try decode(header.type, bytes.dropFirst(Message.headerBytes))
    }

    /// Decodes the body of a message. The header has shown that the type allows its length.
    func decode(_ type: MessageType, _ body: ArraySlice<UInt8>) throws(BGPError) -> Message {
        switch type {
        case .open: return .open(try Open(body))
        case .update: return .update(try Update(body, self))
        case .keepalive: return .keepalive
        case .notification:
            let fields = Array(body)
            return .notification(Notification(code: fields[0], subcode: fields[1], data: Array(fields.dropFirst(2))))
        case .routeRefresh:
            let fields = Array(body)
            let family = RouteFamily(afi: UInt16(fields[0]) << 8 | UInt16(fields[1]), safi: fields[3])
            return .routeRefresh(family, subtype: fields[2])
        }
    }

    /// The header of a message.
    struct Header {
        let length: Int
        let type: MessageType

        /// The header at the front of `bytes`; nil if it is incomplete.
        init?(_ bytes: ArraySlice<UInt8>) throws(BGPError) {
            var reader = ByteReader(bytes)
            guard let marker = try? reader.read(16), let length = try? reader.read(UInt16.self),
                let number = try? reader.read(UInt8.self)
            else { return nil }
            guard marker.allSatisfy({ $0 == 0xFF }) else { throw .notSynchronized }
            guard length >= Message.headerBytes else { throw .badMessageLength(length) }
            guard let type = MessageType(rawValue: number) else { throw .badMessageType(number) }
            guard type.lengths.contains(Int(length)) else { throw .badMessageLength(length) }
            self.length = Int(length)
            self.type = type
        }
    }
}

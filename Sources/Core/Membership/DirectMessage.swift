import Wire

/// The messages that daemons send each other directly, besides heartbeats. They travel as user messages of memberlist's
/// protocol, which encrypts and authenticates them.
///
/// ```
/// kind 1 | version 1 | sender: length 1, name | body
/// ```
///
/// Replayed messages do no harm: an owner record is only replaced by a later one, and metadata carry a sequence number.
package struct DirectMessage: Hashable, Sendable {
    /// The content of a message.
    package enum Body: Hashable, Sendable {
        /// Owner records, as `OwnerRecords.encode` writes them.
        case ownerRecords([UInt8])
        /// The last part of the owner records that the request with this number asked for.
        case syncReply([UInt8], to: UInt32)
        /// A request for all owner records of the recipient. The reply repeats the number.
        case syncRequest(id: UInt32)
        /// The sender's `GossipMetadata`, which arrive sooner than by the gossip.
        case metadata([UInt8])
        /// The result of the sender's ARP or NDP probe for an address of the recipient: an encoded `ReplyCheckReport`.
        case replyCheckReport([UInt8])
        /// Another node got no reply from the sender for this address. The recipient is to probe it too, and report the
        /// result.
        case replyCheckRequest(IPAddress)
        /// The sender owns this address, and that node may take it back.
        case offer(IPAddress, to: String)
    }

    /// Each is one of `Transport.directKinds` that no other message has.
    private enum Kind: UInt8 {
        case ownerRecords = 4
        case syncReply = 5
        case syncRequest = 6
        case metadata = 7
        case replyCheckReport = 8
        case replyCheckRequest = 9
        case offer = 13
    }

    private static let version: UInt8 = 1
    /// The most bytes of owner records in one message, so that it fits into a datagram with its headers.
    package static let maximumRecordBytes = 1_024

    package internal(set) var sender: String
    package internal(set) var body: Body

    package init(sender: String, _ body: Body) {
        self.sender = sender
        self.body = body
    }

    /// Whether `bytes` begin as a `Body.replyCheckReport` does.
    package static func isReplyCheckReport(_ bytes: [UInt8]) -> Bool { bytes.first == Kind.replyCheckReport.rawValue }

    /// Reads a whole message.
    ///
    /// - Throws: `WireError` where it is cut short or too long, or of a version or kind that is not known.
    package init(_ bytes: [UInt8]) throws(WireError) {
        var reader = ByteReader(bytes)
        let number = try reader.read(UInt8.self)
        guard let kind = Kind(rawValue: number) else { throw .invalid(field: "kind", value: UInt64(number)) }
        let version = try reader.read(UInt8.self)
        guard version == Self.version else { throw .invalid(field: "version", value: UInt64(version)) }
        sender = try reader.readNodeName()
        let wrongLength = WireError.invalid(field: "length", value: UInt64(reader.remaining))
        switch kind {
        case .ownerRecords: body = .ownerRecords(Array(try reader.read(reader.remaining)))
        case .syncReply:
            let requestID = try reader.read(UInt32.self)
            body = .syncReply(Array(try reader.read(reader.remaining)), to: requestID)
        case .metadata: body = .metadata(Array(try reader.read(reader.remaining)))
        case .replyCheckReport: body = .replyCheckReport(Array(try reader.read(reader.remaining)))
        case .replyCheckRequest: body = .replyCheckRequest(try reader.readIPAddress())
        case .offer: body = .offer(try reader.readIPAddress(), to: try reader.readNodeName())
        case .syncRequest:
            guard reader.remaining == 4 else { throw wrongLength }
            body = .syncRequest(id: try reader.read(UInt32.self))
        }
        guard reader.remaining == 0 else { throw wrongLength }
    }

    /// The message's bytes. A name longer than 253 bytes, which Kubernetes allows no node, is cut.
    package var bytes: [UInt8] {
        var writer = ByteWriter(capacity: 64)
        writer.write(kind.rawValue)
        writer.write(Self.version)
        writer.write(nodeName: sender)
        switch body {
        case .ownerRecords(let bytes), .metadata(let bytes), .replyCheckReport(let bytes): writer.write(bytes)
        case .syncReply(let bytes, to: let requestID):
            writer.write(requestID)
            writer.write(bytes)
        case .syncRequest(let requestID): writer.write(requestID)
        case .replyCheckRequest(let address): writer.write(address)
        case .offer(let address, to: let node):
            writer.write(address)
            writer.write(nodeName: node)
        }
        return writer.bytes
    }

    private var kind: Kind {
        switch body {
        case .ownerRecords: .ownerRecords
        case .syncReply: .syncReply
        case .syncRequest: .syncRequest
        case .metadata: .metadata
        case .replyCheckReport: .replyCheckReport
        case .replyCheckRequest: .replyCheckRequest
        case .offer: .offer
        }
    }
}

internal import Wire

/// Puts together the message that comes on a connection, in pieces of any size. Holds little more than
/// `Limit.streamBytes`. The time that it takes grows with the number of bytes, not with that of the pieces.
public struct StreamDecoder: Sendable {
    private let codec: Codec
    private var bytes: [UInt8] = []
    private var state = State.type

    private enum State {
        /// The first byte comes next.
        case type
        /// The length and the encrypted bytes come next.
        case encrypted(Keyring)
        /// A message that is not encrypted comes next.
        case plain(Extent)
        /// The message was returned, or an error thrown.
        case done
    }

    /// A decoder for all bytes of a connection in one direction, from the first one.
    public init(_ codec: Codec) {
        self.codec = codec
    }

    /// Whether nothing has come yet. If the connection ends now, no message was cut short.
    public var isEmpty: Bool {
        if case .done = state { return false }
        return bytes.isEmpty
    }

    /// Appends the next piece. Returns the message once it is whole. Ignores what follows the message, as memberlist
    /// does.
    ///
    /// - Throws: `SWIMError` if no message can come of these bytes any more. The connection is of no further use then.
    public mutating func append(_ piece: some Collection<UInt8>) throws(SWIMError) -> StreamMessage? {
        if case .done = state { return nil }
        bytes += piece
        do throws(SWIMError) {
            guard let message = try advance() else {
                guard bytes.count <= Self.limitBytes else { throw .tooLarge(limitBytes: Limit.streamBytes) }
                return nil
            }
            finish()
            return message
        } catch {
            finish()
            throw error
        }
    }

    /// The longest message with its encryption, in bytes.
    private static let limitBytes = Limit.streamBytes + 512

    private mutating func finish() {
        state = .done
        bytes = []
    }

    private mutating func advance() throws(SWIMError) -> StreamMessage? {
        while true {
            switch state {
            case .type:
                guard let type = bytes.first else { return nil }
                state = try state(after: type)
            case .encrypted(let keyring):
                guard let end = try encryptedEnd(), end <= bytes.count else { return nil }
                return try codec.decrypt(stream: bytes[..<end], with: keyring)
            case .plain(var extent):
                guard try extent.reachesEnd(of: bytes) else {
                    state = .plain(extent)
                    return nil
                }
                return try Codec.decode(stream: bytes[...])
            case .done:
                return nil
            }
        }
    }

    private func state(after type: UInt8) throws(SWIMError) -> State {
        let isEncrypted = type == MessageType.encrypted.rawValue
        guard let keyring = codec.keyring else {
            guard !isEncrypted else { throw .isEncrypted }
            return .plain(try Extent(type: type))
        }
        guard isEncrypted else { throw .notEncrypted }
        return .encrypted(keyring)
    }

    /// Where the encrypted bytes end; nil until their length has come.
    private func encryptedEnd() throws(SWIMError) -> Int? {
        var reader = ByteReader(bytes.dropFirst())
        guard let length = try? reader.read(UInt32.self) else { return nil }
        guard length <= Limit.streamBytes + Keyring.overheadBytes else {
            throw .tooLarge(limitBytes: Limit.streamBytes)
        }
        return 5 + Int(length)
    }
}

/// Finds the end of a message that is not encrypted and does not tell its length. Looks at each value once.
private struct Extent {
    private let type: MessageType
    /// How far the bytes have been looked at.
    private var position = 1
    private var isHeaderRead = false
    /// How many MessagePack values are still to come.
    private var pendingValues = 1
    /// How many bytes follow the values.
    private var trailingBytes = 0

    init(type byte: UInt8) throws(SWIMError) {
        switch MessageType(rawValue: byte) {
        case .some(let type) where [.pushPull, .ping, .ack, .user, .compressed, .error].contains(type):
            self.type = type
        default:
            throw .unknownMessage(type: byte)
        }
    }

    /// Looks at the bytes that are new. Returns whether the message is whole.
    mutating func reachesEnd(of bytes: [UInt8]) throws(SWIMError) -> Bool {
        var reader = MessagePackReader(bytes[position...])
        while pendingValues > 0 || !isHeaderRead {
            if pendingValues == 0 {
                try readHeader(MessagePackReader(bytes[1..<position]))
                continue
            }
            do throws(SWIMError) {
                pendingValues += try reader.skipHead() - 1
            } catch {
                guard case .truncated = error else { throw error }
                return false
            }
            position = bytes.endIndex - reader.remaining
        }
        return bytes.count - position >= trailingBytes
    }

    private mutating func readHeader(_ header: MessagePackReader) throws(SWIMError) {
        isHeaderRead = true
        var reader = header
        switch type {
        case .pushPull:
            let header = try PushPull.Header(from: &reader)
            pendingValues = Int(header.nodeCount)
            trailingBytes = Int(header.userStateLength)
        case .user:
            trailingBytes = try StreamMessage.readUserLength(from: &reader)
        default:
            return
        }
        guard pendingValues + trailingBytes <= Limit.streamBytes else {
            throw .tooLarge(limitBytes: Limit.streamBytes)
        }
    }
}

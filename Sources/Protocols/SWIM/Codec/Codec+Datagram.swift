internal import Wire

extension Codec {
    /// How many bytes a checksum and its type take.
    static let checksumBytes = 5

    /// Encodes `messages` as one datagram, which they must fit. `nonce` is 12 new bytes from a CSPRNG for each call; it
    /// is ignored without a key. Set `hasChecksum` only for members whose `Versions.protocolMaximum` is 5 or more.
    /// Encryption has a checksum of its own.
    public func encode(
        _ messages: [Message], nonce: [UInt8], hasChecksum: Bool = false
    ) throws(SWIMError) -> [UInt8] {
        var bytes = try Self.join(messages)
        if hasChecksum {
            var writer = ByteWriter(capacity: bytes.count + Self.checksumBytes)
            writer.write(MessageType.checksum.rawValue)
            writer.write(CRC32.checksum(bytes[...]))
            writer.write(bytes)
            bytes = writer.bytes
        }
        guard let keyring else { return bytes }
        return try keyring.seal(bytes, nonce: nonce, additionalData: [])
    }

    /// Encodes one `Message.user` into `datagram`, whose contents it replaces. This allocates nothing.
    func encode(user bytes: [UInt8], nonce: ArraySlice<UInt8>, into datagram: inout [UInt8]) throws(SWIMError) {
        func appendMessage(to plaintext: inout [UInt8]) {
            plaintext.append(MessageType.user.rawValue)
            bytes.withUnsafeBytes { plaintext += $0 }
        }
        datagram.removeAll(keepingCapacity: true)
        guard let keyring else { return appendMessage(to: &datagram) }
        try keyring.seal(nonce: nonce, additionalData: [], appendingTo: &datagram, appendPlaintext: appendMessage)
    }

    /// Reads the messages in `datagram`. If some of several messages cannot be read, the others are returned.
    ///
    /// - Throws: `SWIMError` if nothing can be read, for example because another group sent the datagram or it is
    ///   damaged.
    public func decode(_ datagram: ArraySlice<UInt8>) throws(SWIMError) -> Datagram {
        var plaintext: [UInt8] = []
        try decrypt(datagram, into: &plaintext)
        return try Self.decode(plaintext: plaintext[...])
    }

    /// Replaces the contents of `plaintext` with those of `datagram`, decrypted if there are keys.
    func decrypt(_ datagram: ArraySlice<UInt8>, into plaintext: inout [UInt8]) throws(SWIMError) {
        if let keyring { return try keyring.open(datagram, additionalData: [], into: &plaintext) }
        guard !Self.looksEncrypted(datagram) else { throw .isEncrypted }
        plaintext.removeAll(keepingCapacity: true)
        plaintext += datagram
    }

    /// Reads a datagram that was not encrypted, or has been decrypted.
    static func decode(plaintext: ArraySlice<UInt8>) throws(SWIMError) -> Datagram {
        var rest = plaintext
        if rest.first == MessageType.checksum.rawValue {
            var reader = ByteReader(rest.dropFirst())
            guard let checksum = try? reader.read(UInt32.self) else {
                throw .truncated(needed: checksumBytes, available: rest.count)
            }
            rest = rest.dropFirst(checksumBytes)
            guard checksum == CRC32.checksum(rest) else { throw .wrongChecksum }
        }
        if rest.first == MessageType.compressed.rawValue {
            rest = try Compression.decompress(rest.dropFirst(), limitBytes: Limit.inflatedDatagramBytes)[...]
        }
        var datagram = Datagram()
        if rest.first == MessageType.compound.rawValue {
            try datagram.decodeCompound(rest.dropFirst())
        } else {
            datagram.messages = [try Message(rest)]
        }
        return datagram
    }

    /// Joins several messages into one (makeCompoundMessage in memberlist's util.go). A single message stays as it is.
    private static func join(_ messages: [Message]) throws(SWIMError) -> [UInt8] {
        let parts = messages.map(\.bytes)
        if parts.count == 1 {
            return parts[0]
        }
        guard let count = UInt8(exactly: parts.count) else {
            throw .tooManyMessages(limit: Limit.messagesPerDatagram)
        }
        var writer = ByteWriter(capacity: Limit.datagramBytes)
        writer.write(MessageType.compound.rawValue)
        writer.write(count)
        for part in parts {
            guard let length = UInt16(exactly: part.count) else { throw .tooLarge(limitBytes: Limit.messageBytes) }
            writer.write(length)
        }
        for part in parts { writer.write(part) }
        return writer.bytes
    }

    /// An encrypted datagram begins with its version, 0 or 1. These are also the types of a ping and an indirect ping,
    /// but after a type comes a structure, and after the version come random bytes.
    private static func looksEncrypted(_ bytes: ArraySlice<UInt8>) -> Bool {
        guard let version = bytes.first, version <= 1, bytes.count >= Keyring.overheadBytes else { return false }
        return bytes.dropFirst().first.map { $0 & 0xF0 != 0x80 } ?? false
    }
}

extension Datagram {
    /// Reads several messages: their number, their lengths, then the messages. None of them may hold others.
    fileprivate mutating func decodeCompound(_ body: ArraySlice<UInt8>) throws(SWIMError) {
        guard let count = body.first.map(Int.init) else { throw .truncated(needed: 1, available: 0) }
        var lengths = body.dropFirst().prefix(2 * count)
        guard lengths.count == 2 * count else { throw .truncated(needed: 2 * count, available: lengths.count) }
        var rest = body.dropFirst(1 + 2 * count)
        while let high = lengths.popFirst(), let low = lengths.popFirst() {
            let length = Int(high) << 8 | Int(low)
            guard length <= rest.count else {
                errors.append(.truncated(needed: length, available: rest.count))
                return
            }
            do throws(SWIMError) {
                messages.append(try Message(rest.prefix(length)))
            } catch {
                errors.append(error)
            }
            rest = rest.dropFirst(length)
        }
    }
}

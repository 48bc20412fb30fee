internal import Wire

extension Codec {
    /// Encodes `message` for a connection. `nonce` is 12 new bytes from a CSPRNG for each call; it is ignored without a
    /// key.
    public func encode(_ message: StreamMessage, nonce: [UInt8]) throws(SWIMError) -> [UInt8] {
        let bytes = message.bytes
        guard bytes.count <= Limit.streamBytes else { throw .tooLarge(limitBytes: Limit.streamBytes) }
        guard let keyring else { return bytes }
        let header = Self.encryptionHeader(length: Keyring.overheadBytes + bytes.count)
        return header + (try keyring.seal(bytes, nonce: nonce, additionalData: header))
    }

    /// Decrypts and reads the message in `bytes`, which begin with the encryption header.
    func decrypt(stream bytes: ArraySlice<UInt8>, with keyring: Keyring) throws(SWIMError) -> StreamMessage {
        let additionalData = Array(bytes.prefix(5))
        return try Self.decode(stream: try keyring.open(bytes.dropFirst(5), additionalData: additionalData)[...])
    }

    /// Reads a message that was not encrypted, or has been decrypted. `bytes` hold all of it.
    static func decode(stream bytes: ArraySlice<UInt8>) throws(SWIMError) -> StreamMessage {
        guard bytes.first == MessageType.compressed.rawValue else { return try StreamMessage(bytes) }
        return try StreamMessage(
            try Compression.decompress(bytes.dropFirst(), limitBytes: Limit.streamBytes)[...])
    }

    private static func encryptionHeader(length: Int) -> [UInt8] {
        var writer = ByteWriter(capacity: 5)
        writer.write(MessageType.encrypted.rawValue)
        writer.write(UInt32(clamping: length))
        return writer.bytes
    }
}

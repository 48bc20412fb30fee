/// The names of nodes in our own protocols: the length in one byte, then the bytes in UTF-8.
public enum NodeName {
    /// The longest name, in bytes (RFC 1123 section 2.1).
    public static let maximumLength = 253
}

extension ByteReader {
    /// Reads a node's name. It may be empty only with `orNone`.
    ///
    /// - Throws: `WireError` if it is cut short, too long, empty, or not in UTF-8.
    public mutating func readNodeName(orNone mayBeEmpty: Bool = false) throws(WireError) -> String {
        let length = try read(UInt8.self)
        guard length <= NodeName.maximumLength, length > 0 || mayBeEmpty else {
            throw .invalid(field: "length of a name", value: UInt64(length))
        }
        let bytes = try read(Int(length))
        // `String(validating:as:)` is not specialized, and slow.
        let name = String(decoding: bytes, as: UTF8.self)
        guard bytes.allSatisfy({ $0 < 0x80 }) || name.utf8.elementsEqual(bytes) else {
            throw .malformed(text: name, expected: "a name in UTF-8")
        }
        return name
    }
}

extension ByteWriter {
    /// Writes a node's name. It is cut after 253 bytes; Kubernetes allows no longer ones.
    public mutating func write(nodeName name: String) {
        var name = name
        name.withUTF8 { all in
            let bytes = UnsafeRawBufferPointer(start: all.baseAddress, count: min(all.count, NodeName.maximumLength))
            write(UInt8(bytes.count))
            write(bytes)
        }
    }
}

import Wire

/// The classes IN and ANY, and the top bit of their field: QU in a question, cache-flush in a record.
private let (internetClass, anyClass, classFlag): (UInt16, UInt16, UInt16) = (1, 255, 0x8000)

extension ByteReader {
    /// Reads the name, type and class with which questions and records begin; nil for another class than IN.
    mutating func readHead(in message: ArraySlice<UInt8>) throws(WireError)
        -> (name: String, type: RecordType, isFlagged: Bool)?
    {
        let name = try readName(in: message)
        let (type, field): (UInt16, UInt16) = try (read(), read())
        guard [internetClass, anyClass].contains(field & ~classFlag) else { return nil }
        return (name, RecordType(number: type), field & classFlag != 0)
    }

    /// Reads a name that may point into `message` (RFC 1035 section 4.1.4). It comes in lower case, with `?` for each
    /// byte that no host name has, so that a dot within a label cannot imitate another name.
    mutating func readName(in message: ArraySlice<UInt8>) throws(WireError) -> String {
        var text: [UInt8] = []
        var pointer = try readLabels(into: &text)
        for _ in 0..<64 {
            guard let offset = pointer else { return String(decoding: text.dropLast(), as: UTF8.self) }
            var rest = ByteReader(message.dropFirst(offset))
            pointer = try rest.readLabels(into: &text)
        }
        throw .invalid(field: "name pointer", value: UInt64(pointer ?? 0))
    }

    /// Returns the offset at which the name continues; nil at its end.
    private mutating func readLabels(into text: inout [UInt8]) throws(WireError) -> Int? {
        while case let length = Int(try read(UInt8.self)), length > 0 {
            if length >= 0xC0 { return (length & 0x3F) << 8 | Int(try read(UInt8.self)) }
            guard length < 64, text.count + length < 255 else { throw .invalid(field: "label", value: UInt64(length)) }
            for byte in try read(length) {
                switch Unicode.Scalar(byte) {
                case "a"..."z", "0"..."9", "-": text.append(byte)
                case "A"..."Z": text.append(byte | 0x20)
                default: text.append(UInt8(ascii: "?"))
                }
            }
            text.append(UInt8(ascii: "."))
        }
        return nil
    }
}

extension ByteWriter {
    /// Writes the beginning of a question or a record.
    mutating func write(name: String, type: RecordType, isFlagged: Bool) {
        write(name: name)
        write(type.number)
        write(isFlagged ? internetClass | classFlag : internetClass)
    }

    mutating func write(name: String) {
        for label in name.utf8.split(separator: UInt8(ascii: ".")) {
            write(UInt8(clamping: label.count))
            write(label)
        }
        write(0 as UInt8)
    }
}

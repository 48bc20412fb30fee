public import Wire

/// Asks a router's DNS server which IPv4 addresses a device of some name has (RFC 1035 section 4.1).
public struct NameQuery: Hashable, Sendable {
    /// The type A and the class IN.
    private static let typeAndClass: UInt32 = 0x0001_0001

    private let id: UInt16
    private let question: [UInt8]

    /// The query `id` for `hostName`, a single label: routers add their domain themselves.
    public init(id: UInt16, hostName: String) {
        self.id = id
        let label = hostName.utf8.prefix(63)
        var writer = ByteWriter()
        writer.write([UInt8(label.count)] + label + [0])
        writer.write(Self.typeAndClass)
        question = writer.bytes
    }

    /// The datagram.
    public var bytes: [UInt8] {
        var writer = ByteWriter()
        // Recursion desired; one question, no records.
        for field in [id, 0x0100, 1, 0, 0, 0] { writer.write(field) }
        return writer.bytes + question
    }

    /// The addresses in `answer`; none if the server knows no such name.
    ///
    /// - Throws: `WireError` if it is cut short, or answers another query.
    public func addresses(in answer: ArraySlice<UInt8>) throws(WireError) -> [IPv4Address] {
        var reader = ByteReader(answer)
        let found: UInt16 = try reader.read()
        _ = try reader.read(4)
        let count: UInt16 = try reader.read()
        _ = try reader.read(4)
        guard found == id, try reader.read(question.count) == question[...] else {
            throw .invalid(field: "ID", value: UInt64(found))
        }
        var addresses: [IPv4Address] = []
        for _ in 0..<count {
            try Self.skipName(&reader)
            let kind: UInt32 = try reader.read()
            // The TTL.
            _ = try reader.read(4)
            let length: UInt16 = try reader.read()
            var data = ByteReader(try reader.read(Int(length)))
            if kind == Self.typeAndClass { addresses.append(try data.readIPv4Address()) }
        }
        return addresses
    }

    /// A name ends with an empty label, or with a pointer of two bytes (section 4.1.4).
    private static func skipName(_ reader: inout ByteReader) throws(WireError) {
        var length: UInt8
        repeat {
            length = try reader.read()
            _ = try reader.read(length < 0xC0 ? Int(length) : 1)
        } while (1..<0xC0).contains(length)
    }
}

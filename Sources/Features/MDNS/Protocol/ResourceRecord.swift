import Wire

/// An A, AAAA or NSEC record.
struct ResourceRecord: Hashable, Sendable {
    enum Content: Hashable, Sendable {
        case address(IPAddress)
        /// NSEC: the name has only addresses of these families (RFC 6762 section 6.1).
        case only(Set<AddressFamily>)
    }

    /// RFC 6762 section 10.
    static let hostTTLSeconds: UInt32 = 120

    var name: String
    var content: Content
    /// 0 is a goodbye: the record is withdrawn.
    var ttlSeconds = hostTTLSeconds
    /// Whether it replaces the cached records of its name and type.
    var flushesCache = true

    var address: IPAddress? { if case .address(let address) = content { address } else { nil } }
    var type: RecordType { address.map { .of($0.family) } ?? .nsec }

    /// All records of a name with these `addresses`.
    static func set(_ name: String, _ addresses: [IPAddress]) -> [ResourceRecord] {
        (addresses.map(Content.address) + [.only(Set(addresses.map(\.family)))]).map { .init(name: name, content: $0) }
    }

    /// The same with another TTL and without the cache-flush bit, as goodbyes and legacy answers need it.
    func lasting(seconds: UInt32) -> ResourceRecord {
        ResourceRecord(name: name, content: content, ttlSeconds: seconds, flushesCache: false)
    }

    func write(to writer: inout ByteWriter) {
        var data = ByteWriter()
        switch content {
        case .address(.v4(let address)): data.write(address)
        case .address(.v6(let address)): data.write(address)
        case .only(let families):
            let types = families.map { Int(RecordType.of($0).number) }
            var bitmap = [UInt8](repeating: 0, count: (types.max() ?? 0) / 8 + 1)
            for type in types { bitmap[type / 8] |= 0x80 >> (type % 8) }
            data.write(name: name)
            data.write([0, UInt8(bitmap.count)] + bitmap)
        }
        writer.write(name: name, type: type, isFlagged: flushesCache)
        writer.write(ttlSeconds)
        writer.write(UInt16(clamping: data.bytes.count))
        writer.write(data.bytes)
    }
}

extension ResourceRecord {
    /// Reads the next record of `message`; nil if it has another type, or data that cannot be read.
    init?(from reader: inout ByteReader, in message: ArraySlice<UInt8>) throws(WireError) {
        let head = try reader.readHead(in: message)
        let (ttlSeconds, length): (UInt32, UInt16) = try (reader.read(), reader.read())
        let data = try reader.read(Int(length))
        guard let head, let content = try? Self.content(head.type, data, in: message) else { return nil }
        self.init(name: head.name, content: content, ttlSeconds: ttlSeconds, flushesCache: head.isFlagged)
    }

    private static func content(_ type: RecordType, _ data: ArraySlice<UInt8>, in message: ArraySlice<UInt8>)
        throws(WireError) -> Content?
    {
        var reader = ByteReader(data)
        switch (type, data.count) {
        case (.a, 4): return .address(.v4(try reader.readIPv4Address()))
        case (.aaaa, 16): return .address(.v6(try reader.readIPv6Address()))
        case (.nsec, _):
            _ = try reader.readName(in: message)
            let (window, length): (UInt8, UInt8) = try (reader.read(), reader.read())
            let bitmap = try reader.read(Int(length))
            let families = [AddressFamily.ipv4, .ipv6].filter { family in
                let type = Int(RecordType.of(family).number)
                return (bitmap.dropFirst(type / 8).first ?? 0) & (0x80 >> (type % 8)) != 0
            }
            return window == 0 ? .only(Set(families)) : nil
        default: return nil
        }
    }
}

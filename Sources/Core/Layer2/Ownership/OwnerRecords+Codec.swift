import Wire

/// The encoding of owner records, in direct messages and in the state that memberlist's members exchange.
///
/// ```
/// for each owner: name: length 1 (0 for no owner), bytes | count 2 |
///     for each address: family 1 (4, 6), address 4 or 16, epoch 8
/// ```
///
/// All numbers in network byte order.
extension OwnerRecords {
    /// The owner records of some addresses.
    typealias Entries = [(address: IPAddress, record: OwnerRecord)]

    /// Reads all that is left.
    ///
    /// - Throws: `WireError` where it is cut short, or a field has no meaning.
    static func decode(from reader: inout ByteReader) throws(WireError) -> Entries {
        var entries: Entries = []
        while reader.remaining > 0 {
            let owner = try reader.readNodeName(orNone: true)
            for _ in 0..<(try reader.read(UInt16.self)) {
                let address = try reader.readIPAddress()
                let epoch = try reader.read(UInt64.self)
                guard epoch > 0, epoch <= OwnerRecord.maximumEpoch else { throw .invalid(field: "epoch", value: epoch) }
                entries.append((address, OwnerRecord(epoch: epoch, owner: owner)))
            }
        }
        return entries
    }

    /// The bytes of `entries`, by owner and address, in parts of at most `maximumBytes`, provided that a name and one
    /// address fit into that.
    static func encode(_ entries: Entries, maximumBytes: Int) -> [[UInt8]] {
        var parts: [[UInt8]] = []
        for (owner, group) in Dictionary(grouping: entries, by: \.record.owner).sorted(by: { $0.key < $1.key }) {
            var rest = group[...]
            rest.sort { $0.address < $1.address }
            while !rest.isEmpty {
                var writer = ByteWriter(capacity: 64)
                writer.write(nodeName: owner)
                let room = maximumBytes - writer.bytes.count - 2
                let counted = rest.prefix(min(max(room / 25, 1), Int(UInt16.max)))
                writer.write(UInt16(counted.count))
                for entry in counted {
                    writer.write(entry.address)
                    writer.write(entry.record.epoch)
                }
                rest = rest.dropFirst(counted.count)
                // Small groups share a part.
                if let last = parts.last, last.count + writer.bytes.count <= maximumBytes {
                    parts[parts.count - 1] += writer.bytes
                } else {
                    parts.append(writer.bytes)
                }
            }
        }
        return parts
    }

    /// All owner records.
    var all: Entries { entries.map { ($0.key, $0.value) } }
}

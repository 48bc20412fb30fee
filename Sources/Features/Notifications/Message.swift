import Wire

/// What daemons tell each other so that only one of them sends a notification. It travels like their other direct
/// messages, encrypted and authenticated. Times are ages, since the nodes' clocks may differ.
///
/// ```
/// kind 14 | version 1 | body 1 | sender: length 1, name | entries to the end
/// entry: hash of the incident's id 8 | 1 if the last notification said "down" 1 | age of the notification 4
///        | age of the incident 4
/// ```
public struct Message: Hashable, Sendable {
    enum Body: UInt8, Sendable {
        /// I send in a second, unless you have done so, or come first.
        case claim = 1
        /// I am sending.
        case sending
        /// These notifications have been sent.
        case sent
    }

    /// The last notification about one cause.
    struct Entry: Hashable, Sendable {
        var key: UInt64
        var isOpen: Bool
        var toldAgeSeconds: UInt32
        var startAgeSeconds: UInt32
    }

    static let kind: UInt8 = 14
    /// The most entries that fit into one packet.
    static let entryLimit: Int = 50
    private static let version: UInt8 = 1

    var body: Body
    var sender: String
    var entries: [Entry] = []

    init(_ body: Body, from sender: String, entries: [Entry] = []) {
        (self.body, self.sender, self.entries) = (body, sender, entries)
    }

    /// Reads a whole message.
    public init(_ bytes: [UInt8]) throws(WireError) {
        var reader = ByteReader(bytes)
        let head: [UInt8] = [try reader.read(), try reader.read()]
        guard head == [Self.kind, Self.version], let body = Body(rawValue: try reader.read()) else {
            throw .malformed(text: "\(bytes.prefix(3))", expected: "a message about notifications")
        }
        self.init(body, from: try reader.readNodeName())
        while reader.remaining > 0 {
            entries.append(
                Entry(
                    key: try reader.read(), isOpen: try reader.read(UInt8.self) & 1 == 1,
                    toldAgeSeconds: try reader.read(), startAgeSeconds: try reader.read()))
        }
    }

    /// The message as it is sent.
    public var bytes: [UInt8] {
        var writer = ByteWriter(capacity: 64)
        writer.write([Self.kind, Self.version, body.rawValue])
        writer.write(nodeName: sender)
        for entry in entries {
            writer.write(entry.key)
            writer.write(entry.isOpen ? 1 : 0 as UInt8)
            writer.write(entry.toldAgeSeconds)
            writer.write(entry.startAgeSeconds)
        }
        return writer.bytes
    }
}

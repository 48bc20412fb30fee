public import Wire

/// A heartbeat, a probe or a probe's reply. Packets travel in the user messages of memberlist's protocol, which keep
/// them secret and intact.
///
/// ```
/// kind 1 | version 1 | instance 8 | counter 8 | sender: length 1, name | body
/// ```
///
/// All numbers are in network byte order. `instance` is drawn at random at each start of a daemon, and `counter` grows
/// with each packet that it sends. So a packet that was recorded and is sent again is known to be old.
public struct Packet: Hashable, Sendable {
    /// The kind of packet, with its payload.
    public enum Body: Hashable, Sendable {
        /// A heartbeat.
        case beat(HeartbeatPayload)
        /// A probe: has the receiver heard from `node`? The node itself is probed too, and replies with a heartbeat.
        case inquiry(number: UInt32, node: String)
        /// The reply: how many milliseconds ago the sender last heard from `node`. The largest number stands for never.
        case finding(number: UInt32, node: String, silenceMilliseconds: UInt32)
    }

    /// The version of this format. Packets of other versions are not read.
    static let version: UInt8 = 1

    /// The sender's name.
    public var sender: String
    /// The random number of the sender's daemon, which tells it apart from those before and after it.
    public var instance: UInt64
    /// How many packets that daemon has sent.
    public var counter: UInt64
    /// The payload.
    public var body: Body
}

extension Packet {
    enum Kind: UInt8 {
        case heartbeat = 1
        case probe = 2
        case probeReply = 3
    }

    /// Reads all of a packet.
    ///
    /// - Throws: `WireError` if it is cut short or too long, or of a version or kind that is not known.
    public init(_ bytes: [UInt8]) throws(WireError) {
        var reader = ByteReader(bytes[...])
        let number = try reader.read(UInt8.self)
        guard let kind = Kind(rawValue: number) else { throw .invalid(field: "kind", value: UInt64(number)) }
        let version = try reader.read(UInt8.self)
        guard version == Self.version else { throw .invalid(field: "version", value: UInt64(version)) }
        instance = try reader.read()
        counter = try reader.read()
        sender = try reader.readNodeName()
        switch kind {
        case .heartbeat: body = .beat(try HeartbeatPayload(from: &reader))
        case .probe: body = .inquiry(number: try reader.read(), node: try reader.readNodeName())
        case .probeReply:
            let (number, node) = (try reader.read(UInt32.self), try reader.readNodeName())
            body = .finding(number: number, node: node, silenceMilliseconds: try reader.read())
        }
        guard reader.remaining == 0 else { throw .invalid(field: "length", value: UInt64(reader.remaining)) }
    }

    /// The packet's bytes. A name is cut after 253 bytes; Kubernetes allows no longer ones.
    public var bytes: [UInt8] {
        var writer = ByteWriter(capacity: 96)
        write(to: &writer)
        return writer.bytes
    }

    /// Appends the packet's `bytes`.
    package func write(to writer: inout ByteWriter) {
        writer.write(kind.rawValue)
        writer.write(Self.version)
        writer.write(instance)
        writer.write(counter)
        writer.write(nodeName: sender)
        switch body {
        case .beat(let payload): payload.write(to: &writer)
        case .inquiry(let number, let node):
            writer.write(number)
            writer.write(nodeName: node)
        case .finding(let number, let node, let silenceMilliseconds):
            writer.write(number)
            writer.write(nodeName: node)
            writer.write(silenceMilliseconds)
        }
    }

    private var kind: Kind {
        switch body {
        case .beat: .heartbeat
        case .inquiry: .probe
        case .finding: .probeReply
        }
    }
}

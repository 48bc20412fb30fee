import Wire

/// What daemons tell each other to find out whose fault a broken path is. It travels like their other direct messages,
/// encrypted and authenticated.
///
/// ```
/// kind 15 | version 1 | sender: length 1, name | the path's node: length 1, name | family 1: 4 or 6 | body 1
/// ```
public struct Message: Hashable, Sendable {
    enum Body: UInt8, Sendable {
        /// Do you reach the pod network of that node? The others are the replies.
        case question = 1
        case reached
        /// The sender has a route, but gets no reply.
        case silent
        /// It has neither.
        case unrouted
    }

    static let kind: UInt8 = 15
    private static let version: UInt8 = 1

    var sender: String
    var path: Targets.Path
    var body: Body

    init(sender: String, path: Targets.Path, _ body: Body) {
        (self.sender, self.path, self.body) = (sender, path, body)
    }

    /// Reads a whole message.
    public init(_ bytes: [UInt8]) throws(WireError) {
        var reader = ByteReader(bytes)
        let head: [UInt8] = [try reader.read(), try reader.read()]
        let (sender, node) = (try reader.readNodeName(), try reader.readNodeName())
        let (family, code) = (try reader.read(UInt8.self), try reader.read(UInt8.self))
        guard head == [Self.kind, Self.version], family == 4 || family == 6, let body = Body(rawValue: code),
            reader.remaining == 0
        else { throw .malformed(text: "\(bytes)", expected: "a message about a path") }
        self.init(sender: sender, path: Targets.Path(node: node, family: family == 4 ? .ipv4 : .ipv6), body)
    }

    /// The message as it is sent.
    public var bytes: [UInt8] {
        var writer = ByteWriter(capacity: 64)
        writer.write([Self.kind, Self.version])
        writer.write(nodeName: sender)
        writer.write(nodeName: path.node)
        writer.write([path.family == .ipv4 ? 4 : 6, body.rawValue] as [UInt8])
        return writer.bytes
    }
}

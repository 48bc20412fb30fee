import NetLink
import Wire

/// What daemons tell each other in a handover. It travels like their other direct messages, encrypted and
/// authenticated. The node that takes the addresses makes all requests; a reply repeats the request's number.
///
/// ```
/// kind 12 | version 1 | sender: length 1, name | number 4 | type 1 | body
///
/// 1 list      first address | last address        an address: family 1 | 4 or 16 bytes
/// 2 next      page 2
/// 3 page      flags 1: more 1, cut 2 | connections
/// 4 redirect  connections
/// 5 expire    connections
/// 6 done
/// 7 end
/// 8 busy
/// 9 hold
/// 10 check    connections
/// 11 unknown
///
/// a connection: protocol 1 | state 1 | assured 1 | timeout 4 | client, destination, server, peer: address | port 2
/// ```
public struct Message: Hashable, Sendable {
    enum Body: Hashable, Sendable {
        /// Asks for the connections to these addresses. The reply is the first `page`.
        case list(ClosedRange<IPAddress>)
        /// Asks for a further page of that list.
        case next(page: UInt16)
        /// `isCut` says that open connections are missing from the list.
        case page([TrackedConnection], hasMore: Bool, isCut: Bool)
        /// To the pods' node: what came from `client` to `destination` comes from `peer` to `server` from now on.
        case redirect([TrackedConnection])
        /// To the old owner: these entries are about to be obsolete.
        case expire([TrackedConnection])
        /// The reply to `redirect`, `expire` and `check`.
        case done
        /// The sender needs no further list. It has no reply.
        case end
        /// The reply to a repeated request that is still being carried out.
        case busy
        /// Entries are on their way, so the rules of `Ruleset.hold` are needed for a moment. It has no reply.
        case hold
        /// To the pods' node, before an optional move: does conntrack have these entries? It changes nothing.
        case check([TrackedConnection])
        /// The reply to `check` if one is missing.
        case unknown
    }

    static let kind: UInt8 = 12
    private static let version: UInt8 = 1
    /// The most bytes of connections in a message, which then fits into a datagram.
    private static let pageBytes = 1_024

    var sender: String
    var number: UInt32
    var body: Body

    init(sender: String, number: UInt32, _ body: Body) {
        (self.sender, self.number, self.body) = (sender, number, body)
    }

    /// Reads a whole message.
    public init(_ bytes: [UInt8]) throws(WireError) {
        var reader = ByteReader(bytes)
        for (field, wanted) in [("kind", Self.kind), ("version", Self.version)] {
            let value = try reader.read(UInt8.self)
            guard value == wanted else { throw .invalid(field: field, value: UInt64(value)) }
        }
        sender = try reader.readNodeName()
        number = try reader.read()
        switch try reader.read(UInt8.self) {
        case 1:
            let (first, last) = (try reader.readIPAddress(), try reader.readIPAddress())
            guard first <= last else { throw .malformed(text: "\(first)-\(last)", expected: "ascending addresses") }
            body = .list(first...last)
        case 2: body = .next(page: try reader.read())
        case 3:
            let flags = try reader.read(UInt8.self)
            body = .page(try reader.readConnections(), hasMore: flags & 1 != 0, isCut: flags & 2 != 0)
        case 4: body = .redirect(try reader.readConnections())
        case 5: body = .expire(try reader.readConnections())
        case 6: body = .done
        case 7: body = .end
        case 8: body = .busy
        case 9: body = .hold
        case 10: body = .check(try reader.readConnections())
        case 11: body = .unknown
        case let type: throw .invalid(field: "type", value: UInt64(type))
        }
        guard reader.remaining == 0 else { throw .invalid(field: "length", value: UInt64(bytes.count)) }
    }

    /// The message as it is sent.
    public var bytes: [UInt8] {
        var writer = ByteWriter(capacity: 64)
        writer.write([Self.kind, Self.version])
        writer.write(nodeName: sender)
        writer.write(number)
        switch body {
        case .list(let range):
            writer.write(1 as UInt8)
            writer.write(range.lowerBound)
            writer.write(range.upperBound)
        case .next(let page):
            writer.write(2 as UInt8)
            writer.write(page)
        case .page(let connections, let hasMore, let isCut):
            writer.write([3, (hasMore ? 1 : 0) | (isCut ? 2 : 0)] as [UInt8])
            writer.write(connections)
        case .redirect(let connections):
            writer.write(4 as UInt8)
            writer.write(connections)
        case .expire(let connections):
            writer.write(5 as UInt8)
            writer.write(connections)
        case .done: writer.write(6 as UInt8)
        case .end: writer.write(7 as UInt8)
        case .busy: writer.write(8 as UInt8)
        case .hold: writer.write(9 as UInt8)
        case .check(let connections):
            writer.write(10 as UInt8)
            writer.write(connections)
        case .unknown: writer.write(11 as UInt8)
        }
        return writer.bytes
    }

    /// Splits `connections` into parts that each fit into a message.
    static func pages(of connections: [TrackedConnection]) -> [[TrackedConnection]] {
        var pages: [[TrackedConnection]] = []
        var room = 0
        for connection in connections {
            let length = 7 + 4 * (3 + connection.client.address.family.bitWidth / 8)
            if room < length {
                pages.append([])
                room = pageBytes
            }
            pages[pages.count - 1].append(connection)
            room -= length
        }
        return pages
    }
}

extension ByteReader {
    fileprivate mutating func readConnections() throws(WireError) -> [TrackedConnection] {
        var connections: [TrackedConnection] = []
        while remaining > 0 {
            let (transport, state, assured): (UInt8, UInt8, UInt8) = (try read(), try read(), try read())
            let timeout: UInt32 = try read()
            var ends: [SocketAddress] = []
            for _ in 0..<4 { ends.append(SocketAddress(try readIPAddress(), port: try read())) }
            guard ends.allSatisfy({ $0.address.family == ends[0].address.family }) else {
                throw .malformed(text: "\(ends)", expected: "addresses of one family")
            }
            connections.append(
                TrackedConnection(
                    transport: transport, client: ends[0], destination: ends[1], server: ends[2], peer: ends[3],
                    state: state, isAssured: assured != 0, timeoutSeconds: timeout))
        }
        return connections
    }
}

extension ByteWriter {
    fileprivate mutating func write(_ connections: [TrackedConnection]) {
        for connection in connections {
            write([connection.transport, connection.state, connection.isAssured ? 1 : 0])
            write(connection.timeoutSeconds)
            for end in [connection.client, connection.destination, connection.server, connection.peer] {
                write(end.address)
                write(end.port)
            }
        }
    }
}

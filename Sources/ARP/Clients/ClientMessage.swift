public import Wire

/// A message about clients between nodes, and the format in which a daemon saves them for the next one.
///
/// ```
/// kind 10 | version 1 | clients, each: family 1 | address | host | MAC address 6 | belief 6 | heard 4 | told 4
/// kind 11 | version 1
/// ```
/// The family is 4 or 6, and both IP addresses have 4 or 16 bytes accordingly. `heard` and `told` are the ages of
/// `heardAt` and `toldAt` in milliseconds, 49 days at most. All numbers are in network byte order.
///
/// An entry last seen more than three weeks ago is an idle report: the share node in `belief` has no connection of that
/// host. No node keeps a client for that long.
public enum ClientMessage: Hashable, Sendable {
    /// The sender knows these clients.
    case clients([Client])
    /// Requests the clients of the addresses that the receiver announces.
    case wanted

    private enum Kind: UInt8 {
        case clients = 10
        case wanted = 11
    }

    private static let version: UInt8 = 1
    /// The longest part of a list, in bytes: with its wrapping it fits into a datagram.
    static let maximumBytes = 1_024

    /// Parses a whole message that was received at `now`.
    ///
    /// - Throws: `WireError` if it is cut short or too long, of another kind or version, or names a client that cannot
    ///   exist.
    public init(_ bytes: some Sequence<UInt8>, at now: Instant) throws(WireError) {
        var reader = ByteReader(bytes)
        let number = try reader.read(UInt8.self)
        guard let kind = Kind(rawValue: number) else { throw .invalid(field: "kind", value: UInt64(number)) }
        let version = try reader.read(UInt8.self)
        guard version == Self.version else { throw .invalid(field: "version", value: UInt64(version)) }
        switch kind {
        case .clients:
            var clients: [Client] = []
            while reader.remaining > 0 {
                guard clients.count < ClientTable.limit else {
                    throw .invalid(field: "clients", value: UInt64(clients.count))
                }
                clients.append(try reader.readClient(at: now))
            }
            self = .clients(clients)
        case .wanted:
            guard reader.remaining == 0 else { throw .invalid(field: "length", value: UInt64(reader.remaining)) }
            self = .wanted
        }
    }

    /// The message's bytes, as they are sent or written now.
    public func bytes(at now: Instant) -> [UInt8] {
        var writer = ByteWriter()
        switch self {
        case .clients(let clients):
            writer.write([Kind.clients.rawValue, Self.version])
            for client in clients { writer.write(client, at: now) }
        case .wanted: writer.write([Kind.wanted.rawValue, Self.version])
        }
        return writer.bytes
    }

    /// Splits `clients` into messages that each fit into a datagram.
    public static func parts(of clients: [Client]) -> [ClientMessage] {
        guard let length = clients.map(\.length).max() else { return [] }
        let count = (maximumBytes - 2) / length
        return stride(from: 0, to: clients.count, by: count).map { .clients(Array(clients[$0...].prefix(count))) }
    }
}

extension Client {
    /// In bytes.
    fileprivate var length: Int { 1 + 2 * id.address.family.bitWidth / 8 + 2 * 6 + 2 * 4 }
}

extension ByteReader {
    fileprivate mutating func readClient(at now: Instant) throws(WireError) -> Client {
        let family = try read(UInt8.self)
        let id: Client.ID
        switch family {
        case 4: id = Client.ID(of: .v4(try readIPv4Address()), host: .v4(try readIPv4Address()))
        case 6: id = Client.ID(of: .v6(try readIPv6Address()), host: .v6(try readIPv6Address()))
        default: throw .invalid(field: "family", value: UInt64(family))
        }
        let (hardwareAddress, belief) = (try readMACAddress(), try readMACAddress())
        let (heardAt, toldAt) = (try readAgeAsInstant(before: now), try readAgeAsInstant(before: now))
        let client = Client(id, at: hardwareAddress, heardAt: heardAt, belief: belief, toldAt: toldAt)
        guard client.hasValidAddresses else { throw .invalid(field: "client", value: hardwareAddress.rawValue) }
        return client
    }

    private mutating func readAgeAsInstant(before now: Instant) throws(WireError) -> Instant {
        now.advanced(by: .milliseconds(-Int64(try read(UInt32.self))))
    }
}

extension ByteWriter {
    fileprivate mutating func write(_ client: Client, at now: Instant) {
        switch (client.id.address, client.id.host) {
        case (.v4(let address), .v4(let host)):
            write(4 as UInt8)
            write(address)
            write(host)
        case (.v6(let address), .v6(let host)):
            write(6 as UInt8)
            write(address)
            write(host)
        // No host requests an address of the other family.
        default: return
        }
        write(client.hardwareAddress)
        write(client.belief)
        for instant in [client.heardAt, client.toldAt] {
            write(UInt32(clamping: instant.duration(to: now).nanoseconds / 1_000_000))
        }
    }
}

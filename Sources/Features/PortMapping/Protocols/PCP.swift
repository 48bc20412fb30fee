import Crypto
import Wire

/// The Port Control Protocol, RFC 6887.
struct PCP: Client {
    /// The router's port, and the one to which it multicasts its restarts. NAT-PMP has the same.
    static let (serverPort, announcementPort): (UInt16, UInt16) = (5_351, 5_350)

    private static let version: UInt8 = 2
    private static let (announce, map, replyBit): (UInt8, UInt8, UInt8) = (0, 1, 0x80)
    /// Without this option, a router opens another port if the wanted one is taken.
    private static let preferFailure: [UInt8] = [2, 0, 0, 0]
    private static let mappedPrefix: UInt128 = 0xFFFF

    /// Section 7.4.
    private enum Code: UInt8 {
        case success = 0, notAuthorized = 2, unsupportedOption = 5, malformedOption = 6, networkFailure = 7
        case noResources = 8, cannotProvideExternal = 11
    }

    private typealias Reply = (code: UInt8, grant: Grant)

    private let link: any Link

    init(_ link: any Link) throws(Refusal) {
        self.link = link
        let request = Self.header(Self.announce, lifetimeSeconds: 0, from: link.source).bytes
        // A NAT-PMP router replies with its own version.
        let start = try link.exchange(request) { $0.count >= 4 ? Array($0.prefix(2)) : nil }
        guard start == [Self.version, Self.announce | Self.replyBit] else { throw .silent }
    }

    func add(_ forward: Forward) throws(Refusal) -> Grant {
        var reply = try map(forward, lifetimeSeconds: Forward.lifetimeSeconds, options: Self.preferFailure)
        if [.unsupportedOption, .malformedOption].contains(Code(rawValue: reply.code)) {
            reply = try map(forward, lifetimeSeconds: Forward.lifetimeSeconds)
        }
        let external = reply.grant.external.address
        switch Code(rawValue: reply.code) {
        case .success where external.rawValue != 0: return reply.grant
        case .success, .networkFailure: throw .notPublic(nil)
        // miniupnpd has no code for this, but names the address.
        case _ where external.isPrivate: throw .notPublic(external)
        case .notAuthorized: throw .forbidden
        case .cannotProvideExternal: throw .unavailable
        default: throw .other("PCP result \(reply.code)")
        }
    }

    func remove(_ forward: Forward) throws(Refusal) {
        let code = try map(forward, lifetimeSeconds: 0).code
        switch Code(rawValue: code) {
        case .success: return
        case .notAuthorized: throw .forbidden
        case .noResources: if try isAbsent(forward) { return }
        default: break
        }
        throw .other("PCP result \(code)")
    }

    /// miniupnpd replies NO_RESOURCES to a removal both if it lacks the forward and if it fails to delete it. A removal
    /// with a wrong nonce tells them apart: it is NOT_AUTHORIZED while the forward exists.
    private func isAbsent(_ forward: Forward) throws(Refusal) -> Bool {
        var foreign: Forward = forward
        foreign.uid = "not \(forward.uid)"
        return [.success, .noResources].contains(Code(rawValue: try map(foreign, lifetimeSeconds: 0).code))
    }

    private func map(_ forward: Forward, lifetimeSeconds: UInt32, options: [UInt8] = []) throws(Refusal) -> Reply {
        var request = Self.header(Self.map, lifetimeSeconds: lifetimeSeconds, from: link.source)
        request.write(Self.nonce(forward) + [forward.transport.number, 0, 0, 0])
        request.write(forward.target.port)
        request.write(lifetimeSeconds == 0 ? 0 : forward.externalPort)
        // A firewall that does not translate can grant only the address itself.
        let isPinhole = lifetimeSeconds > 0 && link.source.family == .ipv6
        request.write(Self.widened(isPinhole ? link.source : IPAddress(link.source.family, rawValue: 0)))
        return try link.exchange(request.bytes + options) { try? Self.decode($0, for: forward) }
    }

    /// Renewing or removing the forward requires it. Every node can derive it, but no other host.
    private static func nonce(_ forward: Forward) -> [UInt8] {
        Array(SHA256.digest(Array("lbd PCP \(forward.uid)".utf8)).prefix(12))
    }

    private static func header(_ opcode: UInt8, lifetimeSeconds: UInt32, from source: IPAddress) -> ByteWriter {
        var writer = ByteWriter()
        writer.write([version, opcode, 0, 0])
        writer.write(lifetimeSeconds)
        writer.write(widened(source))
        return writer
    }

    private static func widened(_ address: IPAddress) -> IPv6Address {
        IPv6Address(rawValue: address.family == .ipv4 ? mappedPrefix << 32 | address.rawValue : address.rawValue)
    }

    /// nil if it is a reply to something else.
    private static func decode(_ bytes: [UInt8], for forward: Forward) throws(WireError) -> Reply? {
        var reader = ByteReader(bytes)
        guard try reader.read(3).starts(with: [version, map | replyBit]) else { return nil }
        let (code, lifetimeSeconds) = (try reader.read(UInt8.self), try reader.read(UInt32.self))
        // The epoch and reserved bytes.
        _ = try reader.read(16)
        guard try reader.read(16).starts(with: nonce(forward) + [forward.transport.number]),
            try reader.read(UInt16.self) == forward.target.port
        else { return nil }
        let (port, wide) = (try reader.read(UInt16.self), try reader.readIPv6Address())
        let isMapped = wide.rawValue >> 32 == mappedPrefix
        let address = isMapped ? IPAddress(.ipv4, rawValue: wide.rawValue & 0xFFFF_FFFF) : .v6(wide)
        return (code, Grant(external: SocketAddress(address, port: port), lifetime: .seconds(lifetimeSeconds)))
    }
}

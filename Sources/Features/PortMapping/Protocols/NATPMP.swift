import Wire

/// The NAT Port Mapping Protocol, RFC 6886.
struct NATPMP: Client {
    private let link: any Link
    /// A router without one can still remove forwards.
    private let externalAddress: IPAddress?

    init(_ link: any Link) throws(Refusal) {
        self.link = link
        do throws(Refusal) {
            var reply = try Self.sendRequest([0, 0], over: link)
            externalAddress = (try? reply.readIPv4Address()).flatMap { $0 == .unspecified ? nil : .v4($0) }
        } catch {
            guard case .notPublic = error else { throw error }
            externalAddress = nil
        }
    }

    func add(_ forward: Forward) throws(Refusal) -> Grant {
        guard let externalAddress else { throw .notPublic(nil) }
        var reply = try map(forward, externalPort: forward.externalPort, lifetimeSeconds: Forward.lifetimeSeconds)
        guard (try? reply.read(UInt16.self)) == forward.target.port, let port = try? reply.read(UInt16.self),
            let lifetimeSeconds = try? reply.read(UInt32.self)
        else { throw .other("a malformed NAT-PMP message") }
        return Grant(external: SocketAddress(externalAddress, port: port), lifetime: .seconds(lifetimeSeconds))
    }

    func remove(_ forward: Forward) throws(Refusal) { _ = try map(forward, externalPort: 0, lifetimeSeconds: 0) }

    private func map(_ forward: Forward, externalPort: UInt16, lifetimeSeconds: UInt32) throws(Refusal) -> ByteReader {
        var request = ByteWriter()
        request.write([0, forward.transport == .udp ? 1 : 2, 0, 0])
        request.write(forward.target.port)
        request.write(externalPort)
        request.write(lifetimeSeconds)
        return try Self.sendRequest(request.bytes, over: link)
    }

    /// What follows the version, opcode, result and epoch of the reply.
    private static func sendRequest(_ request: [UInt8], over link: any Link) throws(Refusal) -> ByteReader {
        let reply = try link.exchange(request) { $0.count >= 8 && $0.starts(with: [0, request[1] | 0x80]) ? $0 : nil }
        // Section 3.5.
        switch UInt16(reply[2]) << 8 | UInt16(reply[3]) {
        case 0: return ByteReader(reply.dropFirst(8))
        case 2: throw .forbidden
        case 3: throw .notPublic(nil)
        case let code: throw .other("NAT-PMP result \(code)")
        }
    }
}

import ARP
internal import CLinux
internal import Glibc
import NetLink
import Netfilter
import System
import Wire

/// The `Link` of one round. It blocks, so it runs on a worker thread.
final class GatewayLink: Link {
    /// The default gateway in the network of an address, and this node's interface there.
    struct Path: Sendable {
        var gateway: ScopedAddress
        var station: Resolver.LocalInterface

        /// The path by the interface `index`, which is in the network of `address`; nil if there is none.
        init?(on index: UInt32?, among stations: [UInt32: Resolver.LocalInterface], to address: IPAddress) {
            guard let index, let station = stations[index], let gateway = try? Routes.gateway(address.family, on: index)
            else { return nil }
            (self.gateway, self.station) = (ScopedAddress(gateway, on: index), station)
        }
    }

    /// The waits after each try of a datagram.
    private static let waits: [Duration] = [.milliseconds(250), .milliseconds(500), .seconds(1), .seconds(2)]
    private static let datagramLimitBytes = 2_048

    let source: IPAddress
    private let path: Path?
    /// Whether the router's replies are expected to come to this node.
    private var isClaimed: Bool
    /// The kernel removes it when the round ends.
    private let table = KernelTable("lbd-forward", isOwned: true)

    init(for round: Round, path: Path?) { (source, isClaimed, self.path) = (round.address, round.isAnnounced, path) }

    func exchange<Reply>(_ request: [UInt8], decode: ([UInt8]) -> Reply?) throws(Refusal) -> Reply {
        let gateway = try prepare()
        let server = SocketAddress(gateway.address, port: PCP.serverPort)
        do throws(Errno) {
            // Each request has its own socket, so that no late reply is taken for the next one's.
            let socket = try open(on: gateway.interfaceIndex, fromService: true)
            try socket.connect(to: server)
            for wait in Self.waits {
                try socket.send(request, to: server)
                if let reply = try receive(socket, from: gateway.address, within: wait, decode) { return reply }
            }
        } catch {
            throw Self.refusal(error)
        }
        throw .silent
    }

    func search() throws(Refusal) -> Location {
        let gateway = try prepare()
        // UPnP 1.0 knows only multicast, whose replies a firewall on this node may drop.
        let hosts = [gateway.address, gateway.address, SSDP.group(source.family), SSDP.group(source.family)]
        do throws(Errno) {
            // From the node's address: conntrack would not translate the reply to a multicast.
            let socket = try open(on: gateway.interfaceIndex, fromService: false)
            for (host, wait) in zip(hosts, Self.waits) {
                let server = SocketAddress(host, port: SSDP.port)
                for request in SSDP.requests(to: server) { try socket.send(request, to: server) }
                if let found = try receive(socket, from: gateway.address, within: wait, SSDP.location) { return found }
            }
        } catch {
            throw Self.refusal(error)
        }
        throw .silent
    }

    func fetch(_ location: Location, soap: (action: String, body: String)?) throws(Refusal) -> [UInt8] {
        try HTTPTransfer(to: try prepare()).fetch(location, soap: soap)
    }

    /// Binds `socket` to the interface, and has the table translate its packets if they are to come `fromService`.
    static func configure(_ socket: Int32, on interfaceIndex: UInt32, fromService: Bool) -> Bool {
        [(SO_BINDTOIFINDEX, interfaceIndex), (SO_PRIORITY, fromService ? Ruleset.requestPriority : 0)]
            .allSatisfy { setsockopt(socket, SOL_SOCKET, $0, $1.nativeBytes, 4) == 0 }
    }

    /// Sees to it that requests come from the Service's address, and replies to this node. Returns the gateway.
    private func prepare() throws(Refusal) -> ScopedAddress {
        guard let path else {
            throw .local(
                "the node has no default gateway in the network of \(source): use a pool in the router's network, or "
                    + "add the forward by hand")
        }
        guard !table.isInstalled else { return path.gateway }
        do throws(Errno) {
            try table.replace { $0 == source.family ? Ruleset(sendingFrom: source) : nil }
        } catch {
            throw .local("\(error): port forwarding needs CAP_NET_ADMIN, and Linux 5.13 or newer with nftables and NAT")
        }
        _ = claimAddress()
        return path.gateway
    }

    /// Has the router learn this node's MAC address for an address that no node announces. Returns false, and does
    /// nothing, if another host replies for it.
    func claimAddress() -> Bool {
        guard !isClaimed, let path else { return true }
        isClaimed = true
        // If this fails, the router may still know the MAC address.
        return (try? attractReplies(path)) ?? true
    }

    private func attractReplies(_ path: Path) throws(Errno) -> Bool {
        let socket = try PacketSocket(
            etherType: source.family.etherType, interfaceIndex: path.gateway.interfaceIndex,
            filter: Filter.answers(of: source.family).instructions)
        func question(who address: IPAddress, from station: Resolver.LocalInterface) -> [UInt8] {
            var writer = ByteWriter()
            Frame.requestOrProbe(for: address, from: station)?.write(to: &writer)
            return writer.bytes
        }
        let own = path.station.hardwareAddress
        var buffer = [UInt8](repeating: 0, count: Self.datagramLimitBytes)
        for wait in Self.waits.prefix(2) {
            try socket.send(question(who: source, from: path.station))
            let deadline = Self.now + wait
            while Self.isReadable(socket.rawValue, before: deadline) {
                guard let count = try socket.receive(into: &buffer)?.count else { continue }
                if (try? Frame(buffer.prefix(count)))?.parseUnicastReply(to: own)?.address == source { return false }
            }
        }
        let addresses = Prefix(source, length: 0).map { [$0] } ?? []
        try socket.send(question(who: path.gateway.address, from: Resolver.LocalInterface(own, addresses: addresses)))
        return true
    }

    private func open(on interfaceIndex: UInt32, fromService: Bool) throws(Errno) -> UDPSocket {
        let socket = try UDPSocket(at: SocketAddress(IPAddress(source.family, rawValue: 0), port: 0))
        guard Self.configure(socket.rawValue, on: interfaceIndex, fromService: fromService) else {
            throw Errno.last("open a socket to the router")
        }
        return socket
    }

    private func receive<Reply>(
        _ socket: borrowing UDPSocket, from gateway: IPAddress, within wait: Duration, _ decode: ([UInt8]) -> Reply?
    ) throws(Errno) -> Reply? {
        var buffer = [UInt8](repeating: 0, count: Self.datagramLimitBytes)
        let deadline = Self.now + wait
        while Self.isReadable(socket.rawValue, before: deadline) {
            guard let datagram = try socket.receive(into: &buffer), datagram.source.address == gateway else { continue }
            if let reply = decode(Array(buffer.prefix(datagram.count))) { return reply }
        }
        return nil
    }

    /// Swift's own clocks would link libdispatch in, which needs a newer glibc than Debian 12 has.
    private static var now: Duration {
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC, &time)
        return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
    }

    private static func isReadable(_ socket: Int32, before deadline: Duration) -> Bool {
        var request = pollfd(fd: socket, events: Int16(POLLIN), revents: 0)
        let milliseconds = Int32(clamping: (deadline - now).nanoseconds / 1_000_000)
        return milliseconds > 0 && poll(&request, 1, milliseconds) > 0
    }

    private static func refusal(_ error: Errno) -> Refusal {
        let isFromRouter = [ECONNREFUSED, EHOSTUNREACH, EACCES].contains(error.code)
        return isFromRouter ? .silent : .local("\(error): check the node's firewall and routes")
    }
}

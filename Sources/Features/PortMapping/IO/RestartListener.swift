import EventLoop
import System
import Wire

/// Listens for a PCP or NAT-PMP router to announce its restart, or a new external address. Either causes a renewal, so
/// the contents are not read.
final class RestartListener {
    /// After this many datagrams the socket rests, so a flood costs little.
    private static let (burstLimit, rest) = (32, Duration.seconds(1))

    private let socket: UDPSocket
    private var source: IOSource?
    private var timer: Timer?

    init(_ gateway: ScopedAddress, loop: Loop, onAnnouncement: @escaping () -> Void) throws(Errno) {
        let family = gateway.address.family
        // 224.0.0.1 or ff02::1, which every interface has joined.
        let allHosts = IPAddress(family, rawValue: family == .ipv4 ? 0xE000_0001 : 0xFF02 << 112 | 1)
        socket = try UDPSocket(group: SocketAddress(allHosts, port: PCP.announcementPort), on: gateway.interfaceIndex)
        timer = try loop.timer { [unowned self] in source?.resume() }
        source = try loop.watch(socket.rawValue, for: .readable, priority: 100) { [unowned self] _ in
            var buffer: [UInt8] = [0]
            let senders = (0..<Self.burstLimit).compactMap { _ in try? socket.receive(into: &buffer)?.source.address }
            source?.suspend()
            timer?.arm(at: loop.now.advanced(by: Self.rest))
            if senders.contains(gateway.address) { onAnnouncement() }
        }
    }

    deinit { source?.end() }
}

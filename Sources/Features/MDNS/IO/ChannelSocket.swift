import EventLoop
import System
import Wire

/// The socket of one `Channel`.
final class ChannelSocket {
    /// RFC 6762 section 17.
    private static let datagramLimitBytes = 9_000
    /// Once reading has taken `budget` of a `period`, the socket rests for the remainder, so a flood costs little.
    private static let (budget, period) = (Duration.milliseconds(25), Duration.milliseconds(250))

    private let socket: UDPSocket
    private let loop: Loop
    private var source: IOSource?
    private var timer: Timer?
    private var buffer = [UInt8](repeating: 0, count: datagramLimitBytes)
    private var periodEnd = Instant.zero
    private var spent = Duration.zero

    /// Passes each datagram and its source to `deliver`.
    init(_ channel: Channel, loop: Loop, deliver: @escaping (ArraySlice<UInt8>, SocketAddress) -> Void) throws(Errno) {
        socket = try UDPSocket(group: channel.group, on: channel.interfaceIndex)
        self.loop = loop
        try socket.setHopLimit(255)
        try socket.join(channel.group.address, on: channel.interfaceIndex)
        timer = try loop.timer { [unowned self] in source?.resume() }
        // After everything else: a heartbeat must not wait for names.
        source = try loop.watch(socket.rawValue, for: .readable, priority: 100) { [unowned self] _ in read(deliver) }
    }

    deinit { source?.end() }

    /// A failure counts as a lost datagram: clients ask again, and links report their own state.
    func send(_ message: Message, to destination: SocketAddress) { try? socket.send(message.bytes, to: destination) }

    private func read(_ deliver: (ArraySlice<UInt8>, SocketAddress) -> Void) {
        let start = loop.now
        if periodEnd <= start { (periodEnd, spent) = (start.advanced(by: Self.period), .zero) }
        if let datagram = try? socket.receive(into: &buffer) { deliver(buffer[..<datagram.count], datagram.source) }
        spent += start.duration(to: loop.now)
        guard spent > Self.budget else { return }
        source?.suspend()
        timer?.arm(at: periodEnd)
    }
}

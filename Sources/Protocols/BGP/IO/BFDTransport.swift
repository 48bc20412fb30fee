public import EventLoop
internal import Glibc
public import System
public import Wire

/// A BFD session with its sockets.
public final class BFDTransport {
    /// The ports to send from (RFC 5881 section 4).
    private static let sourcePorts: ClosedRange<UInt16> = 49_152...65_535
    /// How many random ports are tried until one is free.
    private static let portTries = 16
    private static let hopLimit: UInt8 = 255

    /// The session, for its state and counters.
    public private(set) var session: BFD.Session
    /// Called with each report of the session.
    public var onReport: (BFD.Report) -> Void = { _ in }

    private let peer: SocketAddress
    private let source: IPAddress?
    private let id: Int
    private let loop: Loop
    private let port: BFDPort
    private var rng: PRNG
    private var timer: EventLoop.Timer?
    private var sender: Sender?
    private var events = Mailbox<BFD.Event>()

    private final class Sender {
        let socket: UDPSocket
        init(at address: SocketAddress) throws(Errno) {
            socket = try UDPSocket(at: address)
            try socket.setHopLimit(BFDTransport.hopLimit)
        }
    }

    /// A session with `peer` over `port`, which has not begun yet. Packets are sent from `source` if that is set. With
    /// a `handover` it continues the session that left it.
    ///
    /// - Throws: `Errno` if the kernel has no random numbers, or the loop cannot add a timer.
    public init(
        _ settings: BFD.Settings, with peer: IPAddress, from source: IPAddress?, over port: BFDPort,
        after handover: BFD.Handover? = nil, loop: Loop
    ) throws(Errno) {
        self.peer = SocketAddress(peer, port: port.number)
        self.source = source
        self.loop = loop
        self.port = port
        rng = PRNG(seed: try Random.seed())
        id = Int(truncatingIfNeeded: rng.next())
        let discriminator = UInt32(truncatingIfNeeded: rng.next())
        session =
            handover.map { BFD.Session(settings, after: $0) } ?? BFD.Session(settings, discriminator: discriminator)
        // A high priority, since a late packet may look like a lost one.
        timer = try loop.timer(priority: -50) { [unowned self] in handle(.timer) }
    }

    deinit { port.ignore(peer.address, as: id) }

    /// Passes an event to the session.
    public func handle(_ event: BFD.Event) {
        if event == .start {
            port.listen(to: peer.address, as: id) { [unowned self] bytes, hopLimit in
                handle(.received(bytes, hopLimit: hopLimit))
            }
        }
        events.append(event)
        while let event = events.begin() {
            for directive in session.handle(event, at: loop.now, using: &rng) { carryOut(directive) }
            events.end()
        }
    }

    private func carryOut(_ directive: BFD.Directive) {
        switch directive {
        case .send(let bytes): send(bytes)
        case .wake(at: let instant): timer?.arm(at: instant)
        case .report(let report): onReport(report)
        }
    }

    /// Sends a packet. If that fails the packet is lost, and the peer will notice.
    private func send(_ bytes: [UInt8]) {
        if sender == nil { sender = makeSender() }
        do throws(Errno) {
            try sender?.socket.send(bytes, to: peer)
        } catch {
            // If the address that the socket is bound to is gone, a new socket may work.
            if error.code != EAGAIN, error.code != ENOBUFS, error.code != ECONNREFUSED { sender = nil }
        }
    }

    private func makeSender() -> Sender? {
        let any = IPAddress(peer.address.family, rawValue: 0)
        for _ in 0..<Self.portTries {
            let number = UInt16.random(in: Self.sourcePorts, using: &rng)
            if let sender = try? Sender(at: SocketAddress(source ?? any, port: number)) { return sender }
        }
        return nil
    }
}

public import EventLoop
internal import Glibc
public import System
internal import Wire

/// A UDP port that receives BFD packets: one for all sessions over one hop, another for those over several (RFC 5881
/// section 4, RFC 5883 section 5). If another program has the port, opening it is tried again until it succeeds.
public final class BFDPort {
    /// The most bytes of a packet that are read. No valid packet is longer (RFC 5880 section 4.1).
    private static let packetBytes = 256
    /// How many packets are read at once, before other event sources have their turn.
    private static let packetsPerTurn = 64
    /// How long to wait before the port is tried again.
    private static let pause = Duration.seconds(5)

    /// Receives a packet's bytes, and the TTL or hop limit with which it came.
    public typealias Handler = (ArraySlice<UInt8>, UInt8) -> Void

    /// The open port.
    private final class Opening {
        let socket: UDPSocket
        var source: IOSource?

        init(_ port: UInt16) throws(Errno) {
            do throws(Errno) {
                socket = try UDPSocket(at: SocketAddress(.v6(IPv6Address(high: 0, low: 0)), port: port))
            } catch {
                // The host has no IPv6.
                guard error.code == EAFNOSUPPORT || error.code == EADDRNOTAVAIL else { throw error }
                socket = try UDPSocket(at: SocketAddress(.v4(.unspecified), port: port))
            }
            try socket.tellHopLimits()
        }

        deinit {
            // The source must end before the socket that it watches is closed.
            source = nil
        }
    }

    /// Called with the reason if the port cannot be opened, and with nil once it can.
    public var onTrouble: (String?) -> Void = { _ in }

    /// The port's number.
    public let number: UInt16

    private let loop: Loop
    private var opening: Opening?
    private var timer: Timer?
    private var handlers: [IPAddress: (id: Int, handler: Handler)] = [:]
    private var buffer = [UInt8](repeating: 0, count: BFDPort.packetBytes)

    /// The port `number`. It is opened when the first session listens.
    ///
    /// - Throws: `Errno` if the loop cannot add a timer.
    public init(_ number: UInt16, loop: Loop) throws(Errno) {
        self.loop = loop
        self.number = number
        timer = try loop.timer { [unowned self] in open() }
    }

    /// Passes the packets of `peer` to `handler` from now on, and to no other. Packets of unknown senders are dropped.
    func listen(to peer: IPAddress, as id: Int, _ handler: @escaping Handler) {
        handlers[peer] = (id, handler)
        if opening == nil { open() }
    }

    /// Ends what `listen` began with the same `id`.
    func ignore(_ peer: IPAddress, as id: Int) {
        guard handlers[peer]?.id == id else { return }
        handlers[peer] = nil
        guard handlers.isEmpty else { return }
        opening = nil
        timer?.disarm()
    }

    private func open() {
        guard opening == nil, !handlers.isEmpty else { return }
        do throws(Errno) {
            let fresh = try Opening(number)
            // A high priority, since a packet that waits for other events may look like a lost one.
            fresh.source = try loop.watch(fresh.socket.rawValue, for: .readable, priority: -50) { [unowned self] _ in
                receive()
            }
            opening = fresh
            onTrouble(nil)
        } catch {
            onTrouble("\(error)")
            timer?.arm(at: loop.now.advanced(by: Self.pause))
        }
    }

    private func receive() {
        for _ in 0..<Self.packetsPerTurn {
            guard let opening else { return }
            do throws(Errno) {
                guard let reception = try opening.socket.receive(into: &buffer) else { return }
                handlers[reception.source.address]?.handler(buffer[..<reception.count], reception.hopLimit)
            } catch {
                // Such errors are about packets that were sent, and this socket sends none.
                continue
            }
        }
    }
}

public import EventLoop
internal import Glibc
public import System
public import Wire

/// The TCP port that peers connect to, one for all peerings. It is open while a peer is expected. If another program
/// has the port, opening it is tried again until it succeeds.
public final class Listener {
    /// How long to wait before the port is tried again.
    private static let pause = Duration.seconds(5)
    /// How many connections are accepted at once, before other event sources have their turn.
    private static let connectionsPerTurn = 16

    /// Receives a connection that the peer has made.
    public typealias Handler = (consuming TCPSocket) -> Void

    private struct Expected {
        var owner: ObjectIdentifier
        var key: [UInt8]
        var handler: Handler
    }

    /// The open port.
    private final class Opening {
        let socket: TCPListener
        var source: IOSource?

        init(_ address: SocketAddress) throws(Errno) {
            socket = try TCPListener(at: address)
            // A peer may check how far packets have come (RFC 5082), and the answers to its SYNs come from this socket.
            try socket.setHopLimit(.max)
        }

        deinit {
            // The source must end before the socket that it watches is closed.
            source = nil
        }
    }

    /// Called with the reason if the port cannot be opened, and with nil once it can.
    public var onTrouble: (String?) -> Void = { _ in }
    /// The address that it listens at now; nil while it does not.
    public var address: SocketAddress? { opening?.socket.address }

    private let wanted: SocketAddress
    private let loop: Loop
    private var opening: Opening?
    private var timer: Timer?
    private var expected: [IPAddress: Expected] = [:]

    /// A port at `address`. It is opened when the first peer is expected. `::` includes IPv4.
    ///
    /// - Throws: `Errno` if the loop cannot add a timer.
    public init(at address: SocketAddress, loop: Loop) throws(Errno) {
        self.loop = loop
        wanted = address
        timer = try loop.timer { [unowned self] in open() }
    }

    /// Passes the connections of `peer` to `handler` from now on, and to no other. Connections of unknown peers are
    /// closed. With a `key`, only signed connections are accepted (TCP-MD5, RFC 2385).
    public func expect(
        _ peer: IPAddress, key: [UInt8] = [], for owner: AnyObject, _ handler: @escaping Handler
    ) {
        let isSigned = !(expected[peer]?.key ?? []).isEmpty || !key.isEmpty
        expected[peer] = Expected(owner: ObjectIdentifier(owner), key: key, handler: handler)
        if opening == nil { open() } else if isSigned { sign(peer, key) }
    }

    /// Ends what `expect` began for `owner`.
    public func ignore(_ peer: IPAddress, for owner: AnyObject) {
        guard let old = expected[peer], old.owner == ObjectIdentifier(owner) else { return }
        expected[peer] = nil
        if expected.isEmpty {
            opening = nil
            timer?.disarm()
        } else if !old.key.isEmpty {
            sign(peer, [])
        }
    }

    private func open() {
        guard opening == nil, !expected.isEmpty else { return }
        do throws(Errno) {
            let fresh = try Opening(wanted)
            for (peer, one) in expected where !one.key.isEmpty { try fresh.socket.sign(what: peer, with: one.key) }
            fresh.source = try loop.watch(fresh.socket.rawValue, for: .readable) { [unowned self] _ in accept() }
            opening = fresh
            onTrouble(nil)
        } catch {
            fail(error)
        }
    }

    private func sign(_ peer: IPAddress, _ key: [UInt8]) {
        do throws(Errno) { try opening?.socket.sign(what: peer, with: key) } catch {
            // Without its key the peer would be accepted unsigned.
            opening = nil
            fail(error)
        }
    }

    private func fail(_ error: Errno) {
        onTrouble("\(error)")
        timer?.arm(at: loop.now.advanced(by: Self.pause))
    }

    private func accept() {
        for _ in 0..<Self.connectionsPerTurn {
            do throws(Errno) {
                guard let socket = try opening?.socket.accept() else { return }
                if let one = expected[socket.peer.address] { one.handler(socket) }
            } catch {
                // No more descriptors. The port is closed until the next try.
                opening = nil
                return fail(error)
            }
        }
    }
}

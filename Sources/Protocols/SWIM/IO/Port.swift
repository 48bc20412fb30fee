internal import EventLoop
internal import Glibc
internal import System
internal import Wire

/// The port that members send to: UDP and TCP with the same number. While another program has it, opening is tried
/// again every `TransportLimit.busyPortPause`.
final class Port {
    /// The two sockets of an open port, and what waits for them.
    private final class Sockets {
        let datagrams: UDPSocket
        let listener: TCPListener
        var sources: [IOSource] = []
        /// The interface that multicast datagrams are sent on at present.
        var groupInterface: UInt32?

        init(at address: SocketAddress) throws(Errno) {
            datagrams = try UDPSocket(at: address)
            // If any port will do, TCP still gets the same number as UDP.
            listener = try TCPListener(at: SocketAddress(address.address, port: datagrams.address.port))
        }

        deinit {
            // Before the sockets that they borrow are closed.
            sources = []
        }
    }

    private let loop: Loop
    private let wanted: SocketAddress
    private let onDatagram: (ArraySlice<UInt8>, SocketAddress) -> Void
    private let onConnection: (consuming TCPSocket) -> Void
    private let onError: (Errno?) -> Void
    private var sockets: Sockets?
    private var timer: Timer?
    private var isBusy = false
    private var incoming = [UInt8](repeating: 0, count: TransportLimit.datagramBytes)

    /// The port at `address`, not opened yet. `onDatagram` and `onConnection` get what comes. `onError` gets the
    /// reason why the port cannot be opened, and nil once it can.
    init(
        _ loop: Loop, at address: SocketAddress, onDatagram: @escaping (ArraySlice<UInt8>, SocketAddress) -> Void,
        onConnection: @escaping (consuming TCPSocket) -> Void, onError: @escaping (Errno?) -> Void
    ) throws(Errno) {
        self.loop = loop
        wanted = address
        self.onDatagram = onDatagram
        self.onConnection = onConnection
        self.onError = onError
        timer = try loop.timer { [unowned self] in open() }
    }

    /// Where it listens; nil while it cannot.
    var address: SocketAddress? { sockets?.datagrams.address }

    /// Opens the port, now or as soon as possible.
    func open() {
        do throws(Errno) {
            let opened: Sockets
            if let sockets { opened = sockets } else { opened = try Sockets(at: wanted) }
            // A descriptor can be watched only once, and the source of one of the two may be left from before.
            opened.sources = []
            opened.sources = [
                try loop.watch(opened.datagrams.rawValue, for: .readable) { [unowned self] _ in receive(atMost: 1) },
                try loop.watch(opened.listener.rawValue, for: .readable) { [unowned self] _ in accept() },
            ]
            sockets = opened
            isBusy = false
            onError(nil)
        } catch {
            if !isBusy || error.code != EADDRINUSE { onError(error) }
            isBusy = error.code == EADDRINUSE
            timer?.arm(at: loop.now.advanced(by: isBusy ? TransportLimit.busyPortPause : TransportLimit.pause))
        }
    }

    /// Sends a datagram, if the port is open. One for a multicast group leaves by the interface with this index.
    ///
    /// - Throws: `Errno` if the kernel does not take it.
    func send(_ bytes: [UInt8], to address: SocketAddress, by interfaceIndex: UInt32? = nil) throws(Errno) {
        guard let sockets else { throw Errno(ENOTCONN, "send a datagram to \(address)") }
        // Set only when it changes, not for each of the heartbeats that go the same way.
        if let interfaceIndex, sockets.groupInterface != interfaceIndex {
            try sockets.datagrams.setMulticastInterface(interfaceIndex)
            sockets.groupInterface = interfaceIndex
        }
        try sockets.datagrams.send(bytes, to: address)
    }

    /// Reads what waits, up to a limit. A port that is ready usually has one datagram. Looking for a second one costs
    /// as much as being called again when there is one.
    func receive(atMost limit: Int = TransportLimit.datagramsPerTurn) {
        for _ in 0..<limit {
            guard let sockets else { return }
            do throws(Errno) {
                guard let reception = try sockets.datagrams.receive(into: &incoming) else { return }
                onDatagram(incoming[..<reception.count], reception.source)
            } catch {
                // The error is about a datagram that was sent earlier. The missing reply reveals that failure too.
                continue
            }
        }
    }

    private func accept() {
        do throws(Errno) {
            guard let socket = try sockets?.listener.accept() else { return }
            onConnection(socket)
        } catch {
            // The connection still waits, and the loop would call again at once.
            sockets?.sources.last?.end()
            timer?.arm(at: loop.now.advanced(by: TransportLimit.pause))
        }
    }
}

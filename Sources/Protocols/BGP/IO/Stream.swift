internal import EventLoop
internal import System
internal import Wire

/// One TCP connection to a peer: sends and receives bytes, and reports what happens to the connection.
final class Stream {
    /// What happens to a connection.
    enum News {
        /// The connection that was begun is established; this host has this address.
        case connected(IPAddress)
        /// The connection could not be made, and is closed. The text is the reason.
        case failed(String)
        /// Bytes have come.
        case received(ArraySlice<UInt8>)
        /// All bytes were passed to the kernel.
        case drained
        /// The connection is closed: it broke for this reason, or the peer has closed it (nil).
        case closed(String?)
        /// The connection has ended as requested.
        case finished
    }

    /// How many bytes are read at once. If a peer floods, its own buffers hold the rest.
    private static let chunkBytes = 1 << 16
    /// How long the last bytes may take to be sent and read, once the connection is to end.
    private static let linger = Duration.seconds(1)

    private enum Phase {
        case connecting
        case open
        /// The remaining bytes are sent, then the sending direction is closed, and the peer may close the other.
        case ending
        case closed
    }

    private let socket: TCPSocket
    private let loop: Loop
    private let tell: (News) -> Void
    private var source: IOSource?
    private var timer: Timer?
    private var phase: Phase
    private var interest: Readiness
    private var outgoing: ArraySlice<UInt8> = []
    private var hasFinishedSending = false
    private var buffer = [UInt8](repeating: 0, count: Stream.chunkBytes)

    /// A connection that was begun on `socket`, or that is established if `isConnected`.
    init(_ socket: consuming TCPSocket, isConnected: Bool, loop: Loop, tell: @escaping (News) -> Void) {
        self.socket = socket
        phase = isConnected ? .open : .connecting
        interest = isConnected ? .readable : .writable
        self.loop = loop
        self.tell = tell
    }

    deinit {
        // The source must end before the socket that it watches is closed.
        source = nil
    }

    /// Begins to watch the socket. Apart from `init`, since Swift 6.0's optimizer crashes on an initializer that
    /// consumes a socket and throws.
    ///
    /// - Throws: `Errno` if the loop cannot add a source.
    func open() throws(Errno) {
        source = try loop.watch(socket.rawValue, for: interest) { [unowned self] _ in serve() }
    }

    /// Sends `bytes` after those before. `News.drained` follows, never during this call.
    func send(_ bytes: [UInt8]) {
        guard phase == .open else { return }
        outgoing += bytes
        watch()
    }

    /// Ends the connection once the peer has received everything and closed its side, or after a second.
    /// `News.finished` follows, during this call if the connection is not open. Closing a socket with unread input
    /// resets the connection, and the peer might then never see the last bytes; hence the wait.
    func finish() {
        guard phase == .open else { return end(.finished) }
        phase = .ending
        do throws(Errno) {
            timer = try loop.timer { [unowned self] in end(.finished) }
            timer?.arm(at: loop.now.advanced(by: Self.linger))
            try flush()
        } catch {
            end(.finished)
        }
    }

    private func end(_ news: News) {
        guard phase != .closed else { return }
        phase = .closed
        source?.end()
        source = nil
        timer = nil
        outgoing = []
        tell(news)
    }

    private func serve() {
        do throws(Errno) {
            switch phase {
            case .connecting: try connect()
            case .open, .ending: try exchange()
            case .closed: break
            }
        } catch {
            let isMade = phase != .connecting
            end(phase == .ending ? .finished : isMade ? .closed(error.reason) : .failed(error.reason))
        }
    }

    private func connect() throws(Errno) {
        try socket.finishConnecting()
        let address = try socket.localAddress().address
        phase = .open
        watch()
        tell(.connected(address))
    }

    /// Sends before it receives, so that new input does not delay the answers to earlier input.
    private func exchange() throws(Errno) {
        try flush()
        guard phase != .closed, let count = try socket.receive(into: &buffer) else { return }
        guard count > 0 else { return end(phase == .ending ? .finished : .closed(nil)) }
        // While the connection ends, what the peer sends is ignored.
        if phase == .open { tell(.received(buffer[..<count])) }
    }

    /// Sends as much as the kernel takes.
    private func flush() throws(Errno) {
        let hadSome = !outgoing.isEmpty
        while !outgoing.isEmpty {
            let count = try socket.send(outgoing)
            guard count > 0 else { return watch() }
            outgoing = outgoing.dropFirst(count)
        }
        outgoing = []
        watch()
        if phase == .ending, !hasFinishedSending {
            hasFinishedSending = true
            try socket.finishSending()
        }
        if phase == .open, hadSome { tell(.drained) }
    }

    private func watch() {
        let wanted: Readiness = outgoing.isEmpty ? .readable : [.readable, .writable]
        guard wanted != interest, let source else { return }
        interest = wanted
        do throws(Errno) { try source.watch(for: wanted) } catch { end(.closed(error.reason)) }
    }
}

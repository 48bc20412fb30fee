internal import CMicrohttpd
public import EventLoop
public import System
public import Wire

/// An HTTP server on the loop, by libmicrohttpd. It closes a connection after the answer.
///
/// Everything else on the loop goes first. What clients can take of it is limited: the number of connections, the size
/// of a request, and the time that a client may take, however it spends that.
public final class Server {
    /// The most connections at a time, and the most from one address; others are closed at once.
    public static let connectionLimits = (all: 48, perAddress: 16)
    /// How much a request may take, its headers included.
    public static let requestBytes = 16_384
    /// How long a connection may last.
    public static let longestConnection = Duration.seconds(20)
    /// How long a client may send and read nothing.
    private static let idleSeconds: UInt32 = 10
    /// Lower than everything else.
    private static let priority: Int64 = 100

    private let loop: Loop
    private let answer: (Request, _ reply: @escaping (Response) -> Void) -> Void
    private var daemon: OpaquePointer?
    private var source: IOSource?
    private var timer: Timer?
    /// The open connections, by their descriptors, and when they are closed.
    private var deadlines: [Int32: Instant] = [:]
    /// The connections whose answer is being made.
    private var waiting: Set<OpaquePointer> = []
    /// The answers that are made and not yet sent.
    private var ready: [OpaquePointer: Response] = [:]

    /// Listens at `address`; `::` includes IPv4. `answer` is called for each request, and calls `reply` once, now or
    /// later.
    ///
    /// - Throws: `Errno`: EADDRINUSE if the port is taken, EADDRNOTAVAIL if the address is not this host's.
    public init(
        at address: SocketAddress, loop: Loop,
        answer: @escaping (Request, _ reply: @escaping (Response) -> Void) -> Void
    ) throws(Errno) {
        self.loop = loop
        self.answer = answer
        let listener = try TCPListener(at: address)
        timer = try loop.timer(priority: Self.priority) { [unowned self] in serve() }
        daemon = lbd_http_start(
            try listener.duplicate(),
            { context, connection, path, method, _, _, uploadSize, state in
                guard let context, let connection, let path, let method else { return lbd_http_no }
                let server = Unmanaged<Server>.fromOpaque(context).takeUnretainedValue()
                if let response = server.ready.removeValue(forKey: connection) {
                    return MHD_queue_response(connection, UInt32(response.status), response.pointer)
                }
                // The body of a request is read to its end and dropped: a client that is still sending would not see
                // the answer.
                if state?.pointee == nil {
                    state?.pointee = context
                    return lbd_http_yes
                }
                if let uploadSize, uploadSize.pointee > 0 {
                    uploadSize.pointee = 0
                    return lbd_http_yes
                }
                return server.dispatch(connection, String(cString: method), String(cString: path))
            },
            { context, connection, _, code in
                guard let context, let connection else { return }
                let server = Unmanaged<Server>.fromOpaque(context).takeUnretainedValue()
                server.ready[connection] = nil
                server.updateDeadline(of: lbd_http_socket(connection), isOpen: lbd_http_is_start(code) != 0)
            },
            Unmanaged.passUnretained(self).toOpaque(), UInt32(Self.connectionLimits.all),
            UInt32(Self.connectionLimits.perAddress), Self.requestBytes, Self.idleSeconds)
        guard daemon != nil else { throw Errno.last("serve HTTP on \(address)") }
        source = try loop.watch(lbd_http_epoll(daemon), for: .readable, priority: Self.priority) {
            [unowned self] _ in serve()
        }
    }

    deinit {
        // The source must go before the descriptor that it watches is closed.
        source = nil
        timer = nil
        // libmicrohttpd does not stop while a connection is suspended.
        for connection in waiting { MHD_resume_connection(connection) }
        if let daemon { MHD_stop_daemon(daemon) }
    }

    private func serve() {
        let now = loop.now
        for (descriptor, deadline) in deadlines where deadline <= now { Connected.end(descriptor) }
        _ = MHD_run(daemon)
        var next = deadlines.values.filter { $0 > now }.min()
        let milliseconds = lbd_http_wait(daemon)
        if milliseconds >= 0 {
            let due = loop.now.advanced(by: .milliseconds(milliseconds))
            next = min(next ?? due, due)
        }
        // What was answered meanwhile goes on at once: libmicrohttpd does not say that it has to.
        if !ready.isEmpty { next = loop.now }
        if let next { timer?.arm(at: next) } else { timer?.disarm() }
    }

    private func updateDeadline(of descriptor: Int32, isOpen: Bool) {
        deadlines[descriptor] = isOpen ? loop.now.advanced(by: Self.longestConnection) : nil
    }

    private func dispatch(_ connection: OpaquePointer, _ method: String, _ path: String) -> MHD_Result {
        guard let client = Connected.peer(of: lbd_http_socket(connection)) else { return lbd_http_no }
        func header(_ name: String) -> String? {
            lbd_http_header(connection, name).map { String(cString: $0) }
        }
        let request = Request(
            method: method, path: path, host: header("Host"), knownTag: header("If-None-Match"),
            client: client.address)
        waiting.insert(connection)
        MHD_suspend_connection(connection)
        answer(request) { [weak self] response in self?.reply(response, on: connection) }
        return lbd_http_yes
    }

    /// Goes on with a connection: libmicrohttpd asks for its answer again, and finds it in `ready`.
    private func reply(_ response: Response, on connection: OpaquePointer) {
        guard waiting.remove(connection) != nil else { return }
        ready[connection] = response
        MHD_resume_connection(connection)
        // Not at once: this may be called while libmicrohttpd runs.
        timer?.arm(at: loop.now)
    }
}

internal import CCurl
internal import EventLoop
internal import Glibc

/// Sends requests to the API server with libcurl's multi interface on the event loop. They share one HTTP/2 connection
/// if the server offers HTTP/2.
final class Transport {
    /// Called with the server's time, in seconds since 1970, for each head that contains it.
    var onDate: ((Int) -> Void)?
    /// Called with the text (PEM) of the server's certificate after the first transfer of each connection.
    var onCertificate: (([UInt8]) -> Void)? {
        didSet { try? template.set(CURLOPT_CERTINFO, 1) }
    }

    private let loop: Loop
    private let onEvent: (Client.Event) -> Void
    private let credentials: Credentials
    private let server: ServerURL
    private let template: EasyHandle
    private var certificates: Certificates
    private var tokenFile: CredentialFile?
    private var multi: UnsafeMutableRawPointer?
    private var transfers: [RequestID: Transfer] = [:]
    private var sources: [Int32: IOSource] = [:]
    private var sockets: Set<Int32> = []
    private var timer: Timer?
    private var next: Deferred?
    private var inbox: [Client.Event] = []
    /// Whether `drive` is calling libcurl. It delivers the events itself, and runs libcurl's timeout if that is due.
    private var isDriving = false
    private var isTimeoutDue = false

    /// How many requests may share an HTTP/2 connection.
    private static let streams = 250
    /// How many connections may be open. If the server speaks only HTTP/1.1, each request holds one: more than there
    /// are watches and writes at a time, so that slow writes keep neither a Lease nor a probe waiting.
    private static let connections = 96
    /// The most bytes that one read takes.
    private static let bufferBytes = 32 * 1024

    /// Initializes libcurl once for the process. A peer's reset must come as an error, not as a signal.
    private static let isPrepared: Bool = {
        signal(SIGPIPE, SIG_IGN)
        return curl_global_init(Int(CURL_GLOBAL_DEFAULT)) == CURLE_OK
    }()

    /// A transport without connections. `onEvent` gets the heads, bodies and ends of answers.
    init(
        loop: Loop, credentials: Credentials, onEvent: @escaping (Client.Event) -> Void
    ) throws(ConnectionError) {
        guard Self.isPrepared else { throw .library(action: "start", reason: "reason unknown") }
        self.loop = loop
        self.onEvent = onEvent
        self.credentials = credentials
        server = try ServerURL(credentials.server, tlsServerName: credentials.tlsServerName)
        template = try Self.template(credentials, server)
        certificates = Certificates(credentials)
        if case .tokenFile(let path) = credentials.identity {
            tokenFile = CredentialFile(path: path)
        }
        do {
            timer = try loop.timer { [unowned self] in drive(CURL_SOCKET_TIMEOUT, 0) }
            next = try loop.deferred { [unowned self] in
                deliver()
                readMessage()
            }
        } catch { throw .system(error) }
        let context = Unmanaged.passUnretained(self).toOpaque()
        try template.set(CURLOPT_CLOSESOCKETDATA, pointer: context)
        try template.set(CURLOPT_SOCKOPTDATA, pointer: context)
        multi = makeMulti()
    }

    deinit {
        close()
    }

    // MARK: Requests

    /// Sends a request. Its answer comes as events, never before this method returns.
    func send(_ request: Request) {
        do {
            var headers = ["Accept: application/json"]
            if let host = server.host {
                headers.append("Host: \(host)")
            }
            if let token = try token() {
                headers.append("Authorization: Bearer \(token)")
            }
            let transfer = try Transfer(
                request, copying: template, base: server.base, headers: headers, transport: self)
            try certificates.apply(to: transfer.handle)
            guard let multi, curl_multi_add_handle(multi, transfer.handle.pointer) == CURLM_OK else {
                throw ConnectionError.library(action: "add a transfer", reason: "out of memory")
            }
            transfers[request.id] = transfer
        } catch {
            receive(.finished(request.id, failure: "\(error)"))
        }
    }

    func cancel(_ id: RequestID) {
        guard let transfer = transfers.removeValue(forKey: id), let multi else { return }
        curl_multi_remove_handle(multi, transfer.handle.pointer)
    }

    /// Closes all connections at once. Nothing that is queued on them is sent.
    func closeConnections() {
        close()
        multi = makeMulti()
    }

    /// Closes all connections, for good.
    func close() {
        // This comes first: when libcurl closes a connection, it sends a farewell and whatever it still holds.
        for socket in sockets {
            SocketOptions.abort(socket)
        }
        if let multi {
            for transfer in transfers.values {
                curl_multi_remove_handle(multi, transfer.handle.pointer)
            }
            transfers = [:]
            curl_multi_cleanup(multi)
        }
        multi = nil
        for socket in sources.keys {
            unwatch(socket)
        }
        inbox = []
        timer?.disarm()
    }

    /// Keeps an event from a callback of libcurl until libcurl may be called again.
    func receive(_ event: Client.Event) {
        inbox.append(event)
        if !isDriving { next?.schedule() }
    }

    private func token() throws -> String? {
        let bytes: [UInt8]
        switch credentials.identity {
        case .token(let token): bytes = Array(token.utf8)
        case .tokenFile: bytes = try tokenFile?.contents() ?? []
        case .anonymous, .certificate: return nil
        }
        // It may end with a line break, which must not get into the header.
        return String(decoding: bytes.filter { $0 > 0x20 && $0 < 0x7f }, as: UTF8.self)
    }

    // MARK: libcurl

    /// Lets libcurl handle what is due on `socket`, then delivers the events.
    private func drive(_ socket: Int32, _ events: Int32) {
        guard let multi else { return }
        var running: Int32 = 0
        (isDriving, isTimeoutDue) = (true, false)
        curl_multi_socket_action(multi, socket, events, &running)
        // It asks for that after nearly all data on HTTP/2, and the loop's timer would cost more than the call does.
        if isTimeoutDue {
            // libcurl takes the timer to have fired, and does not cancel it.
            timer?.disarm()
            curl_multi_socket_action(multi, CURL_SOCKET_TIMEOUT, 0, &running)
        }
        isDriving = false
        deliver()
        readMessage()
    }

    private func deliver() {
        let events = inbox
        inbox = []
        for event in events {
            onEvent(event)
        }
    }

    /// Handles one finished transfer. That may change everything here, so the next one waits for another turn of the
    /// loop.
    private func readMessage() {
        var count: Int32 = 0
        guard let multi, let message = curl_multi_info_read(multi, &count), message.pointee.msg == CURLMSG_DONE,
            let easy = message.pointee.easy_handle, let transfer = Transfer.of(easy)
        else { return }
        if count > 0 { next?.schedule() }
        let failure = transfer.failure(lbd_curl_message_result(message))
        if let onCertificate, let text = lbd_curl_certificate(easy) { onCertificate(Array(String(cString: text).utf8)) }
        curl_multi_remove_handle(multi, easy)
        transfers[transfer.id] = nil
        onEvent(.finished(transfer.id, failure: failure))
    }

    private func makeMulti() -> UnsafeMutableRawPointer? {
        guard let multi = curl_multi_init() else { return nil }
        let context = Unmanaged.passUnretained(self).toOpaque()
        lbd_curlm_set_pointer(multi, CURLMOPT_SOCKETDATA, context)
        lbd_curlm_set_pointer(multi, CURLMOPT_TIMERDATA, context)
        lbd_curlm_set_socket_function(multi) { _, socket, interest, context, _ in
            Transport.from(context)?.watch(socket, interest)
            return 0
        }
        lbd_curlm_set_timer_function(multi) { _, milliseconds, context in
            Transport.from(context)?.arm(milliseconds)
            return 0
        }
        lbd_curlm_set_long(multi, CURLMOPT_PIPELINING, Int(CURLPIPE_MULTIPLEX))
        lbd_curlm_set_long(multi, CURLMOPT_MAX_CONCURRENT_STREAMS, Self.streams)
        lbd_curlm_set_long(multi, CURLMOPT_MAX_HOST_CONNECTIONS, Self.connections)
        lbd_curlm_set_long(multi, CURLMOPT_MAXCONNECTS, Self.connections)
        return multi
    }

    private static func from(_ context: UnsafeMutableRawPointer?) -> Transport? {
        context.map { Unmanaged<Transport>.fromOpaque($0).takeUnretainedValue() }
    }

    /// libcurl wants to know when `socket` is ready, or no longer wants to.
    private func watch(_ socket: Int32, _ interest: Int32) {
        var wanted: Readiness = []
        if interest == CURL_POLL_IN || interest == CURL_POLL_INOUT { wanted.insert(.readable) }
        if interest == CURL_POLL_OUT || interest == CURL_POLL_INOUT { wanted.insert(.writable) }
        guard !wanted.isEmpty else {
            unwatch(socket)
            return
        }
        if let source = sources[socket], (try? source.watch(for: wanted)) != nil { return }
        sources[socket] = try? loop.watch(socket, for: wanted) { [unowned self] ready in
            var events: Int32 = 0
            if ready.contains(.readable) { events |= CURL_CSELECT_IN }
            if ready.contains(.writable) { events |= CURL_CSELECT_OUT }
            if ready.contains(.failed) || ready.contains(.hungUp) { events |= CURL_CSELECT_ERR }
            drive(socket, events)
        }
    }

    /// libcurl also calls this from within the socket's own handler, then closes the socket or has it watched again.
    private func unwatch(_ socket: Int32) {
        sources.removeValue(forKey: socket)?.end()
    }

    /// libcurl wants to be called after this many milliseconds; -1 for never.
    private func arm(_ milliseconds: Int) {
        isTimeoutDue = milliseconds == 0
        if milliseconds < 0 {
            timer?.disarm()
        } else {
            timer?.arm(at: loop.now.advanced(by: .milliseconds(milliseconds)))
        }
    }

    fileprivate func opened(_ socket: Int32) {
        sockets.insert(socket)
        SocketOptions.watchPeer(socket)
    }

    fileprivate func closed(_ socket: Int32) {
        sockets.remove(socket)
        unwatch(socket)
        Glibc.close(socket)
    }

    /// The options that all requests have in common.
    private static func template(_ credentials: Credentials, _ server: ServerURL) throws(ConnectionError) -> EasyHandle
    {
        let handle = try EasyHandle()
        try handle.set(CURLOPT_PROTOCOLS_STR, "http,https")
        try handle.set(CURLOPT_HTTP_VERSION, Int(CURL_HTTP_VERSION_2TLS))
        // Requests wait for the first one's connection instead of opening their own.
        try handle.set(CURLOPT_PIPEWAIT, 1)
        try handle.set(CURLOPT_NOSIGNAL, 1)
        // Freeing a transfer must not wait for a name server.
        try handle.set(CURLOPT_QUICK_EXIT, 1)
        try handle.set(CURLOPT_PROXY, "")
        try handle.set(CURLOPT_PATH_AS_IS, 1)
        try handle.set(CURLOPT_USERAGENT, "lbd")
        try handle.set(CURLOPT_BUFFERSIZE, bufferBytes)
        try handle.set(CURLOPT_CONNECTTIMEOUT_MS, 5_000)
        try handle.set(CURLOPT_SSLVERSION, Int(CURL_SSLVERSION_TLSv1_2))
        try handle.set(CURLOPT_CA_CACHE_TIMEOUT, 0)
        // A resumed session keeps the certificates of its first connection.
        try handle.set(CURLOPT_SSL_SESSIONID_CACHE, 0)
        if credentials.certificateAuthority != nil {
            // By default libcurl trusts the system's authorities besides the named one.
            try handle.clear(CURLOPT_CAPATH)
            try handle.clear(CURLOPT_CAINFO)
        }
        if credentials.skipsVerification {
            try handle.set(CURLOPT_SSL_VERIFYPEER, 0)
            try handle.set(CURLOPT_SSL_VERIFYHOST, 0)
        }
        if let connectTo = server.connectTo {
            try handle.set(CURLOPT_CONNECT_TO, list: [connectTo])
        }
        lbd_curl_set_sockopt_function(handle.pointer) { context, socket, _ in
            Transport.from(context)?.opened(socket)
            return CURL_SOCKOPT_OK
        }
        lbd_curl_set_close_function(handle.pointer) { context, socket in
            Transport.from(context)?.closed(socket)
            return 0
        }
        return handle
    }
}

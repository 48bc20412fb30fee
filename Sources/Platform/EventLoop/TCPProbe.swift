internal import Glibc
public import System
public import Wire

/// One TCP connection attempt. With a request, it also reads how the reply begins. Releasing it ends the attempt.
public final class TCPProbe {
    /// How much of a reply is waited for: `HTTP/1.1 200`.
    private static let replyBytes = 12
    /// After the sockets, so that a reply that has arrived is read before its deadline is judged.
    private static let timerPriority: Int64 = 10
    /// This host lacks descriptors or memory, which says nothing about the peer.
    private static let shortages: Set<Int32> = [EMFILE, ENFILE, ENOMEM, ENOBUFS, ENOSPC]
    private static let retryInterval = Duration.seconds(1)

    private let peer: SocketAddress
    private let options: TCPOptions
    private var socket: TCPSocket?
    private var source: IOSource?
    private var timer: Timer?
    private let request: [UInt8]
    private let awaitsClose: Bool
    private var hasAsked = false
    private var reply: [UInt8] = []
    private var result: Result<String, Errno>?

    /// Begins to connect.
    public convenience init(_ peer: SocketAddress, request: String = "", options: TCPOptions = TCPOptions()) {
        self.init(peer, request: Array(request.utf8), awaitsClose: false, options: options)
    }

    /// Begins to connect, then closes this side and waits for the server to send something or close too. Only its
    /// program can do that, while its kernel alone completes the handshake.
    public convenience init(awaitingCloseBy peer: SocketAddress, options: TCPOptions) {
        self.init(peer, request: [], awaitsClose: true, options: options)
    }

    private init(_ peer: SocketAddress, request: [UInt8], awaitsClose: Bool, options: TCPOptions) {
        (self.peer, self.options, self.request, self.awaitsClose) = (peer, options, request, awaitsClose)
        connect()
    }

    /// Forgets the result, so that `wait` sends the request on the same connection again. If the last reply did not
    /// arrive in one piece, the result is a part of that one.
    package func reset() { (source, hasAsked, reply, result) = (nil, false, [], nil) }

    private func connect() {
        reset()
        do throws(Errno) {
            socket = try TCPSocket(connectingTo: peer, with: options)
        } catch {
            result = .failure(error)
        }
    }

    deinit {
        // The source must go before the socket that it watches is closed.
        source = nil
    }

    /// This host's end of the connection; nil if the attempt could not begin.
    public var localAddress: SocketAddress? { try? socket?.localAddress() }

    /// Whether the handshake is complete, and a reply is or was awaited.
    public var isConnected: Bool { hasAsked }

    /// How it stands now, for a caller that does not want to be woken. One that is still under way has failed. It is
    /// nil if this host lacked the descriptors or the memory for the attempt.
    public var outcome: ConnectOutcome? {
        guard let result = advance() else { return .failed }
        return Self.outcome(of: result)
    }

    /// What `result` says about the peer.
    static func outcome(of result: Result<String, Errno>) -> ConnectOutcome? {
        if case .failure(let error) = result, Self.shortages.contains(error.code) { return nil }
        return ConnectOutcome(result)
    }

    /// Calls `finish` once, with the reply; that is empty without a request. After `timeout` the error is ETIMEDOUT. If
    /// the result is known already, as it often is on loopback, the call comes before this returns. While this host
    /// lacks the descriptors or the memory for the attempt, it is repeated and `finish` is not called.
    public func wait(on loop: Loop, timeout: Duration? = nil, finish: @escaping (Result<String, Errno>) -> Void) {
        let end = { [unowned self] (result: Result<String, Errno>) in
            source?.end()
            timer?.disarm()
            if case .failure(let error) = result, Self.shortages.contains(error.code) {
                timer = try? loop.timer { [unowned self] in
                    connect()
                    wait(on: loop, timeout: timeout, finish: finish)
                }
                if let timer { return timer.arm(at: loop.now.advanced(by: Self.retryInterval)) }
            }
            finish(result)
        }
        if let result = advance() { return end(result) }
        do throws(Errno) {
            source = try loop.watch(socket?.rawValue ?? -1, for: hasAsked ? .readable : .writable) { [unowned self] _ in
                if let result = advance() { end(result) }
            }
            guard let timeout else { return }
            timer = try loop.timer(priority: Self.timerPriority) { end(.failure(Errno(ETIMEDOUT, "connect"))) }
            timer?.arm(at: loop.now.advanced(by: timeout))
        } catch {
            end(.failure(error))
        }
    }

    private func advance() -> Result<String, Errno>? {
        guard result == nil else { return result }
        do throws(Errno) {
            if hasAsked { try receive() } else { try sendRequestIfConnected() }
        } catch {
            result = .failure(error)
        }
        return result
    }

    private func sendRequestIfConnected() throws(Errno) {
        var writable = pollfd(fd: socket?.rawValue ?? -1, events: Int16(POLLOUT), revents: 0)
        guard poll(&writable, 1, 0) > 0 else { return }
        try socket?.finishConnecting()
        if awaitsClose {
            hasAsked = true
            try socket?.finishSending()
        } else if request.isEmpty {
            result = .success("")
        } else {
            hasAsked = try socket?.send(request[...]) != 0
        }
        if hasAsked { try source?.watch(for: .readable) }
    }

    private func receive() throws(Errno) {
        var buffer = [UInt8](repeating: 0, count: 1_024)
        guard let count = try socket?.receive(into: &buffer) else { return }
        reply += buffer[..<count]
        guard count == 0 || awaitsClose || reply.count >= Self.replyBytes else { return }
        result = .success(String(decoding: reply.prefix(Self.replyBytes), as: UTF8.self))
    }
}

extension ConnectOutcome {
    /// The outcome of a `TCPProbe` with this result.
    public init(_ result: Result<String, Errno>) {
        switch result {
        case .success: self = .accepted
        case .failure(let error): self = error.code == ECONNREFUSED ? .refused : .failed
        }
    }
}

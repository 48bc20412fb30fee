import EventLoop
import System

/// One try to connect to a program on this host and, if there is a request, to hear how its answer begins.
final class ConnectionCheck {
    /// How much of an answer is waited for: `HTTP/1.1 200`.
    private static let answerLength = 12

    private let socket: TCPSocket
    private let request: [UInt8]
    private let tell: (Result<String, Errno>) -> Void
    private var source: IOSource?
    private var hasAsked = false
    private var answer: [UInt8] = []

    /// A try with `socket`, which is connecting. `tell` is called once.
    init(_ socket: consuming TCPSocket, request: String = "", tell: @escaping (Result<String, Errno>) -> Void) {
        self.socket = socket
        self.request = Array(request.utf8)
        self.tell = tell
    }

    deinit {
        // The source must go before the socket that it watches is closed.
        source = nil
    }

    /// Begins. This is not in `init`, because Swift 6.0's optimizer crashes on an initializer that takes over a socket
    /// and throws.
    ///
    /// - Throws: `Errno` if no process listens (ECONNREFUSED), or if the loop cannot add a source.
    func open(on loop: Loop) throws(Errno) {
        // On the loopback interface, connect(2) returns when the server's kernel has answered: no need to wake for
        // that.
        try ask()
        source = try loop.watch(socket.rawValue, for: hasAsked ? .readable : .writable) { [unowned self] _ in serve() }
    }

    private func serve() {
        do throws(Errno) {
            if hasAsked { return try receive() }
            try ask()
            if request.isEmpty { return end(.success("")) }
            if hasAsked { try source?.watch(for: .readable) }
        } catch {
            end(.failure(error))
        }
    }

    /// Sends the request, unless the connection is still being made: a busy server's queue may be full.
    private func ask() throws(Errno) {
        try socket.finishConnecting()
        if !request.isEmpty { hasAsked = try socket.send(request[...]) > 0 }
    }

    private func receive() throws(Errno) {
        var buffer = [UInt8](repeating: 0, count: 1_024)
        guard let count = try socket.receive(into: &buffer) else { return }
        answer += buffer[..<count]
        guard count == 0 || answer.count >= Self.answerLength else { return }
        end(.success(String(decoding: answer.prefix(Self.answerLength), as: UTF8.self)))
    }

    private func end(_ result: Result<String, Errno>) {
        source?.end()
        tell(result)
    }
}

internal import EventLoop
internal import System
internal import Wire

/// The UDP port by which a `NameQuery` is sent.
final class NamePort {
    private let socket: UDPSocket
    private var source: IOSource?

    init(_ socket: consuming UDPSocket) {
        self.socket = socket
    }

    deinit {
        // The source must go before the socket that it watches is closed.
        source = nil
    }

    /// A port of the kernel's choice, whose datagrams go to `onAnswer`.
    static func open(on loop: Loop, onAnswer: @escaping (ArraySlice<UInt8>) -> Void) throws(Errno) -> NamePort {
        let port = NamePort(try UDPSocket(at: SocketAddress(.v4(.unspecified), port: 0)))
        port.source = try loop.watch(port.socket.rawValue, for: .readable) { [unowned port] _ in
            // The longest answer by UDP (RFC 1035 section 4.2.1).
            var buffer = [UInt8](repeating: 0, count: 512)
            if let reception = try? port.socket.receive(into: &buffer) { onAnswer(buffer.prefix(reception.count)) }
        }
        return port
    }

    func send(_ query: NameQuery, to server: IPv4Address) throws(Errno) {
        try socket.send(query.bytes, to: SocketAddress(.v4(server), port: 53))
    }
}

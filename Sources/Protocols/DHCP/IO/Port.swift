internal import EventLoop
internal import System
internal import Wire

/// What a client needs of one interface to talk to DHCP servers: those in the network by a packet socket, and one on
/// this host, such as Pi-hole's, by the kernel.
final class Port {
    private let index: UInt32
    private let socket: PacketSocket
    private let handler: (ArraySlice<UInt8>) -> Void
    private var source: IOSource?
    private var buffer = [UInt8](repeating: 0, count: Frame.maximumLength)

    /// It hears what servers send to clients, here too: a socket for IPv4's frames alone would miss what leaves this
    /// host.
    init(_ loop: Loop, _ index: UInt32, handler: @escaping (ArraySlice<UInt8>) -> Void) throws(Errno) {
        self.index = index
        self.handler = handler
        socket = try PacketSocket(etherType: PacketSocket.everyType, interfaceIndex: index, filter: Filter.replies)
        source = try loop.watch(socket.rawValue, for: .readable) { [unowned self] _ in receive() }
    }

    deinit {
        // Before the socket that it borrows is closed.
        source = nil
    }

    func send(_ frame: Frame) throws(Errno) {
        var writer = ByteWriter(capacity: 512)
        frame.write(to: &writer)
        try socket.send(writer.bytes)
        // It fails where no server runs on this host, as on most.
        try? sendHere(frame.message)
    }

    private func sendHere(_ message: Message) throws(Errno) {
        let socket = try OwnHostSocket(port: Frame.serverPort, interfaceIndex: index)
        var writer = ByteWriter(capacity: 512)
        message.write(to: &writer)
        try socket.send(writer.bytes)
    }

    private func receive() {
        // A packet that cannot be read is no offer.
        guard let reception = try? socket.receive(into: &buffer), reception.interfaceIndex == index else { return }
        handler(buffer[..<min(reception.count, buffer.count)])
    }
}

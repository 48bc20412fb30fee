internal import EventLoop
internal import System
internal import Wire

/// Identifies a port: there is one for each interface and address family.
struct PortID: Hashable, Comparable {
    var interfaceIndex: UInt32
    var family: AddressFamily

    static func < (left: PortID, right: PortID) -> Bool {
        (left.interfaceIndex, left.family.bitWidth) < (right.interfaceIndex, right.family.bitWidth)
    }
}

/// The packet socket of one interface: receives the frames that the filter accepts, and sends frames.
final class PacketPort {
    /// The most frames that are read in one go: far more than wait on a busy LAN, and handled in a few milliseconds.
    private static let waitingLimit = 256

    private static let types: Set<PacketSocket.PacketType> = [.broadcast, .host, .multicast]

    private let index: UInt32
    private let socket: PacketSocket
    private let handler: (ArraySlice<UInt8>) -> Void
    private let onError: (Errno) -> Void
    private var source: IOSource?
    private var incoming = [UInt8](repeating: 0, count: NeighborFrame.maximumLength)
    private var outgoing = ByteWriter(capacity: NeighborFrame.maximumLength)

    /// A port on the interface `index` that uses `socket`; `handler` gets each frame, and `onError` each error in
    /// receiving.
    init(
        _ loop: Loop, index: UInt32, socket: consuming PacketSocket, handler: @escaping (ArraySlice<UInt8>) -> Void,
        onError: @escaping (Errno) -> Void
    ) throws(Errno) {
        self.index = index
        self.handler = handler
        self.onError = onError
        self.socket = socket
        source = try loop.watch(self.socket.rawValue, for: .readable) { [unowned self] _ in receiveOneFrame() }
    }

    deinit {
        // The source must go before the socket that it watches is closed.
        source = nil
    }

    /// The socket's file descriptor, for the service manager to keep open over a restart.
    var descriptor: Int32 { socket.rawValue }

    func setFilter(_ filter: Filter) throws(Errno) { try socket.setFilter(filter.instructions) }

    func send(_ frame: Frame) throws(Errno) {
        outgoing.removeAll()
        frame.write(to: &outgoing)
        try socket.send(outgoing.bytes)
    }

    /// Reads the frames that are waiting, up to `waitingLimit`.
    func receiveQueuedFrames() {
        for _ in 0..<Self.waitingLimit where !receiveOneFrame() { break }
    }

    /// Reads one frame only. The loop calls again while more are queued, so other sources get their turn, and a reply
    /// leaves without another system call before it.
    ///
    /// - Returns: Whether there was a frame.
    @discardableResult
    private func receiveOneFrame() -> Bool {
        do throws(Errno) {
            guard let reception = try socket.receive(into: &incoming) else { return false }
            // A VLAN's frame also arrives on the interface below it, and a promiscuous interface receives frames for
            // other hosts.
            guard reception.interfaceIndex == index, Self.types.contains(reception.packetType) else { return true }
            handler(incoming[..<reception.count])
            return true
        } catch {
            onError(error)
            return false
        }
    }
}

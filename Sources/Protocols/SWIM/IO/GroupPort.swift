internal import EventLoop
internal import System
internal import Wire

/// Receives what is sent to a multicast group, on the interfaces that it is given. It uses the same port number as the
/// members' port, so it must be opened after that one.
///
/// A steady stream of packets does not wake the process for each one. After something was read, the next packets wait
/// until `receive` is called or `rest` is over. Each is reported with its age.
final class GroupPort {
    private let loop: Loop
    private let restNanoseconds: Int64
    private let group: SocketAddress
    private let onDatagram: (ArraySlice<UInt8>, SocketAddress, _ ageNanoseconds: Int64) -> Void
    private var timer: Timer?
    private var socket: Socket?
    private var interfaces: Set<UInt32> = []
    private var wanted: Set<UInt32> = []
    private var isOpen = false
    private var incoming = [UInt8](repeating: 0, count: TransportLimit.datagramBytes)

    private final class Socket {
        let datagrams: UDPSocket
        var source: IOSource?

        init(at address: SocketAddress) throws(Errno) {
            datagrams = try UDPSocket(at: address)
            try datagrams.tellAges()
        }

        deinit {
            // Before the socket that it borrows is closed.
            source = nil
        }
    }

    /// A port for `group` that hears nothing yet. For `rest` after a read, new packets do not wake the process.
    /// `onDatagram` gets each datagram with its source and age.
    ///
    /// - Throws: `Errno` if the loop takes no timer.
    init(
        _ loop: Loop, group: SocketAddress, rest: Duration,
        onDatagram: @escaping (ArraySlice<UInt8>, SocketAddress, _ ageNanoseconds: Int64) -> Void
    ) throws(Errno) {
        self.loop = loop
        self.group = group
        restNanoseconds = rest.nanoseconds
        self.onDatagram = onDatagram
        timer = try loop.timer { [unowned self] in
            if !receive() { socket?.source?.resume() }
        }
    }

    /// Begins to listen.
    func open() {
        isOpen = true
        joinGroup(on: wanted)
    }

    /// Joins the group on exactly these interfaces from now on. An interface that fails is left out, and tried again at
    /// the next call.
    func joinGroup(on wanted: Set<UInt32>) {
        self.wanted = wanted
        // Closing the socket leaves the group on all interfaces. It is not known whether an interface that went away
        // and came back is still joined.
        guard isOpen, wanted != interfaces || socket == nil else { return }
        socket = nil
        interfaces = []
        guard !wanted.isEmpty else { return }
        do throws(Errno) {
            let opened = try Socket(at: group)
            for index in wanted.sorted() where (try? opened.datagrams.join(group.address, on: index)) != nil {
                interfaces.insert(index)
            }
            opened.source = try loop.watch(opened.datagrams.rawValue, for: .readable) { [unowned self] _ in
                receive()
            }
            socket = opened
        } catch {
            socket = nil
        }
    }

    /// Reads what waits, up to a limit. Returns whether there was anything.
    @discardableResult
    func receive() -> Bool {
        var isEmpty = true
        for _ in 0..<TransportLimit.datagramsPerTurn {
            guard let socket, let reception = try? socket.datagrams.receive(into: &incoming) else { break }
            isEmpty = false
            onDatagram(incoming[..<reception.count], reception.source, reception.ageNanoseconds)
        }
        guard !isEmpty else { return false }
        socket?.source?.suspend()
        timer?.arm(at: loop.now.advanced(byNanoseconds: restNanoseconds))
        return true
    }
}

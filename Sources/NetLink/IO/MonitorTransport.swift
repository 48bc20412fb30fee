internal import CLinux
public import EventLoop
internal import Glibc
public import System
internal import Wire

/// Reports every change to the machine's interfaces as it happens, without polling: a `Monitor` on a netlink socket.
public final class MonitorTransport {
    /// Called with a description of each problem; the monitor recovers by itself.
    public var onProblem: (String) -> Void = { _ in }
    /// Called after `onChange` when a link's frames take another path, for example after a change of a bond's active
    /// slave: every address must be announced anew.
    public var onNotifyPeers: () -> Void = {}
    /// Every interface, ascending by index; empty until the kernel's first list is complete.
    public private(set) var interfaces: [Interface] = []

    /// How many datagrams are read before other event sources get their turn.
    private static let datagramsPerWakeup = 64
    /// The most bytes that the kernel may queue for this socket: about a thousand changes at once.
    private static let receiveBufferBytes: Int32 = 1 << 20
    /// The largest datagram of a dump (linux/netlink.h: NLMSG_GOODSIZE, or 32 KiB for a reader that asks for more).
    private static let datagramBytes = 32768

    private let loop: Loop
    private let socket: NetlinkSocket
    private let onChange: ([Interface]) -> Void
    private var monitor = Monitor()
    // The monitor uses no random numbers, so the seed does not matter.
    private var rng = PRNG(seed: 0)
    private var buffer = [UInt8](repeating: 0, count: MonitorTransport.datagramBytes)
    private var source: IOSource?
    private var timer: Timer?
    private var hasChanged = false
    private var hasTold = false
    private var notifiesPeers = false

    /// Starts watching; `onChange` gets every interface, ascending by index, from `loop` once the first list is
    /// complete and then after each change: once for all changes that came together.
    ///
    /// - Throws: `Errno` if the kernel gives no socket.
    public init(loop: Loop, onChange: @escaping ([Interface]) -> Void) throws(Errno) {
        self.loop = loop
        self.onChange = onChange
        socket = try NetlinkSocket(
            groups: UInt32(RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR),
            receiveBufferBytes: Self.receiveBufferBytes)
        source = try loop.watch(socket.rawValue, for: .readable) { [unowned self] _ in receive() }
        timer = try loop.timer { [unowned self] in
            handle(.timer)
            runPendingCallbacks()
        }
        handle(.started)
    }

    deinit {
        // The source must go before the socket that it watches is closed.
        source = nil
    }

    private func receive() {
        for _ in 0..<Self.datagramsPerWakeup {
            do throws(Errno) {
                guard let reception = try socket.receive(into: &buffer) else { break }
                // Any process may send to a netlink socket; only the kernel is believed.
                guard reception.senderPortID == 0 else { continue }
                if reception.count > buffer.count {
                    handle(.overrun)
                } else {
                    handle(.received(buffer[..<reception.count]))
                }
            } catch {
                if error.code != ENOBUFS { onProblem("\(error)") }
                handle(.overrun)
                break
            }
        }
        runPendingCallbacks()
    }

    private func handle(_ event: Monitor.Event) {
        for directive in monitor.handle(event, at: loop.now, using: &rng) {
            switch directive {
            case .request(let bytes): send(bytes)
            case .changed: hasChanged = true
            case .notifyPeers: notifiesPeers = true
            case .wake(let instant): timer?.arm(at: instant)
            case .failed(let error): onProblem("\(error)")
            }
        }
    }

    /// A request that cannot be sent stays unanswered, and the monitor asks again.
    private func send(_ request: [UInt8]) {
        do throws(Errno) {
            try socket.send(request)
        } catch {
            onProblem("\(error)")
        }
    }

    private func runPendingCallbacks() {
        reportInterfacesIfChanged()
        guard notifiesPeers else { return }
        notifiesPeers = false
        onNotifyPeers()
    }

    private func reportInterfacesIfChanged() {
        guard hasChanged else { return }
        hasChanged = false
        let current = monitor.interfaces
        guard !hasTold || current != interfaces else { return }
        hasTold = true
        interfaces = current
        onChange(current)
    }
}

public import EventLoop
public import System
public import Wire

/// Executes a `Resolver`'s directives. It has a packet socket for each interface and address family with a query, which
/// closes after a while without queries.
public final class ResolverTransport {
    /// Closing a packet socket takes a thread, so it is kept for the queries that recur about every ten seconds.
    private static let lingerTime = Duration.seconds(15)
    /// The same for one that overhears requests. That is enough for a query that recurs each second.
    private static let overhearingLingerTime = Duration.seconds(2)

    private let loop: Loop
    private let onReport: (Resolver.Report) -> Void
    private var resolver = Resolver()
    private var timer: Timer?
    private var closer: Timer?
    private var ports: [PortID: PacketPort] = [:]
    /// Set only after a query without replies, since each overheard request wakes the process.
    private var isOverhearing = false

    /// The addresses for which other hosts' requests are received while queries get no reply.
    public var overheard: [AddressRange] = []

    /// The last sender of such a request.
    public var lastAsker: ScopedAddress? { resolver.lastAsker }

    /// A resolver without queries; their results go to `onReport`.
    ///
    /// - Throws: `Errno` if the loop cannot add a timer.
    public init(loop: Loop, onReport: @escaping (Resolver.Report) -> Void) throws(Errno) {
        self.loop = loop
        self.onReport = onReport
        timer = try loop.timer { [unowned self] in
            receiveWaiting()
            runResolver(on: .timer)
            closer?.arm(at: loop.now.advanced(by: isOverhearing ? Self.overhearingLingerTime : Self.lingerTime))
        }
        closer = try loop.timer(slack: .seconds(1)) { [unowned self] in closeUnusedPorts() }
    }

    /// Sets the interfaces that frames can be sent on; replaces the previous ones.
    public func update(interfaces: [UInt32: Resolver.LocalInterface]) {
        runResolver(on: .interfaces(interfaces))
        for id in ports.keys where interfaces[id.interfaceIndex] == nil { ports[id] = nil }
    }

    /// Starts to resolve an address to the MAC addresses of the hosts that have it.
    public func resolve(_ target: ScopedAddress) { runResolver(on: .ask(target)) }

    /// Reads the replies that wait in the sockets.
    public func receiveWaiting() {
        for (id, port) in ports where resolver.isAsking(on: id.interfaceIndex) { port.receiveQueuedFrames() }
    }

    private func runResolver(on event: Resolver.Event) {
        for directive in resolver.handle(event, at: loop.now) {
            switch directive {
            case .send(let frame, for: let target): send(frame, for: target)
            case .wake(at: let instant): timer?.arm(at: instant)
            case .report(let report):
                if case .ended(_, answers: []) = report, !isOverhearing, !overheard.isEmpty {
                    // The next query opens a socket with the wider filter.
                    closeUnusedPorts()
                    isOverhearing = ports.isEmpty
                }
                onReport(report)
            }
        }
    }

    private func send(_ frame: Frame, for target: ScopedAddress) {
        do throws(Errno) {
            try openPortIfNeeded(PortID(interfaceIndex: target.interfaceIndex, family: target.address.family)).send(
                frame)
        } catch { runResolver(on: .unsent(target)) }
    }

    private func openPortIfNeeded(_ id: PortID) throws(Errno) -> PacketPort {
        if let port = ports[id] { return port }
        let port = try PacketPort(
            loop, index: id.interfaceIndex,
            socket: try PacketSocket(
                etherType: id.family.etherType, interfaceIndex: id.interfaceIndex,
                filter: Filter.answers(of: id.family, andRequestsFor: isOverhearing ? overheard : []).instructions),
            handler: { [unowned self] frame in runResolver(on: .received(frame, on: id.interfaceIndex)) },
            // A receive error counts as no reply.
            onError: { _ in })
        ports[id] = port
        return port
    }

    private func closeUnusedPorts() {
        for id in ports.keys where !resolver.isAsking(on: id.interfaceIndex) { ports[id] = nil }
        if ports.isEmpty { isOverhearing = false }
    }
}

public import EventLoop
public import System
internal import Wire

/// Carries out the directives of a `Client`. It has a packet socket, so that it does not disturb the host's own DHCP
/// client, which has the port.
public final class ClientTransport {
    private let loop: Loop
    private let onReport: (Client.Report) -> Void
    private var client = Client()
    private var rng: PRNG
    private var timer: Timer?
    private var cleaner: Deferred?
    private var ports: [UInt32: Port] = [:]
    private var namePort: NamePort?
    private var events = Mailbox<Client.Event>()
    /// Called with why a question cannot be sent, and with nil once one can.
    public var onProblem: (Errno?) -> Void = { _ in }

    /// A client that has asked nothing yet. `onReport` gets what it reports.
    ///
    /// - Throws: `Errno` if the kernel has no random numbers, or the loop takes no timer.
    public init(loop: Loop, onReport: @escaping (Client.Report) -> Void) throws(Errno) {
        self.loop = loop
        self.onReport = onReport
        rng = PRNG(seed: try Random.seed())
        timer = try loop.timer { [unowned self] in handle(.timer) }
        // Deferred, because the last lease may end in a handler of a port.
        cleaner = try loop.deferred { [unowned self] in if client.isIdle { (ports, namePort) = ([:], nil) } }
    }

    /// Passes an event to the client. Events that arrive while directives are carried out wait until those are done.
    public func handle(_ event: Client.Event) {
        events.append(event)
        while let event = events.begin() {
            for directive in client.handle(event, at: loop.now, using: &rng) { carryOut(directive) }
            events.end()
        }
        if client.isIdle, !ports.isEmpty { cleaner?.schedule() }
    }

    private func carryOut(_ directive: Client.Directive) {
        switch directive {
        case .send(let frame, on: let index): send(frame, on: index)
        case .ask(let query, of: let server):
            // Without an answer the lease goes on.
            namePort = namePort ?? (try? NamePort.open(on: loop) { [unowned self] in handle(.nameAnswer($0)) })
            try? namePort?.send(query, to: server)
        case .wake(at: let instant): timer?.arm(at: instant)
        case .report(let report): onReport(report)
        }
    }

    private func send(_ frame: Frame, on index: UInt32) {
        do throws(Errno) {
            try port(index).send(frame)
            onProblem(nil)
        } catch {
            // The question is put again later.
            onProblem(error)
        }
    }

    private func port(_ index: UInt32) throws(Errno) -> Port {
        if let port = ports[index] { return port }
        let port = try Port(loop, index) { [unowned self] frame in handle(.received(frame, on: index)) }
        ports[index] = port
        return port
    }
}

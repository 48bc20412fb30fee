public import EventLoop
public import System
public import Wire

/// Carries out the directives of a `Survey`. It has a packet socket on each interface, so that it does not disturb the
/// host's own DHCP client, which has the port.
public final class SurveyTransport {
    /// The outcome of a survey.
    public struct Result: Hashable, Sendable {
        /// The offers, ascending.
        public var offers: [Offer]
        /// The interfaces, by index, on which no question could be sent.
        public var unasked: [UInt32]
        /// Why the last failed question could not be sent; nil if `unasked` is empty.
        public var error: Errno?

        /// A result.
        public init(offers: [Offer], unasked: [UInt32] = [], error: Errno? = nil) {
            self.offers = offers
            self.unasked = unasked
            self.error = error
        }
    }

    private let loop: Loop
    private let onEnd: (Result) -> Void
    private var survey: Survey
    private var rng: PRNG
    private var timer: Timer?
    private var cleaner: Deferred?
    private var ports: [UInt32: Port] = [:]
    private var error: Errno?

    /// A survey that has asked nothing yet. `onEnd` gets its outcome, once. `needsServer` is as in `Survey`.
    ///
    /// - Throws: `Errno` if the kernel has no random numbers, or the loop takes no timer.
    public init(loop: Loop, needsServer: Bool = false, onEnd: @escaping (Result) -> Void) throws(Errno) {
        self.loop = loop
        self.onEnd = onEnd
        survey = Survey(needsServer: needsServer)
        rng = PRNG(seed: try Random.seed())
        timer = try loop.timer { [unowned self] in handle(.timer) }
        // Deferred, because the survey may end in a handler of one of these ports.
        cleaner = try loop.deferred { [unowned self] in ports = [:] }
    }

    /// Asks on these interfaces, by index, each with its MAC address.
    public func start(on interfaces: [UInt32: MACAddress]) {
        handle(.start(interfaces))
    }

    private func handle(_ event: Survey.Event) {
        for directive in survey.handle(event, at: loop.now, using: &rng) {
            switch directive {
            case .send(let frame, on: let index): send(frame, on: index)
            case .wake(at: let instant): timer?.arm(at: instant)
            case .ended(let offers, let unasked):
                cleaner?.schedule()
                onEnd(Result(offers: offers, unasked: unasked, error: unasked.isEmpty ? nil : error))
            }
        }
    }

    private func send(_ frame: Frame, on index: UInt32) {
        do throws(Errno) {
            try port(index).send(frame)
        } catch {
            self.error = error
            handle(.unsent(on: index))
        }
    }

    private func port(_ index: UInt32) throws(Errno) -> Port {
        if let port = ports[index] { return port }
        let port = try Port(loop, index) { [unowned self] frame in handle(.received(frame, on: index)) }
        ports[index] = port
        return port
    }
}

public import EventLoop
internal import System
internal import Wire

/// The daemon's connection to the API server: a `Client` with its Transport, a timer and randomness. The closures are
/// called from the event loop or from within the methods below, never while the initializer runs.
public final class Connection {
    /// How late the timer may fire. The waits last seconds, so none needs a wake-up of its own.
    private static let timerSlack = Duration.milliseconds(80)

    private let loop: Loop
    private let onChange: (Change) -> Void
    private let onOutcome: (UInt64, Outcome) -> Void
    private var client: Client
    private var rng: PRNG
    private var transport: Transport?
    private var timer: Timer?
    private var events = Mailbox<Client.Event>()
    private var calls: [UInt64: (Reply?) -> Void] = [:]
    /// Calls are numbered from the top, and writes from the bottom.
    private var lastCall = UInt64.max

    /// Begins to follow the kinds that `configuration` names.
    ///
    /// - Parameters:
    ///   - onChange: the cluster changed, or a list is complete.
    ///   - onOutcome: the write of this number ended.
    /// - Throws: `ConnectionError` if the credentials cannot be used at all. If the server cannot be reached or rejects
    ///   them, `Change.interrupted` says so, and the connection is tried again.
    public init(
        loop: Loop, credentials: Credentials, configuration: Client.Configuration = Client.Configuration(),
        onChange: @escaping (Change) -> Void, onOutcome: @escaping (UInt64, Outcome) -> Void
    ) throws(ConnectionError) {
        self.loop = loop
        self.onChange = onChange
        self.onOutcome = onOutcome
        client = Client(configuration)
        do {
            rng = PRNG(seed: try Random.seed())
            timer = try loop.timer(slack: Self.timerSlack) { [unowned self] in handle(.timer) }
        } catch { throw .system(error) }
        try use(credentials)
    }

    /// See `Client.droppedCount`.
    public var droppedCount: UInt64 { client.droppedCount }

    /// Switches to other credentials, perhaps of another server: closes all connections and begins anew.
    ///
    /// - Throws: `ConnectionError` if they cannot be used at all; the old ones then stay in use.
    public func use(_ credentials: Credentials) throws(ConnectionError) {
        let transport = try Transport(loop: loop, credentials: credentials) { [unowned self] in handle($0) }
        self.transport?.close()
        self.transport = transport
        handle(.start)
    }

    /// Sends a write, once, now. Its outcome carries `number`, which must not be in use.
    public func write(_ number: UInt64, _ write: Write) {
        handle(.write(number, write, wallTime: WallTime.now()))
    }

    /// Sends a request, once, now. `completion` gets nil if there is no complete answer within 10 s.
    public func call(_ call: APICall, completion: @escaping (Reply?) -> Void) {
        lastCall -= 1
        calls[lastCall] = completion
        handle(.call(lastCall, call))
    }

    /// Closes all connections before another byte leaves on them, and begins anew. Writes under way end as unanswered.
    public func dropConnections(reason: String) {
        handle(.dropConnections(reason: reason))
    }

    /// Passes an event to the Client. Events that arrive while directives are carried out wait until those are done.
    private func handle(_ event: Client.Event) {
        events.append(event)
        while let event = events.begin() {
            for directive in client.handle(event, at: loop.now, using: &rng) { carryOut(directive) }
            events.end()
        }
    }

    private func carryOut(_ directive: Client.Directive) {
        // After `close` no closure is called.
        guard let transport else { return }
        switch directive {
        case .send(let request): transport.send(request)
        case .cancel(let id): transport.cancel(id)
        case .closeConnections: transport.closeConnections()
        case .wake(let instant?): timer?.arm(at: instant)
        case .wake(nil): timer?.disarm()
        case .tell(let change): onChange(change)
        case .replied(let number, let reply): calls.removeValue(forKey: number)?(reply)
        case .wrote(let number, _) where number >= lastCall: calls.removeValue(forKey: number)?(nil)
        case .wrote(let number, let outcome): onOutcome(number, outcome)
        }
    }
}

import KubeWatch
import Wire

/// One call of `Instance.handle`: the time and the randomness that it was given, the directives that it collects, and
/// what has to be judged anew because of the event.
struct Turn {
    let now: Instant
    var rng: PRNG
    private(set) var directives: [Directive] = []
    /// What the event has changed in the `ClusterView`.
    var changes: Set<ViewPart> = []
    private var events: [EventRecord] = []
    private var marked: Set<IPAddress> = []
    private var areAllMarked = false
    private(set) var areNodesMarked = false

    init(at now: Instant, using rng: PRNG) {
        self.now = now
        self.rng = rng
    }

    // MARK: What to do

    mutating func emit(_ directive: Directive) {
        directives.append(directive)
    }

    /// Writes a line to the journal.
    mutating func record(
        _ priority: Record.Priority, _ id: Record.MessageID, _ message: String, service: ObjectKey? = nil,
        address: IPAddress? = nil, node: String? = nil, interface: String? = nil
    ) {
        emit(
            .record(
                Record(
                    priority, id, message, service: service?.description, address: address?.description, node: node,
                    interface: interface)))
    }

    /// Has a Kubernetes Event written.
    mutating func tell(_ event: EventRecord) { events.append(event) }

    /// Has a Kubernetes Event about `service` written.
    mutating func tell(_ service: Service, _ level: EventRecord.Level, _ reason: String, _ message: String) {
        tell(EventRecord(kind: .service, object: service.metadata, level: level, reason: reason, message: message))
    }

    mutating func takeEvents() -> [EventRecord] {
        defer { events = [] }
        return events
    }

    // MARK: What to judge anew

    /// Has it judged anew which node answers for `address`, and how.
    mutating func mark(_ address: IPAddress) { marked.insert(address) }

    mutating func mark(_ addresses: some Sequence<IPAddress>) { marked.formUnion(addresses) }

    /// Marks every address.
    mutating func markAll() { areAllMarked = true }

    /// Has it judged anew which nodes can answer: a Node, a daemon or its network may have changed.
    mutating func markNodes() { areNodesMarked = true }

    /// The addresses to judge. `all` are those that this node knows.
    mutating func takeMarked(of all: () -> Set<IPAddress>) -> Set<IPAddress> {
        if areAllMarked { marked.formUnion(all()) }
        areAllMarked = false
        defer { marked = [] }
        return marked
    }

    /// Whether to judge the nodes.
    mutating func takeNodesMark() -> Bool {
        defer { areNodesMarked = false }
        return areNodesMarked
    }
}

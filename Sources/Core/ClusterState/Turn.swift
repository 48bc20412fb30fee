import KubeWatch
import Wire

/// One call of `Instance.handle`: the time and the randomness that it was given, the directives that it collects, and
/// what has to be judged anew because of the event.
package struct Turn {
    package let now: Instant
    package var rng: PRNG
    package private(set) var directives: [Directive] = []
    /// What the event has changed in the `ClusterView`.
    package var changes: Set<ViewPart> = []
    private var events: [EventRecord] = []
    private var marked: Set<IPAddress> = []
    private var areAllMarked = false
    package private(set) var areNodesMarked = false

    package init(at now: Instant, using rng: PRNG) {
        self.now = now
        self.rng = rng
    }

    // MARK: What to do

    package mutating func emit(_ directive: Directive) {
        directives.append(directive)
    }

    /// Writes a line to the journal.
    package mutating func log(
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
    package mutating func recordEvent(_ event: EventRecord) { events.append(event) }

    /// Has a Kubernetes Event about `service` written.
    package mutating func recordEvent(
        for service: Service, _ level: EventRecord.Level, _ reason: String, _ message: String
    ) {
        recordEvent(
            EventRecord(kind: .service, object: service.metadata, level: level, reason: reason, message: message))
    }

    /// Records the same Warning Event for each of these Services that `cluster` has.
    package mutating func recordWarningEvents(
        for keys: [ObjectKey], in cluster: Cluster, _ reason: String, _ message: String
    ) {
        for case let service? in keys.map({ cluster.services[$0] }) {
            recordEvent(for: service, .warning, reason, message)
        }
    }

    mutating func drainEvents() -> [EventRecord] {
        defer { events = [] }
        return events
    }

    // MARK: What to judge anew

    /// Has it judged anew which node answers for `address`, and how.
    package mutating func markAddress(_ address: IPAddress) { marked.insert(address) }

    package mutating func markAddresses(_ addresses: [IPAddress]) { marked.formUnion(addresses) }

    /// Marks every address.
    package mutating func markAllAddresses() { areAllMarked = true }

    /// Has it judged anew which nodes can answer: a Node, a daemon or its network may have changed.
    package mutating func markNodes() { areNodesMarked = true }

    /// The addresses to judge. `all` are those that this node knows.
    package mutating func drainMarkedAddresses(of all: () -> Set<IPAddress>) -> Set<IPAddress> {
        if areAllMarked { marked.formUnion(all()) }
        areAllMarked = false
        defer { marked = [] }
        return marked
    }

    /// Whether to judge the nodes.
    package mutating func popNodesMark() -> Bool {
        defer { areNodesMarked = false }
        return areNodesMarked
    }
}

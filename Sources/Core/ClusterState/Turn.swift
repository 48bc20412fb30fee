import KubeWatch
import Wire

/// One call of `LoadBalancer.handle`: its time and randomness, the directives that it collects, and what has to be
/// reconciled because of the event.
package struct Turn {
    /// When the event is handled.
    package let now: Instant
    /// The source of all randomness, so that a seed repeats a run.
    package var rng: PRNG
    /// What the shell has to do, in order.
    package private(set) var directives: [Directive] = []
    /// What the event has changed in the `ClusterView`.
    package var changes: Set<ViewPart> = []
    private var events: [EventRecord] = []
    private var marked: Set<IPAddress> = []
    /// Whether every address is marked.
    package private(set) var areAllMarked = false
    /// Whether the eligible nodes have to be determined again.
    package private(set) var areNodesMarked = false

    /// A turn in which nothing has happened yet.
    package init(at now: Instant, using rng: PRNG) {
        self.now = now
        self.rng = rng
    }

    /// Whether nothing was emitted, changed or marked so far.
    package var isEmpty: Bool {
        directives.isEmpty && changes.isEmpty && events.isEmpty && marked.isEmpty && !areAllMarked && !areNodesMarked
    }

    // MARK: Output

    /// Queues a directive for the shell, which executes them in order.
    package mutating func emit(_ directive: Directive) { directives.append(directive) }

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

    /// Queues a Kubernetes Event.
    package mutating func recordEvent(_ event: EventRecord) { events.append(event) }

    /// Queues a Kubernetes Event about `service`.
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

    mutating func drainKubernetesEvents() -> [EventRecord] {
        defer { events = [] }
        return events
    }

    // MARK: What to reconcile

    /// Marks `address` for reconciling: which node announces it, and how.
    package mutating func markAddressToReconcile(_ address: IPAddress) { marked.insert(address) }

    /// The same for several addresses.
    package mutating func markAddressesToReconcile(_ addresses: [IPAddress]) { marked.formUnion(addresses) }

    /// Marks every address.
    package mutating func markAllAddressesForReconcile() { areAllMarked = true }

    /// Marks the eligible nodes for recomputing: a Node, a daemon or its network may have changed.
    package mutating func markEligibleNodesStale() { areNodesMarked = true }

    /// Clears all marks on addresses. Returns those that were marked one by one.
    package mutating func drainMarkedAddresses() -> Set<IPAddress> {
        defer { (marked, areAllMarked) = ([], false) }
        return marked
    }

    /// Returns whether the nodes were marked, and clears the mark.
    package mutating func popEligibleNodesStaleFlag() -> Bool {
        defer { areNodesMarked = false }
        return areNodesMarked
    }
}

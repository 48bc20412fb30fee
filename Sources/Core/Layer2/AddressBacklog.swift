import Wire

/// The addresses that are to be re-evaluated. After the death of a node there may be thousands. A daemon that handled
/// them all at once would send no heartbeat meanwhile, and the other nodes would take it for dead too.
struct AddressBacklog {
    /// With more addresses in a turn, a slow machine would miss a heartbeat.
    var pacer = Pacer(limit: 100)
    /// The addresses that are left for later turns, the next one first.
    private(set) var waiting: [IPAddress] = []
    /// The same as a set, so that an event need not go through all of them.
    private var members: Set<IPAddress> = []

    /// Queues the `marked` addresses, then removes and returns those to evaluate now: all if they `areAllDue`, else as
    /// many as the limit allows.
    mutating func popNextBatch(adding marked: Set<IPAddress>, areAllDue: Bool, at now: Instant) -> [IPAddress] {
        waiting += marked.filter { members.insert($0).inserted }.sorted()
        let part = areAllDue ? waiting : Array(waiting.prefix(pacer.itemBudget(at: now)))
        waiting.removeFirst(part.count)
        if waiting.isEmpty { members = [] } else { members.subtract(part) }
        pacer.endBatch(pausing: !waiting.isEmpty, at: now)
        return part
    }
}

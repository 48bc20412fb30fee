import ClusterState
import Wire

/// The addresses that are to be judged anew. After the death of a node there may be thousands. A daemon that judged
/// them all at once would send no beat meanwhile, and the other nodes would take it for dead too.
struct Backlog {
    /// With more addresses in a turn, a slow machine would miss a heartbeat.
    var pacer = Pacer(limit: 100)
    /// The addresses that are judged in later turns, the next one first.
    private(set) var waiting: [IPAddress] = []
    /// The same as a set, so that an event need not go through all of them.
    private var members: Set<IPAddress> = []

    /// The addresses to judge now, of those that have waited and the `marked` ones; all of them, or as many as the
    /// limit allows.
    mutating func next(_ marked: Set<IPAddress>, areAllDue: Bool, at now: Instant) -> [IPAddress] {
        waiting += marked.filter { members.insert($0).inserted }.sorted()
        let part = areAllDue ? waiting : Array(waiting.prefix(pacer.allowance(at: now)))
        waiting.removeFirst(part.count)
        if waiting.isEmpty { members = [] } else { members.subtract(part) }
        pacer.endTurn(yields: !waiting.isEmpty, at: now)
        return part
    }
}

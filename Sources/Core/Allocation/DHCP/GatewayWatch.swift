import ARP
import ClusterState
import Wire

/// Notices that the router was away, and so may have lost its leases. A router that restarts behind a switch takes no
/// link down, so the node that holds leases asks for the gateway by ARP.
struct GatewayWatch {
    /// How often it asks: a router needs longer to start.
    private static let period = Duration.seconds(10)
    /// How soon it asks again without an answer, since other devices ask for addresses as soon as the router is back.
    private static let repeatPeriod = Duration.seconds(3)
    /// How often in a row it asks that soon.
    private static let repeatLimit = 100

    private var question: ScopedAddress?
    /// How many questions in a row had no answer.
    private var misses = 0
    private(set) var dueAt: Instant?

    /// Whether to ask now.
    mutating func isDue(at now: Instant) -> Bool {
        guard dueAt ?? now <= now else { return false }
        dueAt = now.advanced(by: Self.period)
        return true
    }

    /// Asks for the gateway.
    mutating func ask(_ gateway: ScopedAddress, in turn: inout Turn) {
        question = gateway
        turn.emit(.network(.ask(gateway)))
    }

    /// Notes an answer or the end of a question, also of one that was asked for another reason. Returns whether the
    /// gateway is back.
    mutating func hear(_ report: Resolver.Report, at now: Instant) -> Bool {
        guard report.question == question else { return false }
        switch report {
        case .answered:
            defer { misses = 0 }
            return misses > 0
        case .ended(_, answers: let answers) where answers.isEmpty:
            misses += 1
            if misses <= Self.repeatLimit { dueAt = now.advanced(by: Self.repeatPeriod) }
            return false
        case .ended, .failed:
            return false
        }
    }
}

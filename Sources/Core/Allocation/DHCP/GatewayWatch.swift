import ARP
import Wire

/// Detects that the router was down, and so may have lost its leases. A router that restarts behind a switch takes no
/// link down, so the node that holds leases probes the gateway by ARP.
struct GatewayWatch {
    /// The probe interval: a router needs longer to start.
    private static let period = Duration.seconds(10)
    /// The interval after a missed reply, since other devices request addresses as soon as the router is back.
    private static let repeatPeriod = Duration.seconds(3)
    /// How many probes in a row use the short interval.
    private static let repeatLimit = 100

    private var probedGateway: ScopedAddress?
    /// How many probes in a row had no reply.
    private var misses = 0
    private(set) var dueAt: Instant?

    /// Whether a probe is due. If so, schedules the next one.
    mutating func advanceProbeTimerIfDue(at now: Instant) -> Bool {
        guard dueAt ?? now <= now else { return false }
        dueAt = now.advanced(by: Self.period)
        return true
    }

    /// Sends an ARP request for the gateway.
    mutating func sendProbe(to gateway: ScopedAddress, in turn: inout Turn) {
        probedGateway = gateway
        turn.emit(.network(.ask(gateway)))
    }

    /// Handles a reply or the end of a probe, also of one that was sent for another reason. Returns whether the gateway
    /// is back.
    mutating func detectGatewayReturn(from report: Resolver.Report, at now: Instant) -> Bool {
        guard report.question == probedGateway else { return false }
        switch report {
        case .answered:
            defer { misses = 0 }
            return misses > 0
        case .ended(_, answers: let answers) where answers.isEmpty:
            misses += 1
            if misses <= Self.repeatLimit { dueAt = now.advanced(by: Self.repeatPeriod) }
            return false
        case .ended, .failed: return false
        }
    }
}

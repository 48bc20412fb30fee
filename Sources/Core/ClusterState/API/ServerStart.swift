import Wire

/// Whether a refusal is likely to pass. An API server that is starting answers 401 or 403 until it has read its
/// accounts and roles; k3s on a busy machine has needed 90 s.
enum ServerStart {
    /// The server answers, or nothing is known yet.
    case steady
    /// It has not answered `since`.
    case away(since: Instant)
    /// Its first answers after an outage were refusals, which count as a part of its start `until`.
    case starting(until: Instant)
    /// It refuses, and no start explains that.
    case refusing

    /// A shorter interruption is no restart.
    private static let shortestOutage = Duration.seconds(2)
    private static let longestStart = Duration.seconds(180)

    /// When the server should have started; nil unless it is starting.
    var deadline: Instant? { if case .starting(let until) = self { until } else { nil } }

    mutating func unanswered(at now: Instant) {
        if case .steady = self { self = .away(since: now) }
    }

    mutating func refused(at now: Instant) {
        switch self {
        case .away(let since) where since.duration(to: now) >= Self.shortestOutage:
            self = .starting(until: now.advanced(by: Self.longestStart))
        case .steady, .away: self = .refusing
        case .starting, .refusing: break
        }
    }

    /// The server has answered for every kind that is needed. It may go on refusing others for a while.
    mutating func answered() {
        if deadline == nil { self = .steady }
    }

    /// Ends a start that has had its time. `isRefused` and `isBroken` say how the watches are.
    mutating func expire(isRefused: Bool, isBroken: Bool, at now: Instant) {
        if let deadline, deadline <= now { self = isRefused ? .refusing : isBroken ? .away(since: now) : .steady }
    }
}

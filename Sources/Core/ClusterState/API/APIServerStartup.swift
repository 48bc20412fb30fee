import Wire

/// Tracks whether the API server is starting, so that a refusal is likely to pass. A starting server returns 401 or 403
/// until it has read its accounts and roles; k3s on a busy machine has needed 90 s.
enum APIServerStartup {
    /// The server responds, or nothing is known yet.
    case steady
    /// The server has been unreachable `since` this time.
    case unreachable(since: Instant)
    /// The first responses after an outage were refusals. They count as a part of the startup `until` this time.
    case starting(until: Instant)
    /// The server refuses, and no startup explains that.
    case refusing

    /// A shorter interruption is no restart.
    private static let shortestOutage = Duration.seconds(2)
    private static let longestStart = Duration.seconds(180)

    /// When the server should have started; nil unless it is starting.
    var deadline: Instant? { if case .starting(let until) = self { until } else { nil } }

    mutating func recordUnreachable(at now: Instant) {
        if case .steady = self { self = .unreachable(since: now) }
    }

    mutating func recordRefusal(at now: Instant) {
        switch self {
        case .unreachable(let since) where since.duration(to: now) >= Self.shortestOutage:
            self = .starting(until: now.advanced(by: Self.longestStart))
        case .steady, .unreachable: self = .refusing
        case .starting, .refusing: break
        }
    }

    /// The server has responded for every needed kind. It may go on refusing others for a while.
    mutating func recordSuccess() {
        if deadline == nil { self = .steady }
    }

    /// Leaves `starting` at its deadline. `isRefused` and `isBroken` describe the watches.
    mutating func endStartupIfOverdue(isRefused: Bool, isBroken: Bool, at now: Instant) {
        if let deadline, deadline <= now {
            self = isRefused ? .refusing : isBroken ? .unreachable(since: now) : .steady
        }
    }
}

import KubeWatch
import Wire

/// Whether the API server is reachable, for the journal and the status line. A watch that breaks and is soon back is
/// not reported.
struct ServerReachability {
    private static let grace = Duration.seconds(2)

    /// With its remedy, if there is one.
    private var reason: String?
    private var tellAt: Instant?
    private var isTold = false

    mutating func broken(_ reason: String, at now: Instant) {
        if self.reason == nil, !isTold { tellAt = now.advanced(by: Self.grace) }
        self.reason = Remedy.against(reason).map { "\(reason): \($0)" } ?? reason
    }

    mutating func restored(in turn: inout Turn) {
        reason = nil
        tellAt = nil
        guard isTold else { return }
        isTold = false
        turn.record(.notice, .serverReachable, "the API server is reachable again")
    }

    mutating func act(in turn: inout Turn) {
        guard let tellAt, tellAt <= turn.now, let reason else { return }
        self.tellAt = nil
        isTold = true
        turn.record(
            .warning, .serverUnreachable,
            "the API server is unreachable: \(reason); current addresses stay announced")
    }

    /// What the status line says about it; `isWaiting` while lists are on their way.
    func problem(isWaiting: Bool) -> String? {
        if isTold { return "the API server is unreachable: \(reason ?? "unknown")" }
        return isWaiting ? "waiting for the API server" : nil
    }

    var nextDeadline: Instant? { tellAt }
}

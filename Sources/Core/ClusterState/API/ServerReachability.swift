import KubeWatch
import Wire

/// Whether the API server is reachable, for the journal and the status line. A watch that breaks and is soon back is
/// not reported.
struct ServerReachability {
    private static let grace = Duration.seconds(2)

    private var reason: String?
    /// Whether the `reason` is that the server does not accept the credentials.
    private(set) var isRefusal = false
    private var tellAt: Instant?
    private var isTold = false

    /// Whether a watch is broken.
    var isBroken: Bool { reason != nil }

    mutating func broken(_ reason: String, isRefusal: Bool, at now: Instant) {
        if self.reason == nil, !isTold { tellAt = now.advanced(by: Self.grace) }
        (self.reason, self.isRefusal) = (reason, isRefusal)
    }

    /// The reason with its remedy, if there is one.
    private func explanation(isStarting: Bool) -> String? {
        guard let reason else { return nil }
        let remedy = isStarting && isRefusal ? Remedy.patience : Remedy.against(reason)
        return remedy.map { "\(reason): \($0)" } ?? reason
    }

    mutating func restored(in turn: inout Turn) {
        (reason, isRefusal) = (nil, false)
        tellAt = nil
        guard isTold else { return }
        isTold = false
        turn.record(.notice, .serverReachable, "the API server is reachable again")
    }

    mutating func act(isStarting: Bool, in turn: inout Turn) {
        guard let due = tellAt, due <= turn.now, let reason = explanation(isStarting: isStarting) else { return }
        self.tellAt = nil
        isTold = true
        turn.record(
            .warning, .serverUnreachable,
            "the API server is unreachable: \(reason); current addresses stay announced")
    }

    /// The problem for the status line. `isWaiting` says that lists are still missing.
    func problem(isWaiting: Bool, isStarting: Bool) -> String? {
        if isTold { return "the API server is unreachable: \(explanation(isStarting: isStarting) ?? "unknown")" }
        return isWaiting ? "waiting for the API server" : nil
    }

    var nextDeadline: Instant? { tellAt }
}

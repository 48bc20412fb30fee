import KubeWatch
import Wire

/// Whether the API server is reachable, for the journal and the status line. A watch that breaks and is soon back is
/// not reported.
struct ServerReachability {
    private static let reportDelay = Duration.seconds(2)

    private(set) var reason: String?
    /// Whether the `reason` is that the server does not accept the credentials.
    private(set) var isRefusal = false
    private var reportAt: Instant?
    private var isReported = false

    /// Whether a watch is broken.
    var isBroken: Bool { reason != nil }

    mutating func recordWatchFailure(_ reason: String, isRefusal: Bool, at now: Instant) {
        if self.reason == nil, !isReported { reportAt = now.advanced(by: Self.reportDelay) }
        (self.reason, self.isRefusal) = (reason, isRefusal)
    }

    /// The reason with its remedy, if there is one.
    private func reasonWithRemedy(isStarting: Bool) -> String? {
        guard let reason else { return nil }
        let remedy = isStarting && isRefusal ? Remedy.patience : Remedy.against(reason)
        return remedy.map { "\(reason): \($0)" } ?? reason
    }

    mutating func markReachable(in turn: inout Turn) {
        (reason, isRefusal) = (nil, false)
        reportAt = nil
        guard isReported else { return }
        isReported = false
        turn.log(.notice, .serverReachable, "the API server is reachable again")
    }

    mutating func logUnreachableIfDue(isStarting: Bool, in turn: inout Turn) {
        guard let due = reportAt, due <= turn.now, let reason = reasonWithRemedy(isStarting: isStarting) else { return }
        self.reportAt = nil
        isReported = true
        turn.log(
            .warning, .serverUnreachable, "the API server is unreachable: \(reason); current addresses stay announced")
    }

    /// The problem for the status line. `isWaiting` says that lists are still missing.
    func statusProblem(isWaiting: Bool, isStarting: Bool) -> String? {
        if isReported {
            return "the API server is unreachable: \(reasonWithRemedy(isStarting: isStarting) ?? "unknown")"
        }
        return isWaiting ? "waiting for the API server" : nil
    }

    var nextDeadline: Instant? { reportAt }
}

import KubeWatch

/// Whether the API server accepts lbd's kubeconfig, judging by its responses.
struct KubeconfigAcceptance: Hashable {
    /// The kinds whose watch the server has responded to, without an interruption since.
    private var watchedKinds: Set<Kind> = []
    /// A watch goes on for minutes after its token was deleted, but writes are refused at once.
    private var refusesWrites = false

    /// Whether a watch has been accepted and writes are not refused.
    var isAccepted: Bool { !watchedKinds.isEmpty && !refusesWrites }

    mutating func recordWatchEvent(_ change: Change) {
        // A kind that the server lacks has no watch that could break.
        guard !change.kind.isRoute else { return }
        switch change {
        // With `forbidden`, the server has authenticated the account, and only denies this kind.
        case .synced(let kind), .forbidden(let kind, _): watchedKinds.insert(kind)
        case .interrupted(let kind, _): watchedKinds.remove(kind)
        case .upserted, .deleted: break
        }
    }

    mutating func recordWriteOutcome(_ outcome: Outcome) {
        switch outcome {
        case .forbidden: refusesWrites = true
        case .done, .conflict, .notFound, .rejected: refusesWrites = false
        case .busy, .unanswered: break
        }
    }
}

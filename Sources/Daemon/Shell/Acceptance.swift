import KubeWatch

/// Whether the API server accepts lbd's kubeconfig, judging by its responses.
struct Acceptance: Hashable {
    /// The kinds whose watch the server has responded to, without an interruption since.
    private var followed: Set<Kind> = []
    /// A watch goes on for minutes after its token was deleted, but writes are refused at once.
    private var refusesWrites = false

    /// Whether a watch has been accepted and writes are not refused.
    var isGiven: Bool { !followed.isEmpty && !refusesWrites }

    mutating func note(_ change: Change) {
        // A kind that the server lacks has no watch that could break.
        guard !change.kind.isRoute else { return }
        switch change {
        case .synced(let kind): followed.insert(kind)
        // The server has authenticated the account, and only denies this kind.
        case .forbidden(let kind, _): followed.insert(kind)
        case .interrupted(let kind, _): followed.remove(kind)
        case .upserted, .deleted: break
        }
    }

    mutating func note(_ outcome: Outcome) {
        switch outcome {
        case .forbidden: refusesWrites = true
        case .done, .conflict, .notFound, .rejected: refusesWrites = false
        case .busy, .unanswered: break
        }
    }
}

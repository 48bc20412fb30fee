import KubeWatch
import Wire

/// What the API server does not let lbd read or write. Each refusal is reported once, until the server allows it.
struct APIRefusals {
    private enum Subject: Hashable {
        case kind(Kind)
        case statuses
        case controllerLease
        case nodeLease
        case secret
        case events
        case resourceStatuses

        init?(_ purpose: RequestPurpose) {
            switch purpose {
            case .status: self = .statuses
            case .controllerLease: self = .controllerLease
            case .nodeLease: self = .nodeLease
            case .secret: self = .secret
            case .event: self = .events
            case .resourceStatus: self = .resourceStatuses
            // The other Leases or the watches get the same refusal, and it is reported for those.
            case .addressHistory, .featureLease, .serviceList, .leaseList, .forwardedPortsList, .firstList: return nil
            }
        }

        /// The beginning of the message.
        var problem: String {
            switch self {
            case .kind(let kind): "cannot read \(kind.rawValue)\(kind.rawValue.hasSuffix("s") ? "es" : "s")"
            case .statuses: "cannot write the status of Services"
            case .controllerLease: "cannot write the Lease lbd-controller"
            case .nodeLease: "cannot write this node's Lease"
            case .secret: "cannot create the gossip Secret"
            case .events: "cannot write Events"
            case .resourceStatuses: "cannot write the status of MetalLB's custom resources"
            }
        }
    }

    private enum Cause {
        case forbidden
        case noNamespace
        case rejected
    }

    private struct Refusal {
        var cause: Cause
        var problem: String
        var id: Record.MessageID
        /// When to report it; nil once that is done.
        var reportAt: Instant?
        /// Whether the report is due, and is only put off because the server is starting.
        var isDeferred = false
    }

    /// How long a refusal has to last until it is reported. An API server that has just started refuses for a moment
    /// what it will allow.
    private static let reportDelay = Duration.seconds(6)
    /// Longer than the pause before a refused list is tried again.
    private static let retryTime = Duration.seconds(15)
    /// What to do about a permission that is missing.
    private static let remedy = "grant lbd its RBAC permissions with `lbd enroll`"

    /// Where to run it: `lbd enroll` uses the lbd.yaml of the node that it runs on.
    private let remedyLocation: String
    private var refusals: [Subject: Refusal] = [:]

    init(_ settings: Settings) {
        let usual = Settings(nodeName: "", installationID: "")
        let isUsual = settings.configMap == usual.configMap && settings.leaseNamespace == usual.leaseNamespace
        remedyLocation = isUsual ? "" : " on a node with the same lbd.yaml"
    }

    // MARK: Reading

    /// Records that the server does not let lbd list or watch `kind`.
    mutating func recordReadForbidden(_ kind: Kind, message: String, at now: Instant) {
        let id: Record.MessageID = kind.needsDefinitions ? .resourcesNotRead : .readRefused
        recordRefusal(.kind(kind), .forbidden, "\(message); \(Self.remedy)\(remedyLocation)", id, at: now)
    }

    /// Clears the refusal of `kind`, which has been listed.
    mutating func clearReadRefusal(of kind: Kind, at now: Instant) {
        guard refusals.removeValue(forKey: .kind(kind)) != nil else { return }
        clearRefusalsOfRareWrites()
        guard kind == .ipAddressPool else { return }
        // The refusals that this one implied end when their kinds are listed again.
        for other in Kind.allCases where other.needsDefinitions && refusals[.kind(other)]?.reportAt != nil {
            refusals[.kind(other)]?.reportAt = now.advanced(by: Self.retryTime)
        }
    }

    /// Whether the server has refused `kind` for long enough to report it.
    func hasOutlastedGracePeriod(_ kind: Kind, at now: Instant) -> Bool {
        refusals[.kind(kind)].map { $0.isDeferred || ($0.reportAt ?? now) <= now } ?? false
    }

    // MARK: Writing

    mutating func recordOrClearWriteRefusal(_ purpose: RequestPurpose, _ outcome: Outcome, at now: Instant) {
        guard let subject = Subject(purpose) else { return }
        switch outcome {
        case .done:
            if refusals.removeValue(forKey: subject) != nil, subject == .nodeLease { clearRefusalsOfRareWrites() }
        // Nothing can be made any more in a namespace that is being deleted.
        case .forbidden(let message) where message.contains("is being terminated"): break
        case .forbidden(let message):
            recordRefusal(subject, .forbidden, "\(message); \(Self.remedy)\(remedyLocation)", .writeRefused, at: now)
        case .rejected(let status, let message) where subject != .events:
            recordRefusal(subject, .rejected, "HTTP status \(status), \(message)", .writeRefused, at: now)
        case .notFound where [.controllerLease, .nodeLease, .secret].contains(subject):
            let reason = "its namespace does not exist; create it with `lbd enroll`\(remedyLocation)"
            recordRefusal(subject, .noNamespace, reason, .writeRefused, at: now)
        case .rejected, .notFound, .conflict, .busy, .unanswered: break
        }
    }

    /// Call this when a permission is back, since `lbd enroll` restores them all at once. These writes may not be tried
    /// again for days, so their refusals end now. One that still holds is reported again at the next attempt.
    private mutating func clearRefusalsOfRareWrites() {
        for subject in [Subject.statuses, .controllerLease, .secret, .events, .resourceStatuses]
        where refusals[subject]?.cause != .rejected {
            refusals[subject] = nil
        }
    }

    /// Records a refusal, unless one with the same cause is known. The messages are not compared, since each names one
    /// object of many.
    private mutating func recordRefusal(
        _ subject: Subject, _ cause: Cause, _ reason: String, _ id: Record.MessageID, at now: Instant
    ) {
        guard refusals[subject]?.cause != cause else { return }
        refusals[subject] = Refusal(
            cause: cause, problem: "\(subject.problem): \(reason)", id: id, reportAt: now.advanced(by: Self.reportDelay)
        )
    }

    // MARK: Reporting

    /// Puts off the reports that are due until the server should have started.
    mutating func postponeReports(until deadline: Instant, at now: Instant) {
        for (subject, refusal) in refusals where refusal.reportAt.map({ $0 <= now }) ?? false {
            refusals[subject]?.reportAt = deadline
            refusals[subject]?.isDeferred = true
        }
    }

    /// Whether a refusal has not been reported yet.
    var hasUnreported: Bool { refusals.values.contains { $0.reportAt != nil } }

    /// Logs the refusals that have lasted long enough; all of them if the daemon `isEnding`.
    mutating func logDueRefusals(isEnding: Bool = false, in turn: inout Turn) {
        let due = refusals.filter { subject, refusal in
            refusal.reportAt.map { isEnding || $0 <= turn.now } ?? false && !isImpliedByAnother(subject)
        }
        for (subject, refusal) in due.sorted(by: { $0.value.problem < $1.value.problem }) {
            refusals[subject]?.reportAt = nil
            turn.log(.error, refusal.id, refusal.problem)
        }
    }

    /// Whether another refusal says the same: an older `lbd enroll` gave no permission for any of MetalLB's custom
    /// resources, or none for what lbd writes about them.
    private func isImpliedByAnother(_ subject: Subject) -> Bool {
        let isUnread = refusals[.kind(.ipAddressPool)] != nil
        guard case .kind(let kind) = subject else { return subject == .resourceStatuses && isUnread }
        if Kind.announcements.contains(kind), refusals[.resourceStatuses] != nil { return true }
        return kind.needsDefinitions && kind != .ipAddressPool && isUnread
    }

    /// The messages of the current refusals that have been logged.
    var problems: [String] {
        refusals.values.filter { $0.reportAt == nil }.map(\.problem).sorted()
    }

    var nextDeadline: Instant? {
        refusals.compactMap { subject, refusal in isImpliedByAnother(subject) ? nil : refusal.reportAt }.min()
    }
}

import KubeWatch
import Wire

/// The Services whose status another controller writes too.
///
/// lbd replaces the status of another controller once. If it comes back, lbd leaves the Service alone, and tests now
/// and then whether the other controller has stopped: it replaces one status, each time another Service's, less and
/// less often. If that one stays in place, lbd replaces the others too.
struct StatusDisputes {
    /// How long a replaced status has to stay in place until the other controller counts as stopped.
    static let probation = Duration.seconds(10)
    /// How long the first pause before a test is. The pause doubles each time.
    static let firstPause = Duration.seconds(30)
    /// The pause after an interruption of the API server, during which the other controller may have stopped.
    private static let pauseAfterInterruption = Duration.seconds(5)
    /// The longest pause.
    static let longestPause = Duration.seconds(600)
    /// How long the other controller must not have written for its next write to begin a new dispute.
    private static let memory = Duration.seconds(1_800)

    private enum Stage: Hashable {
        /// lbd's status has been in place since `at`.
        case replaced(at: Instant)
        case leftAlone
        /// The status is to be replaced once more.
        case tried
    }

    private struct Dispute {
        var parsedRequest: ParsedRequest
        var stage: Stage
        var isReported = false
    }

    private var disputes: [ObjectKey: Dispute] = [:]
    /// The Services that are left alone, in the order in which they are tried.
    private var leftAlone = KeyQueue()
    /// The Service whose status is replaced in the current test.
    private var trialService: ObjectKey?
    private var pause = firstPause
    private var returnedAt: Instant?
    /// When the next test begins, or the current one ends.
    private(set) var dueAt: Instant?

    /// How many Services are left to another controller.
    var leftAloneCount: Int { leftAlone.count + (trialService == nil ? 0 : 1) }

    /// Whether the Service `key` is used for the current test: its address is reported only after that.
    func isTrialService(_ key: ObjectKey) -> Bool { trialService == key }

    /// Whether the status of the Service `key` was replaced before.
    func hasDispute(for key: ObjectKey) -> Bool { disputes[key] != nil }

    /// What to do about a status that is not lbd's.
    enum Advice: Hashable {
        case replace
        /// Leave it alone; `isNews` says whether to report that.
        case leave(isNews: Bool)
    }

    /// Decides what to do about the status of the Service `key`, which another controller wrote, and updates the
    /// dispute. If the Service's request has changed meanwhile, the status is replaced.
    mutating func decideReplaceOrLeave(for key: ObjectKey, requesting request: ParsedRequest, at now: Instant) -> Advice
    {
        guard let dispute = disputes[key], dispute.parsedRequest == request else {
            remove(key)
            return .replace
        }
        switch dispute.stage {
        case .tried: return .replace
        case .leftAlone: return .leave(isNews: false)
        case .replaced(let at):
            guard at.duration(to: now) < Self.memory else {
                remove(key)
                return .replace
            }
            disputes[key]?.isReported = true
            leaveToOtherController(key, at: now)
            return .leave(isNews: !dispute.isReported)
        }
    }

    /// Records that lbd has replaced the status that another controller wrote to the Service `key`.
    mutating func recordStatusReplaced(of key: ObjectKey, requesting request: ParsedRequest, at now: Instant) {
        let wasReported = disputes[key]?.isReported ?? false
        disputes[key] = Dispute(parsedRequest: request, stage: .replaced(at: now), isReported: wasReported)
        leftAlone.remove(key)
    }

    /// Ends the dispute over the Service `key`, whose status is lbd's or empty, unless lbd has replaced that status.
    mutating func removeUnlessReplaced(_ key: ObjectKey) {
        guard let dispute = disputes[key] else { return }
        if case .replaced = dispute.stage { return }
        remove(key)
    }

    /// Forgets the Service `key`.
    mutating func remove(_ key: ObjectKey) {
        guard disputes.removeValue(forKey: key) != nil else { return }
        leftAlone.remove(key)
        if trialService == key { trialService = nil }
    }

    private mutating func leaveToOtherController(_ key: ObjectKey, at now: Instant) {
        if returnedAt.map({ $0.duration(to: now) > Self.memory }) ?? true { pause = Self.firstPause }
        returnedAt = now
        disputes[key]?.stage = .leftAlone
        leftAlone.append(key)
        guard trialService == key || trialService == nil && dueAt == nil else { return }
        trialService = nil
        dueAt = now.advanced(by: pause)
    }

    /// Tests sooner after an interruption of the API server: the other writer may be gone, as ServiceLB ends with k3s.
    mutating func scheduleEarlyRetry(at now: Instant) {
        guard trialService == nil, !leftAlone.isEmpty else { return }
        pause = Self.firstPause
        dueAt = .earlier(dueAt, now.advanced(by: Self.pauseAfterInterruption))
    }

    /// Advances the test. Returns the Services whose status is to be replaced now, and the one whose status has passed
    /// the test, so that its address may be reported.
    mutating func advanceTrialAndPopDueRetries(at now: Instant) -> (tried: [ObjectKey], stood: ObjectKey?) {
        guard let due = dueAt, due <= now else { return ([], nil) }
        dueAt = nil
        if let key = trialService {
            guard case .replaced(let at) = disputes[key]?.stage else {
                // It could not be replaced.
                leaveToOtherController(key, at: now)
                return ([], nil)
            }
            dueAt = at.advanced(by: Self.probation)
            guard at.advanced(by: Self.probation) <= now else { return ([], nil) }
            dueAt = nil
            trialService = nil
            let others = leftAlone.popAll()
            for other in others { disputes[other]?.stage = .tried }
            return (others, key)
        }
        guard let key = leftAlone.popFirst() else { return ([], nil) }
        trialService = key
        disputes[key]?.stage = .tried
        pause = min(pause * 2, Self.longestPause)
        dueAt = now.advanced(by: Self.probation)
        return ([key], nil)
    }
}

import Balancer

/// When to check a program on this host, and when to report a failure: after two in a row, since one may be chance.
struct HealthCheckTiming {
    /// The interval between checks while this node announces the address.
    static let period = Duration.milliseconds(400)
    /// The interval while another node announces it.
    static let idlePeriod = Duration.seconds(2)
    /// How soon a check is repeated after the first failure.
    static let repeatPause = Duration.milliseconds(100)
    /// How many failures in a row count.
    static let failureLimit = 2
    /// The lower and upper bound of the timeout.
    static let timeoutBounds = (least: Duration.milliseconds(350), most: Duration.seconds(2))
    /// The timeout as a multiple of the usual response time: a busy Pi is slow, but not dead.
    private static let timeoutFactor = 4
    /// The factor by which the timeout grows when a program passes after it had timed out, and the longest timeout.
    /// Otherwise the address would move from host to host when all are busy.
    private static let growth = 4
    private static let longest = Duration.seconds(8)
    /// How many passes in a row undo one step of growth: a minute's worth, while this node announces the address.
    private static let passesToShrinkTimeout = 150
    private static let falseTimeoutLimit = 3

    private var failures = 0
    private var usualTime = Duration.zero
    private var lastReported: CheckResult?
    /// Whether `lastReported` is a timeout.
    private var hasTimedOut = false
    /// How often a reported timeout was followed by a pass.
    private var falseTimeouts = 0
    private var passes = 0

    /// Whether this node announces the address.
    var isUrgent = false

    /// How long to wait for the response.
    var timeout: Duration {
        let base = min(max(Self.timeoutBounds.least, usualTime * Self.timeoutFactor), Self.timeoutBounds.most)
        return (0..<falseTimeouts).reduce(base) { limit, _ in min(limit * Self.growth, Self.longest) }
    }

    /// Records the result of a check that took `time`; `isLate` if it timed out. Returns how long to wait before the
    /// next one, and the result if it has changed.
    mutating func recordResultAndPlanNextCheck(
        _ result: CheckResult, after time: Duration, isLate: Bool = false
    ) -> (pause: Duration, news: CheckResult?) {
        let pause = max((isUrgent ? Self.period : Self.idlePeriod) - time, .zero)
        if result.verdict == .passes {
            failures = 0
            adaptTimeoutAfterPass()
            // The average of the last eight or so, as RFC 6298 section 2 counts round trips.
            usualTime = usualTime == .zero ? time : usualTime + (time - usualTime) / 8
        } else {
            failures += 1
            guard failures >= Self.failureLimit else { return (Self.repeatPause, nil) }
            hasTimedOut = isLate
        }
        guard result != lastReported else { return (pause, nil) }
        lastReported = result
        return (pause, result)
    }

    /// Lengthens the timeout if the program had timed out before this pass, and shortens it after many passes.
    private mutating func adaptTimeoutAfterPass() {
        passes += 1
        if hasTimedOut {
            falseTimeouts = min(falseTimeouts + 1, Self.falseTimeoutLimit)
            passes = 0
        } else if passes >= Self.passesToShrinkTimeout {
            falseTimeouts = max(falseTimeouts - 1, 0)
            passes = 0
        }
        hasTimedOut = false
    }
}

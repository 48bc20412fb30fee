import Balancer

/// When to check a program on this host, and when its failures count. Two in a row do: one may be chance.
struct CheckPace {
    /// How long from one check to the next while this node answers for the address.
    static let period = Duration.milliseconds(400)
    /// The same while another node does.
    static let idlePeriod = Duration.seconds(2)
    /// How soon a check is repeated after the first failure.
    static let repeatPause = Duration.milliseconds(100)
    /// How many failures in a row count.
    static let failureLimit = 2
    /// How long a program may take for its answer, at least and at most.
    static let patience = (least: Duration.milliseconds(350), most: Duration.seconds(2))
    /// The same as a multiple of its usual time: a busy Pi is slow, and not dead.
    private static let patienceFactor = 4
    /// How much longer a program may take after each time that it was given up and answered after all, and how long at
    /// most: where all hosts are busy, the address would go from one to the next.
    private static let growth = 4
    private static let longest = Duration.seconds(8)
    /// How many checks in a row must pass until one such time is forgotten: a minute's, while this node answers.
    private static let calm = 150
    private static let mistakeLimit = 3

    private var failures = 0
    private var usualTime = Duration.zero
    private var told: CheckResult?
    /// Whether `told` is that the program is late.
    private var isGivenUp = false
    /// How often it was given up too early.
    private var mistakes = 0
    private var passes = 0

    /// Whether this node answers for the address.
    var isUrgent = false

    /// How long to wait for the answer.
    var limit: Duration {
        let calm = min(max(Self.patience.least, usualTime * Self.patienceFactor), Self.patience.most)
        return (0..<mistakes).reduce(calm) { limit, _ in min(limit * Self.growth, Self.longest) }
    }

    /// Notes the result of a check that took `time`; `isLate` if there was no answer until then. Returns how long to
    /// wait before the next one, and the result if it is news.
    mutating func note(
        _ result: CheckResult, after time: Duration, isLate: Bool = false
    ) -> (pause: Duration, news: CheckResult?) {
        let pause = max((isUrgent ? Self.period : Self.idlePeriod) - time, .zero)
        if result.verdict == .passes {
            failures = 0
            learn()
            // The average of the last eight or so, as RFC 6298 section 2 counts round trips.
            usualTime = usualTime == .zero ? time : usualTime + (time - usualTime) / 8
        } else {
            failures += 1
            guard failures >= Self.failureLimit else { return (Self.repeatPause, nil) }
        }
        if result.verdict != .passes { isGivenUp = isLate }
        guard result != told else { return (pause, nil) }
        told = result
        return (pause, result)
    }

    /// The check has passed.
    private mutating func learn() {
        passes += 1
        if isGivenUp {
            mistakes = min(mistakes + 1, Self.mistakeLimit)
            passes = 0
        } else if passes >= Self.calm {
            mistakes = max(mistakes - 1, 0)
            passes = 0
        }
        isGivenUp = false
    }
}

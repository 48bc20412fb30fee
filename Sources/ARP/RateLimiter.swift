internal import Wire

/// Lets at most a burst of frames go at once and a steady rate of them over time: the generic cell rate algorithm
/// (ITU-T I.371), a token bucket that keeps one instant instead of a count.
struct RateLimiter {
    /// The shortest wait once the burst is used up: the next frames then go together, which saves wake-ups.
    private let quantum: Duration
    private let interval: Duration
    private let tolerance: Duration
    /// When the whole burst is available again.
    private var full = Instant(nanoseconds: .min)

    /// A rate limiter for `framesPerSecond`, and `burst` frames at once.
    init(framesPerSecond: Int, burst: Int, quantum: Duration = .milliseconds(10)) {
        self.quantum = quantum
        interval = .seconds(1) / framesPerSecond
        tolerance = interval * burst
    }

    /// Counts `frames` as sent and returns true; if they may not be sent yet, counts none and returns false.
    mutating func tryConsume(_ frames: Int, at now: Instant) -> Bool {
        let next = max(full, now).advanced(by: interval * frames)
        guard now.duration(to: next) <= tolerance else { return false }
        full = next
        return true
    }

    /// When `frames` that are due at `due` may be sent, as seen at `now`.
    func earliestSendTime(_ frames: Int, due: Instant, at now: Instant) -> Instant {
        let earliest = full.advanced(by: interval * frames - tolerance)
        guard earliest > now else { return due }
        return max(due, earliest, now.advanced(by: quantum))
    }
}

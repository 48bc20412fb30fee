internal import Wire

/// What is known about the link to a member: its round-trip time, smoothed as in TCP (RFC 6298 section 2), and its
/// losses.
struct RoundTrip {
    private var smoothed: Duration?
    private var variation = Duration.zero
    /// How much losses add to the stretch factor. Each loss doubles this and adds one; each answer takes an eighth
    /// away.
    private var excess = 0.0
    /// The mean stretch factor over some 32 probes.
    private var meanFactor = 1.0
    /// The stretch factor that was reported last.
    private var toldFactor = 1

    /// The lowest mean factor that is reported: every link loses a packet now and then.
    private static let noticeableFactor = 2
    /// Below this mean factor the link counts as good again.
    private static let usualFactor = 1.25

    /// A ping was answered after `duration`.
    mutating func measured(_ duration: Duration) {
        if let old = smoothed {
            let deviation = duration < old ? old - duration : duration - old
            variation = (variation.scaled(3) + deviation).scaled(1, over: 4)
            smoothed = (old.scaled(7) + duration).scaled(1, over: 8)
        } else {
            smoothed = duration
            variation = duration / 2
        }
        excess *= 0.875
    }

    /// A ping was not answered, though the member lives: the link loses packets.
    mutating func lost() {
        excess = min(excess * 2 + 1, 1_000)
    }

    /// The factor by which the times of `timing` are stretched for this member.
    func stretch(_ timing: Timing) -> Double {
        guard timing.maximumStretch > 1 else { return 1 }
        let expected = (smoothed ?? .zero) + variation.scaled(4)
        let slowness = expected > timing.probeTimeout ? expected / timing.probeTimeout : 1
        return min(slowness * (1 + excess), timing.maximumStretch)
    }

    /// Updates the mean factor at the end of a probe. Returns it, rounded down, if it is worth reporting: if it is
    /// noticeable and has doubled since the last report, or if it is close to 1 again.
    mutating func updateFactorToReport(_ timing: Timing) -> Int? {
        meanFactor += (stretch(timing) - meanFactor) / 32
        if meanFactor >= Double(max(Self.noticeableFactor, 2 * toldFactor)) {
            toldFactor = Int(meanFactor)
        } else if toldFactor > 1, meanFactor < Self.usualFactor {
            toldFactor = 1
        } else {
            return nil
        }
        return toldFactor
    }
}

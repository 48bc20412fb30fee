/// A point on the machine's boot clock (CLOCK_BOOTTIME): it counts through suspend and is never set, unlike the wall
/// clock. Pure code gets it as an argument; it never asks for the time itself.
public struct Instant: InstantProtocol, Hashable, Sendable {
    /// Nanoseconds since boot.
    public var nanoseconds: Int64

    /// An instant `nanoseconds` after boot.
    public init(nanoseconds: Int64) {
        self.nanoseconds = nanoseconds
    }

    /// The moment of boot.
    public static let zero = Instant(nanoseconds: 0)

    /// The instant `duration` later. Saturates at the ends of the scale.
    public func advanced(by duration: Duration) -> Instant { advanced(byNanoseconds: duration.nanoseconds) }

    /// The same without a `Duration`, for the path of each heartbeat.
    @inlinable public func advanced(byNanoseconds count: Int64) -> Instant {
        var later = self
        let (sum, overflow) = nanoseconds.addingReportingOverflow(count)
        later.nanoseconds = overflow ? (count < 0 ? .min : .max) : sum
        return later
    }

    /// The time from this instant to `other`; negative if `other` is earlier.
    public func duration(to other: Instant) -> Duration {
        let (difference, overflow) = other.nanoseconds.subtractingReportingOverflow(nanoseconds)
        return overflow
            ? .nanoseconds(other.nanoseconds) - .nanoseconds(nanoseconds) : Duration(nanoseconds: difference)
    }

    /// Whether `left` comes before `right`.
    @inlinable public static func < (left: Instant, right: Instant) -> Bool {
        left.nanoseconds < right.nanoseconds
    }
}

/// Fast arithmetic for the path of a packet, which uses it several times. Duration's own products, quotients and
/// initializers are generic, over 128 bits, and take up to a microsecond each.
extension Duration {
    /// A duration of this many nanoseconds.
    public init(nanoseconds: Int64) {
        let (seconds, rest) = nanoseconds.quotientAndRemainder(dividingBy: 1_000_000_000)
        self.init(secondsComponent: seconds, attosecondsComponent: rest * 1_000_000_000)
    }

    /// This duration times `numerator`, divided by `denominator`. If the product fits 64 bits, the result is in whole
    /// nanoseconds, rounded towards zero.
    public func scaled(_ numerator: Int64, over denominator: Int64 = 1) -> Duration {
        let (product, overflow) = nanoseconds.multipliedReportingOverflow(by: numerator)
        return overflow ? self * numerator / denominator : Duration(nanoseconds: product / denominator)
    }

    /// The whole nanoseconds of this duration, saturating if they do not fit 64 bits (292 years).
    public var nanoseconds: Int64 {
        let (seconds, attoseconds) = components
        let (scaled, isBeyond) = seconds.multipliedReportingOverflow(by: 1_000_000_000)
        let (sum, isJustBeyond) = scaled.addingReportingOverflow(attoseconds / 1_000_000_000)
        guard !isBeyond, !isJustBeyond else { return seconds < 0 ? .min : .max }
        return sum
    }
}

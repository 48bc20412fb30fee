public import Wire

/// A test's rig with a clock of its own: time stands still until the test lets it pass.
public protocol Clocked {
    /// The present.
    var now: Instant { get set }
    /// When the timer goes off; nil while none is set.
    var wakeAt: Instant? { get set }
}

extension Clocked {
    /// Lets `duration` pass. Calls `fire` on the way, whenever the timer goes off.
    public mutating func pass(_ duration: Duration, fire: (inout Self) -> Void) {
        let end = now.advanced(by: duration)
        while let due = wakeAt, due <= end {
            wakeAt = nil
            now = max(now, due)
            fire(&self)
        }
        now = end
    }
}

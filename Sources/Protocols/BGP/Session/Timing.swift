/// The time limits and waits of a `Session`, besides the hold time.
public struct Timing: Hashable, Sendable {
    /// How long connecting may take.
    public var connectTimeout = Duration.seconds(10)
    /// How long to wait after the first failure before connecting again. The wait doubles with each failure.
    public var firstRetry = Duration.seconds(1)
    /// The longest wait before connecting again.
    public var longestRetry = Duration.seconds(30)
    /// How long a session must last before the wait begins at `firstRetry` again.
    public var stableTime = Duration.seconds(60)
    /// How long no connection is made or accepted after an error (RFC 4271 section 8.1.1, DampPeerOscillations).
    public var idleHold = Duration.seconds(1)
    /// How long the peer may take to send its OPEN. RFC 4271 section 8.2.2 suggests minutes.
    public var openTimeout = Duration.seconds(30)
    /// How long withdrawing all routes may take before the session is closed anyway.
    public var farewell = Duration.seconds(2)
    /// How long a peer may read nothing before it is given up. Twice the hold time if that is longer (RFC 9687).
    public var shortestSendHold = Duration.seconds(480)

    /// The default values.
    public init() {}
}

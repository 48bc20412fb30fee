/// The timing of leader election: client-go's, and the request timeout of lbd's own writes.
package struct LeaseTiming: Hashable, Sendable {
    /// How long an unchanged Lease keeps others from acquiring it.
    package var leaseDuration = Duration.seconds(15)
    /// How long after sending its last renewal a leader may act. Shorter than `leaseDuration`.
    package var renewDeadline = Duration.seconds(10)
    /// How long to wait between two renewals, and between two attempts to get the Lease.
    package var retryPeriod = Duration.seconds(2)
    /// How long after it was sent a write may still come into effect, where the API server is not slow.
    package var requestTimeout = Duration.seconds(5)
    /// The same if an admission webhook is slow: the longest that KubeWatch waits for an answer.
    package var slowRequestTimeout = Duration.seconds(35)

    /// The usual times.
    package init() {}
}

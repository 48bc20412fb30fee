import Reporting

/// Whether this node's clock is right.
enum ClockCheck {
    /// The largest difference that counts as the same time, in seconds: a Lease lasts some seconds, and an answer takes
    /// its time.
    static let toleranceSeconds = 60

    private static let (advice, command) = ("Turn on time synchronization:", "sudo timedatectl set-ntp true")

    /// `differenceSeconds` is how far this node's clock is ahead of the API server's; nil if that did not answer.
    static func findings(isSynchronized: Bool?, differenceSeconds: Int?) -> [Finding] {
        let synchronized: Finding =
            switch isSynchronized {
            case true?: .fine(.clock, "the clock is synchronized")
            case false?:
                .hint(
                    .clock,
                    "the clock is not synchronized: certificates and tokens may appear expired or not yet valid",
                    advice: advice, command: command)
            case nil:
                .unknown(
                    .clock, "the kernel does not report whether the clock is synchronized",
                    advice: "Check it with timedatectl.")
            }
        return [synchronized, comparison(differenceSeconds)]
    }

    private static func comparison(_ differenceSeconds: Int?) -> Finding {
        guard let differenceSeconds else {
            return .unknown(
                .clock, "not compared with the API server's clock: the server did not answer",
                advice: "See the API server section.")
        }
        let size = abs(differenceSeconds)
        guard size > toleranceSeconds else { return .fine(.clock, "the clock is within a minute of the API server's") }
        let side = differenceSeconds > 0 ? "ahead of" : "behind"
        return .warning(
            .clock,
            "the clock is \(StatusTable.age(size)) \(side) the API server's: timestamps in Leases are wrong, and "
                + "certificates may appear expired or not yet valid",
            advice: advice, command: command)
    }
}

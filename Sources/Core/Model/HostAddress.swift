public import Wire

/// An entry of `hostAddresses` in `lbd.yaml`: addresses of the hosts themselves, without a Service. One of the hosts
/// that have this entry announces them.
public struct HostAddress: Hashable, Sendable {
    /// One address, or one of each family; never empty.
    public var addresses: [IPAddress]
    /// Whether this host checks the program that is reached there. Without a check it counts as healthy.
    public var isChecked: Bool

    /// The entry with these addresses.
    public init(_ addresses: [IPAddress], isChecked: Bool = true) {
        self.addresses = addresses
        self.isChecked = isChecked
    }
}

/// The result of a host's check.
public struct CheckResult: Hashable, Sendable {
    /// The outcome that is published to the other hosts.
    public enum Verdict: String, CaseIterable, Hashable, Sendable {
        /// The program does its work.
        case passes = "passes"
        /// The program replies, but is not ready yet, or not healthy.
        case starting = "starting"
        /// The program does not reply.
        case fails = "fails"
    }

    /// The outcome that is published to the other hosts.
    public var verdict: Verdict
    /// What was seen, such as `connection refused`; nil if the check passes.
    public var reason: String?

    /// This result.
    public init(_ verdict: Verdict, reason: String? = nil) {
        self.verdict = verdict
        self.reason = reason
    }
}

public import Wire

/// An entry of `hostAddresses` in `lbd.yaml`: addresses of the hosts themselves, without a Service. One of the hosts
/// that have this entry answers for them.
public struct HostAddress: Hashable, Sendable {
    /// One address, or one of each family; never empty.
    public var addresses: [IPAddress]
    /// Whether this host checks the program that is reached there. Without a check it counts as well.
    public var isChecked: Bool

    /// The entry with these addresses.
    public init(_ addresses: [IPAddress], isChecked: Bool = true) {
        self.addresses = addresses
        self.isChecked = isChecked
    }
}

/// The result of a host's check.
public struct CheckResult: Hashable, Sendable {
    /// What the other hosts are told.
    public enum Verdict: String, CaseIterable, Hashable, Sendable {
        /// The program does its work.
        case passes = "passes"
        /// It answers, and is not ready yet, or not well.
        case starting = "starting"
        /// It does not answer.
        case fails = "fails"
    }

    /// What the other hosts are told.
    public var verdict: Verdict
    /// What was seen, such as `connection refused`; nil if the check passes.
    public var reason: String?

    /// This result.
    public init(_ verdict: Verdict, reason: String? = nil) {
        self.verdict = verdict
        self.reason = reason
    }
}

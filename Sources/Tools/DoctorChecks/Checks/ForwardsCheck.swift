import Reporting

/// Which ports lbd has opened to the Internet, and which it could not.
enum ForwardsCheck {
    /// `isEnabled` is the setting `portForwarding`.
    static func findings(_ status: NodeStatus?, isEnabled: Bool) -> [Finding] {
        guard let status else { return [] }
        guard let forwards = status.forwards else {
            guard isEnabled else { return [] }
            return status.isStale
                ? [.unchecked(.forwards, "whether lbd has opened ports on the router")]
                : [.fine(.forwards, "lbd has opened no port on the router")]
        }
        return forwards.map { forward in
            let reason = forward.reason.map { $0.prefix(1).uppercased() + $0.dropFirst() + "." }
            let advice = reason ?? "Anyone can connect to it. To close it, remove the Service's annotation."
            return forward.isFailing
                ? .warning(.forwards, forward.summary, advice: advice)
                : .hint(.forwards, forward.summary, advice: advice)
        }
    }
}

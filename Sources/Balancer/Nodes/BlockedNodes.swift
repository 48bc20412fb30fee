import Wire

/// The nodes whose datagrams are blocked, as by a firewall: they reply by TCP, ARP or NDP, but send no heartbeats.
///
/// A node that is just back from a brief outage looks the same until its next heartbeat, so each gets time for that.
struct BlockedNodes {
    private static let graceTime = Duration.milliseconds(300)

    /// The nodes whose time is over.
    private(set) var names: Set<String> = []
    private var dueAt: [String: Instant] = [:]

    /// Takes the nodes that reply but send no heartbeats. Returns whether another one counts as blocked now.
    mutating func review(replying: some Collection<String>, at now: Instant) -> Bool {
        guard !replying.isEmpty || !names.isEmpty || !dueAt.isEmpty else { return false }
        let before = (names: names, dueAt: dueAt)
        (names, dueAt) = ([], [:])
        for name in replying {
            let due = before.names.contains(name) ? now : before.dueAt[name] ?? now.advanced(by: Self.graceTime)
            if due <= now { names.insert(name) } else { dueAt[name] = due }
        }
        return !names.isSubset(of: before.names)
    }

    var nextDeadline: Instant? { dueAt.values.min() }
}

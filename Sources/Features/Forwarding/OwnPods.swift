import Wire

/// Connects to those of this node's pods that leave clients' connections unanswered, to tell a pod that hangs from one
/// that something shields from the clients. No NetworkPolicy applies between a node and its own pods.
struct OwnPods {
    private struct Check {
        /// The attempts in a row that got no reply.
        var failures: Int = 0
        /// Those that got one while the clients did not.
        var replies: Int = 0
        var triedAt: Instant
        /// The connections that are under way.
        var ends: [SocketAddress] = []
    }

    /// The most pods that are checked at a time, and the most ports of each.
    private static let (podLimit, portLimit): (Int, Int) = (16, 8)

    private var checks: [IPAddress: Check] = [:]
    /// The pods that reply to this node, and in the last reading not to the clients.
    private(set) var shielded: Set<IPAddress> = []

    /// The pods that reply to neither.
    var hung: Set<IPAddress> { Set(checks.filter { $1.failures >= DataPathChecker.faultThreshold }.keys) }

    /// Evaluates the last attempts, and returns the next.
    mutating func evaluateAndProbe(_ reading: Reading, _ targets: Targets, at now: Instant) -> [SocketAddress] {
        let silent: Set<IPAddress> = reading.opened.intersection(reading.passed).subtracting(reading.answered)
        checks = checks.filter { targets.ownPorts[$0.key] != nil && !reading.answered.contains($0.key) }
        for pod in silent.sorted() where targets.ownPorts[pod] != nil && checks.count < Self.podLimit {
            checks[pod] = checks[pod] ?? Check(triedAt: now)
        }
        shielded = []
        for (pod, var check) in checks {
            // The clients' port is not known. A stopped program's other ports complete handshakes until their backlogs
            // are full too, so one silent port is enough.
            let outcomes: [ConnectOutcome?] = check.ends.map { reading.outcomes[$0] }
            if outcomes.contains(.failed) {
                (check.failures, check.replies) = (check.failures + 1, 0)
            } else if !outcomes.isEmpty, !outcomes.contains(nil) {
                check.failures = 0
                if silent.contains(pod) {
                    check.replies += 1
                    shielded.insert(pod)
                }
            }
            // A policy may deny a client for good, and a healthy app logs each connection.
            if silent.contains(pod), check.replies >= DataPathChecker.faultThreshold { shielded.insert(pod) }
            let hasRested: Bool = now >= check.triedAt.advanced(by: DataPathChecker.pause)
            let isInDoubt: Bool = silent.contains(pod) && (check.replies < DataPathChecker.faultThreshold || hasRested)
            let ports: [UInt16] = check.failures > 0 || isInDoubt ? targets.ownPorts[pod]?.sorted() ?? [] : []
            check.ends = ports.prefix(Self.portLimit).map { SocketAddress(pod, port: $0) }
            if !ports.isEmpty { check.triedAt = now }
            checks[pod] = ports.isEmpty && hasRested ? nil : check
        }
        return checks.sorted { $0.key < $1.key }.flatMap(\.value.ends)
    }
}

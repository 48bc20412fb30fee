import Reporting

/// Whether a daemon runs here, and what it says is wrong.
enum DaemonCheck {
    /// How the daemon answered.
    enum Answer {
        /// Its status.
        case status(NodeStatus)
        /// No daemon runs: no process listens at `socket`.
        case absent(socket: String)
        /// It gave no status; `reason` says why.
        case silent(reason: String)
    }

    static func findings(_ answer: Answer) -> [Finding] {
        switch answer {
        case .absent(let socket):
            [
                .warning(
                    .daemon,
                    "lbd is not running on this node, so it announces no address: "
                        + "nothing listens at \(socket)",
                    advice: "Start it. If it stops again, systemctl status lbd shows why.",
                    command: "sudo systemctl start lbd")
            ]
        case .silent(let reason):
            [
                .unknown(
                    .daemon, "could not query the daemon: \(reason)",
                    advice: "Run lbd doctor as root. If that does not help, run systemctl restart lbd.")
            ]
        case .status(let status): findings(status)
        }
    }

    private static func findings(_ status: NodeStatus) -> [Finding] {
        let leader = status.leader.flatMap { status.isStale ? nil : "; the leader is \($0)" } ?? ""
        var findings: [Finding] = [.fine(.daemon, "lbd \(status.version) is running\(leader)")]
        if status.isStale {
            findings.append(.unchecked(.daemon, "whether there is a leader"))
        } else if status.leader == nil, status.cluster ?? true {
            findings.append(
                .hint(
                    .daemon, "there is no leader, so lbd assigns no addresses",
                    advice: "This is expected while MetalLB's controller assigns them. Otherwise see the API server "
                        + "section on each node."))
        }
        if status.version != version {
            findings.append(
                .hint(
                    .daemon, "the daemon is lbd \(status.version), but this program is lbd \(version)",
                    advice: "Restart the daemon, which causes no failover:", command: "sudo systemctl restart lbd"))
        }
        let (causes, advice) = (Causes(status), "The journal has details and explanations:")
        return findings
            + status.problems.filter { $0 != status.notificationProblem }.map {
                causes.trace(.warning(.daemon, $0, advice: advice, command: "journalctl -x -u lbd"), problem: $0)
            }
            + (status.trafficWarnings ?? []).map {
                .warning(
                    .services, $0,
                    advice: "lbd moves no address for this. The warning ends with the next reply, or 5 minutes after "
                        + "the last attempt.")
            }
    }
}

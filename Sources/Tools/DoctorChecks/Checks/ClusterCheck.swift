import KubeWatch
import Reporting

/// Whether the API server can be used.
enum ClusterCheck {
    /// How far the API server could be reached.
    enum Way: Hashable {
        /// There is no kubeconfig at `path`.
        case noKubeconfig(path: String)
        /// The kubeconfig cannot be used; `problem` names the file.
        case unusable(problem: String)
        /// The server did not answer.
        case unreachable(server: String, reason: String)
        /// The server rejected the credentials: HTTP status 401.
        case unauthorized(server: String, problem: String)
        /// The server is not ready: HTTP status 503, or refusals right after an outage.
        case starting(server: String, problem: String)
        /// The server gave another answer than it should.
        case refused(server: String, problem: String)
        /// The server answered.
        case reached(server: String)

        /// Whether more can be asked.
        var isOpen: Bool {
            if case .reached = self { true } else { false }
        }

        /// Whether the server is down or not ready, through no fault of the kubeconfig's.
        var isAwaited: Bool {
            switch self {
            case .unreachable, .starting: true
            case .noKubeconfig, .unusable, .unauthorized, .refused, .reached: false
            }
        }

        /// What this means if the daemon has seen the server come back a moment ago, and is refused.
        var whileStarting: Way {
            switch self {
            case .unauthorized(let server, let problem): .starting(server: server, problem: problem)
            case .reached(let server): .starting(server: server, problem: "it refuses the daemon")
            case .noKubeconfig, .unusable, .unreachable, .starting, .refused: self
            }
        }
    }

    /// How long before its end a client certificate is reported, in seconds.
    private static let noticeSeconds = 30 * 86_400

    /// `certificateSecondsLeft` is how long the client certificate is still valid; nil if there is none.
    static func findings(_ way: Way, certificateSecondsLeft: Int?) -> [Finding] {
        var findings = [finding(way)]
        guard let left = certificateSecondsLeft, left < noticeSeconds else { return findings }
        let renew = "Run sudo lbd enroll where kubectl works. It creates a kubeconfig whose token does not expire."
        findings.append(
            left < 0
                ? .error(
                    .cluster, "the client certificate in the kubeconfig expired \(StatusTable.age(-left)) ago",
                    advice: renew)
                : .warning(
                    .cluster, "the client certificate in the kubeconfig expires in \(StatusTable.age(left))",
                    advice: renew))
        return findings
    }

    private static func finding(_ way: Way) -> Finding {
        let join = "Run sudo lbd enroll on a control plane node. This node then fetches its kubeconfig itself."
        switch way {
        case .noKubeconfig(let path):
            return .warning(
                .cluster, "there is no kubeconfig at \(path): lbd cannot watch Services",
                advice: join)
        case .unusable(let problem):
            return .warning(.cluster, problem, advice: "Correct the file, or delete it. \(join)")
        case .unreachable(let server, let reason):
            // Not every reason names the server.
            let remedy = Remedy.against("\(reason) (\(server))")
            return .warning(
                .cluster, "the API server \(server) is unreachable: \(reason)",
                advice: (remedy.map {
                    $0.hasPrefix("k3s") ? "\($0)." : "\($0.prefix(1).uppercased())\($0.dropFirst())."
                }
                    ?? "Check that it is running and that `server` in the kubeconfig is correct.")
                    + " Meanwhile lbd keeps announcing its addresses, but sees no changes.")
        case .unauthorized(let server, let problem):
            return .error(
                .cluster, "the API server \(server) does not accept the kubeconfig's credentials: \(problem)",
                advice: "A server that is starting says this for up to a minute. If it lasts, the token or "
                    + "certificate has expired or belongs to another cluster: delete the kubeconfig. \(join)")
        case .starting(let server, let problem):
            return .warning(
                .cluster, "the API server \(server) is not ready: \(problem)",
                advice: "It is probably still starting. Wait a minute, and read its log if this lasts.")
        case .refused(let server, let problem):
            return .warning(
                .cluster, "the API server \(server) returned an unexpected response: \(problem)",
                advice: "Check that `server` in the kubeconfig is the API server, and read its log.")
        case .reached(let server):
            return .fine(.cluster, "the API server \(server) is reachable")
        }
    }
}

import ClusterSetup
import Model
import YAMLParser

/// Whether k3s's own load balancer, ServiceLB, runs beside lbd, or has left its finalizer on them.
package enum ServiceLBCheck {
    /// The evidence about k3s.
    struct Evidence {
        /// This node's role in k3s.
        var role: K3s.Role
        /// `NAMESPACE/NAME` of the Services of type LoadBalancer whose status has addresses of nodes, as ServiceLB
        /// writes it; nil if they are not known.
        var nodeServices: [String]?
        /// What the API server says; nil if it was not asked.
        var cluster: K3sCluster?
        /// `kubernetes.loadBalancerClass`.
        var configuredClass: String?

        /// Whether lbd leaves the Services without a class to ServiceLB. The daemon goes by the Nodes.
        var isTrial: Bool {
            if let cluster { return !cluster.enabledServers.isEmpty }
            return switch role {
            case .server(.enabled), .server(.overridden): true
            case .server(.disabled), .server(.unknown), .agent, .none: false
            }
        }
    }

    private static let defaultConfiguration = "/etc/rancher/k3s/config.yaml"
    private static let afterwards =
        "run `sudo lbd enroll` again: it removes ServiceLB's finalizer, which makes `kubectl delete service` hang"

    static func findings(_ evidence: Evidence) -> [Finding] {
        let leftovers = leftovers(evidence)
        if let services = evidence.nodeServices, !services.isEmpty, !evidence.isTrial {
            let what =
                "the status of \(quotedList(services)) has node addresses, as k3s's ServiceLB writes them: lbd leaves "
                + "such a Service alone" + (cause(evidence).map { "; \($0)" } ?? "")
            let (advice, command) = cure(evidence.role)
            return [.error(.serviceLB, what, advice: advice, command: command)] + leftovers
        }
        let enabled = findingIfEnabled(
            role: evidence.role, cluster: evidence.cluster, configuredClass: evidence.configuredClass)
        if let enabled { return [enabled] }
        return leftovers.isEmpty ? [otherwise(evidence)] : leftovers
    }

    /// What it means that ServiceLB is enabled, on this node or another; nil if nothing shows that it is.
    package static func findingIfEnabled(role: K3s.Role, cluster: K3sCluster?, configuredClass: String?) -> Finding? {
        let evidence = Evidence(role: role, cluster: cluster)
        guard let cause = cause(evidence) else { return nil }
        let (advice, command) = cure(role)
        if let configuredClass {
            return .fine(.serviceLB, "\(cause); lbd serves the Services with the loadBalancerClass \(configuredClass)")
        }
        guard evidence.isTrial else {
            let what: String = "\(cause), but no Node shows that, so lbd competes with it for every Service"
            return .warning(.serviceLB, what, advice: advice, command: command)
        }
        if let cluster, !cluster.disabledServers.isEmpty || role.disablesServiceLB {
            let what: String =
                "k3s on \(quotedList(cluster.enabledServers)) still runs with ServiceLB, which is disabled on "
                + "another server or in its files; until it restarts without ServiceLB, the Services without a class "
                + "may be unreachable"
            return .warning(.serviceLB, what, advice: advice, command: command)
        }
        let what: String =
            "\(cause); it keeps its Services, and lbd serves those with the loadBalancerClass \(Settings.ownClass)"
        // The owner has tried to disable it.
        if case .server(.overridden) = role { return .warning(.serviceLB, what, advice: advice, command: command) }
        return .hint(
            .serviceLB, what,
            advice: "To move all Services to lbd, \(advice.prefix(1).lowercased())\(advice.dropFirst())",
            command: command)
    }

    private static func cause(_ evidence: Evidence) -> String? {
        switch evidence.role {
        case .server(.overridden(let first, let second)):
            let earlier = first == second ? "earlier in that file" : "in \(first)"
            return "k3s's ServiceLB is enabled, because `disable:` in \(second) replaces the list \(earlier)"
        case .server(.enabled): return "k3s's ServiceLB is enabled on this server"
        case .server(.disabled), .server(.unknown), .agent, .none:
            guard let servers = evidence.cluster?.enabledServers, !servers.isEmpty else { return nil }
            return "k3s on \(quotedList(servers)) was started with ServiceLB enabled"
        }
    }

    private static func cure(_ role: K3s.Role) -> (advice: String, command: String?) {
        switch role {
        case .server(.overridden(_, let file)) where !isBeforeDropIn(file):
            ("Change `disable:` to `disable+:` in \(file) and restart k3s. Then \(afterwards).", nil)
        case .server(.enabled(let file)) where !isBeforeDropIn(file):
            ("Add servicelb to `disable` in \(file) on every server and restart k3s. Then \(afterwards).", nil)
        default:
            ("Disable ServiceLB on every k3s server with this command. Then \(afterwards).", ServiceLB.disableCommand)
        }
    }

    /// Whether k3s reads the file that `ServiceLB.disableCommand` writes, and does so after `file`.
    private static func isBeforeDropIn(_ file: String) -> Bool {
        file == defaultConfiguration || (file.hasPrefix("\(defaultConfiguration).d/") && file <= ServiceLB.dropIn)
    }

    private static func leftovers(_ evidence: Evidence) -> [Finding] {
        guard let cluster = evidence.cluster, cluster.isServiceLBGone(role: evidence.role),
            cluster.otherProvider == nil,
            !cluster.finalized.isEmpty
        else { return [] }
        let what =
            "ServiceLB has left the finalizer \(K3sCluster.finalizer) on "
            + "\(quotedList(cluster.finalized.map { "\($0)" })): `kubectl delete` hangs for such a Service"
        return [.warning(.serviceLB, what, advice: "Run `sudo lbd enroll` on a k3s server to remove it.")]
    }

    private static func otherwise(_ evidence: Evidence) -> Finding {
        if case .server(.disabled(let file)) = evidence.role {
            return .fine(.serviceLB, "ServiceLB is disabled in \(file)")
        }
        if evidence.cluster?.disabledServers.isEmpty == false {
            return .fine(.serviceLB, "ServiceLB is disabled on every k3s server")
        }
        return switch evidence.role {
        case .server(.unknown(let problem)):
            .unknown(
                .serviceLB, "k3s's configuration is not readable: \(problem)",
                advice: "Run lbd doctor as root, or correct the file.")
        case .agent where evidence.nodeServices != nil: .fine(.serviceLB, "no Service has node addresses")
        case .agent:
            .unknown(
                .serviceLB, "not checked: this node is a k3s agent, and ServiceLB is configured on the servers",
                advice: "Run lbd doctor on a server.")
        case .server, .none: .fine(.serviceLB, "this node has no k3s")
        }
    }
}

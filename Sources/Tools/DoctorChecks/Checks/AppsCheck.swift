import Model
import Reporting

/// Shows the daemon's account: the incidents, the routes that are down, and what depends on each node.
enum AppsCheck {
    /// One finding for each incident.
    static func incidents(_ status: NodeStatus?) -> [Finding] {
        (status?.incidents ?? []).map { incident in
            let what = String(incident.text.dropLast())
            let advice: String =
                incident.advice ?? (incident.causeEnd == nil ? "See lbd status." : "Wait until the pods are ready.")
            let finding: Finding =
                incident.apps.isEmpty
                ? .warning(.incidents, what, advice: advice, command: incident.command)
                : .error(.incidents, what, advice: advice, command: incident.command)
            return finding.belonging(to: incident)
        }
    }

    /// `mayReschedule` says that rescheduling is known to be off.
    static func findings(_ status: NodeStatus?, mayReschedule: Bool) -> [Finding] {
        guard let status else { return [] }
        // The verdicts about hosts need no API server.
        guard !status.isStale else { return routes(status).filter { $0.level == .error } }
        let restriction = status.routeRestriction.map {
            [Finding.hint(.routes, $0, advice: "Run this on a control plane node:", command: "sudo lbd enroll")]
        }
        return routes(status) + (restriction ?? [])
            + (status.risks ?? []).map { risk in
                let what: String = "losing node \"\(risk.node)\" would take down \(status.losses(in: risk))"
                guard !risk.isEmpty else { return .fine(.risks, what) }
                let helps: Bool = mayReschedule && !risk.onlyControlPlane && !(risk.apps + risk.controllers).isEmpty
                let sooner: String =
                    "With `sudo lbd enroll --reschedule`, a lone pod without a volume is replaced sooner."
                let advice: [String] = [risk.advice, helps ? sooner : nil].compactMap { $0 }
                return .hint(.risks, what, advice: advice.joined(separator: " "))
            }
    }

    private static func routes(_ status: NodeStatus) -> [Finding] {
        let apps = Dictionary<String, [NodeStatus.App]>(grouping: status.apps ?? [], by: \.object)
        let routes: [NodeStatus.Route] = status.routes ?? []
        let causes = Causes(status)
        let failing: [Finding] = routes.compactMap { route in
            guard let outage = route.outage else { return nil }
            let state: NodeStatus.Health = outage.isDown ? .down : .unknown
            let names: [String] = (apps[route.title] ?? []).filter { $0.state == state }.map(\.name)
            let title: String = names.isEmpty ? route.title : "\(Words.list(names)) (\(route.title))"
            let finding: Finding =
                outage.isDown
                ? .error(.routes, "\(title) is down: \(outage.cause)", advice: outage.advice, command: outage.command)
                : .unknown(
                    .routes, "\(title) may be down: \(outage.cause)", advice: outage.advice, command: outage.command)
            return causes.trace(finding, object: route.title, failed: outage.nodes)
        }
        var findings: [Finding] = ServicesCheck.bounded(failing, noun: "route")
        let working: Int = routes.count - failing.count
        if working > 0 {
            findings.append(.fine(.routes, "\(working) \(working == 1 ? "route has" : "routes have") ready backends"))
        }
        return findings
    }
}

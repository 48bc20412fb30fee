import Model
import Reporting

/// Shows the daemon's account: the failed nodes, the routes that are down, and what depends on each node.
enum AppsCheck {
    /// The incidents of nodes. The others have a line for each Service or route.
    static func incidents(_ status: NodeStatus?) -> [Finding] {
        (status?.incidents ?? []).filter { $0.node != nil }.map { incident in
            let (what, advice) = (String(incident.text.dropLast()), incident.advice ?? "Wait until its pods are ready.")
            return incident.apps.isEmpty
                ? .warning(.incidents, what, advice: advice, command: incident.command)
                : .error(.incidents, what, advice: advice, command: incident.command)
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
        let failing: [Finding] = routes.compactMap { route in
            guard let outage = route.outage else { return nil }
            let state: NodeStatus.Health = outage.isDown ? .down : .unknown
            let names: [String] = (apps[route.title] ?? []).filter { $0.state == state }.map(\.name)
            let title: String = names.isEmpty ? route.title : "\(Words.list(names)) (\(route.title))"
            return outage.isDown
                ? .error(.routes, "\(title) is down: \(outage.cause)", advice: outage.advice, command: outage.command)
                : .unknown(
                    .routes, "\(title) may be down: \(outage.cause)", advice: outage.advice, command: outage.command)
        }
        let ranked: [Finding] = failing.filter { $0.level == .error } + failing.filter { $0.level != .error }
        var findings = Array(ranked.prefix(ServicesCheck.listLimit))
        if let next = ranked.dropFirst(findings.count).first {
            let (what, advice) = ("and \(ranked.count - findings.count) more", "lbd status --all lists them.")
            findings.append(
                next.level == .error ? .error(.routes, what, advice: advice) : .unknown(.routes, what, advice: advice))
        }
        let working: Int = routes.count - failing.count
        if working > 0 {
            findings.append(.fine(.routes, "\(working) \(working == 1 ? "route has" : "routes have") ready backends"))
        }
        return findings
    }
}

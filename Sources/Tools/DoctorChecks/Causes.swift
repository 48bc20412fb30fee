import Reporting

/// Traces findings to the daemon's incidents, or to what the owner did on purpose, so that one cause is one error.
struct Causes {
    private let incidents: [Incident]
    private let nodes: [NodeStatus.NodeHealth]
    private let apps: [String: [NodeStatus.App]]

    /// Without a `status` it changes no finding.
    init(_ status: NodeStatus?) {
        (incidents, nodes) = (status?.incidents ?? [], status?.nodes ?? [])
        apps = Dictionary(grouping: status?.apps ?? [], by: \.object)
    }

    /// `finding` about a Service or route, as `App.object` names it. `failed` are the failed nodes of its pods.
    func trace(_ finding: Finding, object: String, failed: [String]? = nil) -> Finding {
        let all: [NodeStatus.App] = apps[object] ?? []
        let failing: [NodeStatus.App] = all.contains { $0.state != .up } ? all.filter { $0.state != .up } : all
        // The owner of a new app runs the doctor to learn why it does not come up.
        let unexpected: [NodeStatus.App] = failing.filter { $0.suppression == nil || $0.suppression == .starting }
        if unexpected.isEmpty, let reason = failing.first?.suppression { return finding.expected(as: reason.words) }
        guard unexpected.allSatisfy({ $0.suppression == nil }) else { return finding }
        let incident: Incident? =
            incidents.first { incident in unexpected.contains { $0.incident == incident.id } }
            ?? incidents.first { incident in failed?.contains { $0 == incident.node } == true }
        return finding.belonging(to: incident)
    }

    /// `finding` that follows from a failure of `node`.
    func trace(_ finding: Finding, node: String) -> Finding {
        if let incident = incidents.first(where: { $0.node == node }) { return finding.belonging(to: incident) }
        guard let reason = nodes.first(where: { $0.name == node })?.suppression else { return finding }
        return finding.expected(as: reason.words, subject: node)
    }

    /// `finding` about one of the daemon's `problems`.
    func trace(_ finding: Finding, problem: String) -> Finding {
        finding.belonging(to: incidents.first { $0.details.contains(problem) })
    }

    /// Whether the daemon knows that `node` is down.
    func isDown(_ node: String) -> Bool { nodes.contains { $0.name == node && $0.state == .down } }
}

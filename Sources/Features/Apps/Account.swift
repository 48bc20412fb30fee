import KubeWatch
import Model
import Reporting

/// The one place that decides the state of each app and node, its cause and its cure. The page, `lbd status`, the
/// doctor, the status line, the metrics and the notifications only show what it finds.
struct Account {
    /// The most incidents in a status, and the most Services that one remembers.
    private static let (incidentLimit, serviceLimit): (Int, Int) = (60, 1_000)

    /// The incidents that are over for good now, and worth keeping.
    private(set) var ended: [Incident] = []

    private let conditions: [String: NodeCondition]
    private let faults: Faults
    private let inventory: Inventory

    /// Updates the `tracker`, and adds the apps, the nodes and the incidents to `status`.
    init(
        _ status: inout NodeStatus, in situation: Situation, tracker: inout IncidentTracker, elapsedSeconds: Int,
        nowSeconds now: Int
    ) {
        let situation: Situation = situation.withOwnBoot(from: status)
        faults = Faults(status, situation, tracker: tracker)
        conditions = faults.conditions
        inventory = Inventory(&status, situation, faults)
        let finished: [OpenIncident] = tracker.update(
            conditions: conditions, inventory: inventory, in: situation, elapsedSeconds: elapsedSeconds, at: now)
        let text = IncidentText(status, situation, inventory)
        for (id, var each) in tracker.open where !each.isSettling || each.progress.quietSeconds == 0 {
            updateServices(of: &each, in: situation.routing)
            if each.isSettling {
                text.describeEnd(
                    &each,
                    hasNodeLeft: each.incident.node.map { conditions[$0] == nil && !tracker.servers.contains($0) }
                        ?? false)
            } else {
                text.describe(&each, present: tracker.presentCause(of: id, conditions, situation))
            }
            tracker.open[id] = each
        }
        ended = finished.compactMap(\.forHistory)
        let shown: [Incident] = tracker.visibleIncidents.filter { $0.end == nil }
        status.incidents = shown.isEmpty ? nil : Array(shown.prefix(Self.incidentLimit))
        status.nodes = conditions.sorted { $0.key < $1.key }.map {
            health(of: $0, $1, suppression: tracker.open[Fault.incident(ofNode: $0)]?.presentSuppression)
        }
        let memberships: [String: String] = tracker.memberships
        status.apps = inventory.entries.map { entry in
            var app: NodeStatus.App = entry.app
            let open: OpenIncident? = app.state == .up ? nil : memberships[app.name].flatMap { tracker.open[$0] }
            let isPending: Bool = entry.fault?.outage.state == Overview.Outage.State.pending.rawValue
            app.suppression = entry.isMonitored ? open?.progress.suppression : .unmonitored
            if isPending, open == nil, situation.knowsApps { app.suppression = app.suppression ?? .starting }
            if app.state == .down, open?.isVisible == true { app.incident = open?.incident.id }
            return app
        }
    }

    private func health(of name: String, _ condition: NodeCondition, suppression: NodeStatus.Suppression?)
        -> NodeStatus.NodeHealth
    {
        let state: NodeStatus.Health = condition.isDown ? .down : condition == .unknown ? .unknown : .up
        var health = NodeStatus.NodeHealth(name: name, state: state, reason: condition.words)
        health.suppression = suppression == .maintenance || state == .down ? suppression : nil
        return health
    }

    /// Records which Services are down with the incident's node, and which apps have moved away from it.
    private func updateServices(of open: inout OpenIncident, in routing: Routing) {
        guard let node = open.incident.node else { return }
        let id: String = open.incident.id
        let affected = Set<String>(open.affected)
        // Also of an app that is not known to be up yet: its Service leaves `open.services` below.
        for entry in inventory.entries where entry.app.state != .down && affected.contains(entry.app.name) {
            let places: Set<String> = entry.app.service.flatMap { ObjectKey($0) }.map(faults.places) ?? []
            let hadPodsThere: Bool = entry.app.service.map(open.services.contains) == true
            guard hadPodsThere, !places.contains(node) || conditions[node]?.isDown == true else { continue }
            open.moved[entry.app.name] = places.subtracting([node, ""]).min()
        }
        guard !faults.isCalm || !open.services.isEmpty else { return }
        // Kubernetes forgets the node of an evicted pod.
        let before = Set<String>(open.services)
        let down = routing.services.keys.lazy.filter { key in
            faults.ofPods(of: key)?.incidents.contains(id) == true
                || before.contains(key.description) && faults.places(of: key).isEmpty
        }
        open.services = down.sorted().prefix(Self.serviceLimit).map(\.description)
    }
}

extension IncidentTracker {
    /// The incidents of nodes come first, and then the oldest.
    var sorted: [OpenIncident] {
        func rank(_ incident: Incident) -> (Int, Int, String) {
            (incident.node == nil ? 1 : 0, incident.start, incident.id)
        }
        return open.values.sorted { rank($0.incident) < rank($1.incident) }
    }

    /// The incidents that people are shown, also those that are settling.
    var visibleIncidents: [Incident] { sorted.filter(\.isVisible).map(\.incident) }
}

extension OpenIncident {
    fileprivate var presentSuppression: NodeStatus.Suppression? { isSettling ? nil : progress.suppression }

    /// What the history keeps of it: also maintenance, if apps were down.
    fileprivate var forHistory: Incident? {
        guard progress.suppression == .maintenance, !affected.isEmpty else { return isVisible ? incident : nil }
        var kept: Incident = incident
        kept.kind = Incident.maintenance
        return kept
    }
}

import Model
import Reporting

/// Decides to which incident an app belongs that is down.
extension IncidentTracker {
    /// Removes the apps that are up from their incidents, and adds those that are down.
    mutating func updateMembers(
        _ apps: [String: Inventory.Entry], _ inventory: Inventory, _ situation: Situation, at now: Int
    ) {
        let isCurrent: Bool = situation.knowsApps && situation.isCurrent
        if isCurrent, inventory.isComplete {
            let keys = Set<String>(apps.keys.map(Availability.key(app:)))
            streaks = streaks.filter { keys.contains($0.key) || !$0.key.hasPrefix(Availability.key(app: "")) }
        }
        var memberships: [String: String] = memberships
        for (name, id) in memberships {
            guard apps[name].map({ $0.isWell || !$0.isMonitored }) ?? (isCurrent && inventory.listsAllFaults) else {
                continue
            }
            open[id]?.progress.members.remove(name)
            memberships[name] = nil
        }
        // An ingress controller comes first, so that the apps behind it can join its incident.
        let down: [Inventory.Entry] = apps.values.filter { $0.app.state == .down && $0.isMonitored }.sorted {
            ($0.fault?.controller == nil ? 0 : 1, $0.app.name) < ($1.fault?.controller == nil ? 0 : 1, $1.app.name)
        }
        guard !down.isEmpty else { return }
        let recent = Dictionary<String, String>(open.flatMap { id, each in each.affected.map { ($0, id) } }) {
            min($0, $1)
        }
        let controllers = Dictionary<String, String>(inventory.entries.map { ($0.app.object, $0.app.name) }) { $1 }
        for entry in down {
            guard let fault = entry.fault else { continue }
            let name: String = entry.app.name
            let ofController: String? = fault.controller.flatMap { controllers["Service \($0)"] }
                .flatMap { memberships[$0] }
            let causing: String? = ofController ?? newestIncident(ofNodesBehind: fault)
            if let id = memberships[name] {
                // The failure of a node may be noticed a moment after that of its pods.
                guard let causing, causing != id, open[id]?.incident.isNotable == false, open[id]?.incident.node == nil
                else { continue }
                move(name, from: id, to: causing, at: now)
                memberships[name] = causing
            } else {
                memberships[name] = add(entry, fault, to: causing, lastIn: recent[name], at: now)
            }
        }
    }

    private func newestIncident(ofNodesBehind fault: Fault) -> String? {
        let nodesBack: [String] = isBooting ? [] : fault.nodesBack
        return (fault.incidents + nodesBack.map(Fault.incident)).compactMap { open[$0]?.incident }
            .filter { $0.node != nil }.max { $0.start < $1.start }?.id
    }

    /// Adds an app that has just failed to an incident, and returns that one's id.
    private mutating func add(
        _ entry: Inventory.Entry, _ fault: Fault, to causing: String?, lastIn last: String?, at now: Int
    ) -> String {
        let (name, key) = (entry.app.name, Availability.key(app: entry.app.name))
        let (isNew, start) = (streaks[key] == nil, failureTime(of: key, at: now))
        // An app that fails again at once is still in the same outage.
        let isRelapse: Bool = last != nil && streaks[key]?.lastSeconds ?? 0 < OpenIncident.settleSeconds
        let id: String =
            causing ?? (isRelapse ? last : nil) ?? (isNew ? nil : openIncidentExplaining(fault, since: start, at: now))
            ?? ownIncident(of: entry, fault, isNew: isNew)
        var each: OpenIncident = open[id] ?? OpenIncident(id: id, at: now)
        if open[id] == nil {
            each.incident.kind = fault.outage.kind
            if isNew { each.suppress(as: .starting) }
        } else if !isNew, each.progress.suppression == .starting, each.incident.node == nil, !each.incident.isBoot {
            each.progress.suppression = nil
        }
        let wasSeenUp: Bool = causing == nil && streaks[key]?.lastSeconds ?? 0 > 0
        let isAfterAlarm: Bool = each.progress.controlPlaneSeconds >= OpenIncident.controlPlaneSeconds
        if start != nil, !isRelapse, !each.isSettling {
            each.recordFurtherFailure(about: name, at: now)
        } else if wasSeenUp || isAfterAlarm, !each.affected.contains(name) {
            // The alarm could not say that it is down. Its pods may only need time to start.
            each.recordFurtherFailure(about: name, at: now + OpenIncident.controlPlaneSeconds)
        }
        each.add(app: name, since: start, at: now)
        open[id] = each
        return id
    }

    /// The open incident that explains the failure of an app although its present `fault` does not name it.
    private func openIncidentExplaining(_ fault: Fault, since start: Int?, at now: Int) -> String? {
        if isBooting { return Incident.bootID }
        guard fault.isOfPods else { return nil }
        // Pods are found dead when the control plane is back. During maintenance they are evicted, or lose their
        // database.
        if let server = open[serverIncidentID], server.incident.isNotable || server.progress.hasFailed,
            let end = server.incident.causeEnd, now - end < OpenIncident.controlPlaneSeconds,
            server.progress.controlPlaneSeconds > 0
        {
            return serverIncidentID
        }
        // An app that was in doubt while its node did not report is found down when that is back.
        let nodesBack = open.filter {
            start == nil && $1.cause == .notReady && now - ($1.incident.causeEnd ?? 0) <= OpenIncident.gapSeconds
        }
        return nodesBack.keys.min() ?? open.filter(\.value.isInMaintenance).keys.min()
    }

    /// The id for an app that fails by itself. Apps that lose their addresses together share one, although each node
    /// may know another cause.
    private func ownIncident(of entry: Inventory.Entry, _ fault: Fault, isNew: Bool) -> String {
        let id: String = fault.incidents.first ?? "app/\(entry.app.name)"
        guard fault.isOfAddress else { return id }
        let young: [String] = open.filter { _, each in
            Fault.addressKinds.contains(each.incident.kind) && !each.incident.isNotable
                && (each.progress.suppression == .starting) == isNew
        }.map(\.key)
        return young.min() ?? (open[id] == nil ? id : "app/\(entry.app.name)")
    }

    /// Moves an app to the incident that explains it better. An incident of apps alone ends with its last app.
    mutating func move(_ name: String, from old: String, to new: String, at now: Int) {
        guard let before = open[old] else { return }
        let start: Int? = before.incident.startUnknown == true ? nil : before.incident.start
        let isNews: Bool = !before.incident.isNotable && start != nil && open[new]?.affected.contains(name) == false
        if isNews, let start, open[new]?.isSettling == false { open[new]?.recordFurtherFailure(about: name, at: start) }
        open[new]?.add(app: name, since: start, at: now)
        open[old]?.progress.members.remove(name)
        open[old]?.affected.removeAll { $0 == name }
        if open[old]?.affected.isEmpty == true, before.cause == nil, before.incident.node == nil,
            !before.incident.isBoot
        {
            open[old] = nil
        }
    }
}

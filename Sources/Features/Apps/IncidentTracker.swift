import Model
import Reporting

/// Groups the failures of nodes and apps into incidents, and decides which of them deserve an alarm.
///
/// An app stays in its incident until it is seen up, whatever becomes of the cause. An incident is over when its node
/// and all its apps have been seen up for `OpenIncident.settleSeconds`.
struct IncidentTracker: Sendable {
    /// For how long an app or a node has been up, or not up.
    private struct Streak {
        var isUp: Bool
        var seconds: Int
        /// How long the streak before it was.
        var lastSeconds: Int = 0
        var namespace: String?
    }

    /// The id of the incident of a control plane that has several nodes, or none that is known.
    static let controlPlaneID: String = "control-plane"
    /// How long pods have failed before their probes show it.
    private static let podProbeSeconds: Int = 6

    /// By id.
    var open: [String: OpenIncident] = [:]
    /// The nodes that are cordoned or shutting down. Maintenance begins when one is added.
    var cordoned: Set<String> = []
    private var shuttingDown: Set<String> = []
    /// The nodes with an API server, as last listed. After a boot there may be no list.
    var servers: Set<String> = []
    /// The other nodes that have just booted too.
    var bootedPeers: Set<String> = []
    /// Of the apps and nodes that have ever been up, by their keys in `Availability`.
    private var streaks: [String: Streak] = [:]
    private var wasCurrent: Bool = false

    /// Records that the apps and nodes with these keys were up at some earlier time.
    mutating func recordEarlierRuns(of keys: some Sequence<String>) {
        for key in keys { streaks[key] = Streak(isUp: false, seconds: OpenIncident.graceSeconds) }
    }

    /// Records that this node has booted, having last run at `lastSeen`. Unless another node says that it has kept
    /// running, the whole cluster was off.
    mutating func recordBoot(afterPowerCut: Bool, lastSeen: Int, at now: Int) {
        var boot = OpenIncident(id: Incident.bootID, at: lastSeen)
        boot.incident.kind = afterPowerCut ? Incident.powerCut : Incident.starting
        (boot.incident.startUnknown, boot.incident.causeEnd) = (afterPowerCut ? true : nil, now)
        boot.suppress(as: .starting)
        (open[Incident.bootID], bootedPeers) = (boot, [])
    }

    /// Whether the whole cluster has just booted. An app that does not start keeps that incident open for longer.
    private var isBooting: Bool { open[Incident.bootID]?.progress.graceSeconds ?? 0 > 0 }

    /// The incident of each app that has one, by the app's name.
    var memberships: [String: String] {
        Dictionary(open.flatMap { id, each in each.progress.members.map { ($0, id) } }, uniquingKeysWith: min)
    }

    /// Takes in what is seen now, `elapsedSeconds` after the last time. Returns the incidents that are over for good.
    mutating func update(
        conditions: [String: NodeCondition], inventory: Inventory, in situation: Situation, elapsedSeconds: Int,
        at now: Int
    ) -> [OpenIncident] {
        for index in open.values.indices { open.values[index].advance(bySeconds: elapsedSeconds) }
        for index in streaks.values.indices { streaks.values[index].seconds += elapsedSeconds }
        if situation.isListed, situation.isCurrent { servers = situation.controlPlane }
        let apps: [String: Inventory.Entry] = inventory.worstEntries
        for (name, condition) in conditions {
            updateStreak(Availability.key(node: name), isUp: !condition.isFailure && condition != .unknown)
        }
        for (name, entry) in apps {
            let key: String = Availability.key(app: name)
            // Another app has taken the name.
            if streaks[key]?.namespace ?? entry.namespace != entry.namespace { streaks[key] = nil }
            updateStreak(key, isUp: entry.isWell)
            streaks[key]?.namespace = entry.namespace
        }
        dropIncidentsDisprovedByPeers(from: situation)
        beginMaintenance(conditions, situation, at: now)
        updateCauses(conditions, situation, at: now)
        updateMembers(apps, inventory, situation, at: now)
        adoptPeerIncidents(from: situation, apps: apps, at: now)
        for id in open.keys.sorted() { updateProgress(of: id, conditions, apps, situation, at: now) }
        wasCurrent = situation.isCurrent
        return removeFinished(situation)
    }

    // MARK: Times

    private mutating func updateStreak(_ key: String, isUp: Bool) {
        if streaks[key]?.isUp ?? false != isUp {
            streaks[key] = Streak(isUp: isUp, seconds: 0, lastSeconds: streaks[key]?.seconds ?? 0)
        }
    }

    /// When the app or node with this key failed; nil if it was not seen up until just now.
    private func failureTime(of key: String, at now: Int) -> Int? {
        streaks[key].flatMap { $0.seconds <= OpenIncident.gapSeconds ? now - $0.seconds : nil }
    }

    // MARK: Nodes

    /// The id of the incident of a lost control plane. That of the only server covers all that is wrong with it.
    var serverIncidentID: String {
        servers.count == 1 ? Fault.incident(ofNode: servers.joined()) : Self.controlPlaneID
    }

    private mutating func beginMaintenance(_ conditions: [String: NodeCondition], _ situation: Situation, at now: Int) {
        let isListed: Bool = situation.isListed && situation.isCurrent
        let nowCordoned: Set<String> = isListed ? Set(situation.nodes.filter(\.value.isUnschedulable).keys) : cordoned
        let nowShuttingDown = Set<String>(situation.hosts.filter { $0.value.daemon == .shuttingDown }.keys)
        for name in nowCordoned.subtracting(cordoned).union(nowShuttingDown.subtracting(shuttingDown)) {
            let id: String = Fault.incident(ofNode: name)
            // A cordon after the node has failed is a reaction, and must not suppress the alarm.
            let hasFailed: Bool = conditions[name]?.isFailure == true && open[id]?.isVisible == true
            guard !hasFailed || nowShuttingDown.contains(name) else { continue }
            open[id, default: OpenIncident(id: id, at: now)].suppress(as: .maintenance)
        }
        (cordoned, shuttingDown) = (nowCordoned, nowShuttingDown)
    }

    /// The present failure behind the incident `id`: `up` for none, or `unknown`.
    func presentCause(of id: String, _ conditions: [String: NodeCondition], _ situation: Situation) -> NodeCondition {
        // Without a Node object, a host that is gone from the gossip is not known to be back.
        let missing: NodeCondition = situation.hasCluster && situation.isListed ? .up : .unknown
        let ofNode: NodeCondition = Fault.node(ofIncident: id).map { conditions[$0] ?? missing } ?? .up
        guard id == serverIncidentID, let lacks = situation.lacksControlPlane else {
            return id == serverIncidentID && !ofNode.isFailure ? .unknown : ofNode
        }
        return lacks && NodeCondition.noControlPlane.isWorse(than: ofNode.isFailure ? ofNode : nil)
            ? .noControlPlane : ofNode
    }

    private mutating func updateCauses(_ conditions: [String: NodeCondition], _ situation: Situation, at now: Int) {
        for id in Set(conditions.keys.map(Fault.incident) + open.keys + [serverIncidentID]) {
            let (present, node) = (presentCause(of: id, conditions, situation), Fault.node(ofIncident: id))
            guard present != .unknown, present.isFailure || open[id] != nil else { continue }
            var each: OpenIncident = open[id] ?? OpenIncident(id: id, at: now)
            // After a power cut of the house, the nodes come back one after the other.
            if open[id] == nil, isBooting {
                each.suppress(as: .starting, forSeconds: OpenIncident.controlPlaneSeconds)
            }
            var start: Int? = node.flatMap { failureTime(of: Availability.key(node: $0), at: now) }
            if present == .podsFailed || present == .noPodNetwork { start = start.map { $0 - Self.podProbeSeconds } }
            if present == .noControlPlane { start = wasCurrent ? now - situation.staleSeconds : nil }
            each.recordCause(present.isFailure ? present : nil, since: start, at: now)
            let isYoung: Bool = !each.incident.isNotable
            if isYoung, situation.connectivity == .doubtful, let node, present == .unreachable {
                each.progress.doubtedProcess = situation.hosts[node]?.process
            }
            open[id] = each
        }
    }

    // MARK: Apps

    private mutating func updateMembers(
        _ apps: [String: Inventory.Entry], _ inventory: Inventory, _ situation: Situation, at now: Int
    ) {
        let isComplete: Bool = situation.knowsApps && situation.isCurrent && inventory.isComplete
        if isComplete {
            let keys = Set<String>(apps.keys.map(Availability.key(app:)))
            streaks = streaks.filter { keys.contains($0.key) || !$0.key.hasPrefix(Availability.key(app: "")) }
        }
        var memberships: [String: String] = memberships
        for (name, id) in memberships {
            guard apps[name].map({ $0.isWell || !$0.isMonitored }) ?? isComplete else { continue }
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
            causing ?? (isRelapse ? last : nil) ?? (isNew ? nil : openIncidentExplaining(fault, at: now))
            ?? ownIncident(of: entry, fault, isNew: isNew)
        var each: OpenIncident = open[id] ?? OpenIncident(id: id, at: now)
        if open[id] == nil {
            each.incident.kind = fault.outage.kind
            if isNew { each.suppress(as: .starting) }
        } else if !isNew, each.progress.suppression == .starting, each.incident.node == nil, !each.incident.isBoot {
            each.progress.suppression = nil
        }
        if start != nil, !isRelapse {
            each.recordFurtherFailure(about: name, at: now)
        } else if causing == nil, streaks[key]?.lastSeconds ?? 0 > 0, !each.affected.contains(name) {
            // This daemon saw it up before the control plane went away. Its pods may only need time to start.
            each.recordFurtherFailure(about: name, at: now + OpenIncident.controlPlaneSeconds)
        }
        each.add(app: name, since: start, at: now)
        open[id] = each
        return id
    }

    /// The open incident that explains the failure of an app although its present `fault` does not name it.
    private func openIncidentExplaining(_ fault: Fault, at now: Int) -> String? {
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
        return open.filter(\.value.isInMaintenance).keys.min()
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
        if isNews, let start { open[new]?.recordFurtherFailure(about: name, at: start) }
        open[new]?.add(app: name, since: start, at: now)
        open[old]?.progress.members.remove(name)
        open[old]?.affected.removeAll { $0 == name }
        if open[old]?.affected.isEmpty == true, before.cause == nil, before.incident.node == nil,
            !before.incident.isBoot
        {
            open[old] = nil
        }
    }

    // MARK: The end

    private mutating func updateProgress(
        of id: String, _ conditions: [String: NodeCondition], _ apps: [String: Inventory.Entry], _ situation: Situation,
        at now: Int
    ) {
        guard var each = open[id] else { return }
        let present: NodeCondition = presentCause(of: id, conditions, situation)
        let lacksControlPlane: Bool = id == serverIncidentID && situation.lacksControlPlane == true
        let members: Set<String> = each.progress.members
        var isUndecided: Bool = present == .unknown || !members.isEmpty
        let waitsForAll: Bool = each.incident.isBoot || each.progress.controlPlaneSeconds > 0
        if situation.booting.contains(where: { waitsForAll || $0 == each.incident.node }) { isUndecided = true }
        if each.progress.graceSeconds > 0, each.progress.suppression != nil, let node = each.incident.node {
            isUndecided = isUndecided || cordoned.contains(node) || present == .shuttingDown
        } else if each.incident.isBoot, each.progress.graceSeconds > 0 {
            isUndecided = isUndecided || !situation.knowsApps || !situation.isCurrent && situation.hasCluster
        }
        each.record(
            isFailing: present.isFailure && present != .noControlPlane
                || members.contains { apps[$0]?.app.state == .down }, lacksControlPlane: lacksControlPlane,
            isUndecided: isUndecided, at: now)
        let isGone: Bool = each.incident.node.map { conditions[$0] == nil } ?? false
        open[id] = isGone && now - (each.lastSeen ?? now) > Availability.periodSeconds ? nil : each
    }

    private mutating func removeFinished(_ situation: Situation) -> [OpenIncident] {
        // The alarm about a server that stays off covers the power cut.
        if let server = open[serverIncidentID], server.incident.isNotable, server.progress.lacksControlPlane {
            open[Incident.bootID] = nil
        }
        open = open.filter { !$0.value.isSettling || $0.value.needsToSettle }
        var finished: [OpenIncident] = open.values.filter { $0.progress.quietSeconds >= OpenIncident.settleSeconds }
        for index in finished.indices {
            open[finished[index].incident.id] = nil
            // A daemon before 0.7 does not say whether it has kept running.
            let running = situation.hosts.filter { $0.value.isDaemonAlive }.keys
            if finished[index].incident.kind == Incident.powerCut, bootedPeers.isSuperset(of: running) {
                (finished[index].progress.suppression, finished[index].incident.notable) = (nil, true)
            }
        }
        return finished.sorted { ($0.incident.end ?? 0, $0.incident.id) < ($1.incident.end ?? 0, $1.incident.id) }
    }
}

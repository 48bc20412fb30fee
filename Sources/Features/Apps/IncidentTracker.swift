import Model
import Reporting

/// Groups the failures of nodes and apps into incidents, and decides which of them deserve an alarm.
///
/// An app stays in its incident until it is seen up, whatever becomes of the cause. An incident is over when its node
/// and all its apps have been seen up for `OpenIncident.settleSeconds`.
struct IncidentTracker: Sendable {
    /// For how long an app or a node has been up, or not up.
    struct Streak {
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
    var streaks: [String: Streak] = [:]
    private var wasCurrent: Bool = false
    /// `Inventory.servedByOthers` as of the last review.
    private var servedByOthers: Set<String> = []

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
    var isBooting: Bool { open[Incident.bootID]?.progress.graceSeconds ?? 0 > 0 }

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
            // It is not new: it has been up, with an address from ServiceLB or MetalLB.
            if streaks[key] == nil, entry.app.service.map(servedByOthers.contains) == true {
                streaks[key] = Streak(isUp: true, seconds: elapsedSeconds)
            }
            updateStreak(key, isUp: entry.isWell)
            streaks[key]?.namespace = entry.namespace
        }
        dropIncidentsDisprovedByPeers(from: situation)
        beginMaintenance(conditions, situation, at: now)
        updateCauses(conditions, situation, at: now)
        updateMembers(apps, inventory, situation, at: now)
        adoptPeerIncidents(from: situation, apps: apps, at: now)
        for id in open.keys.sorted() { updateProgress(of: id, conditions, apps, situation, at: now) }
        (wasCurrent, servedByOthers) = (situation.isCurrent, inventory.servedByOthers)
        return removeFinished(situation)
    }

    // MARK: Times

    private mutating func updateStreak(_ key: String, isUp: Bool) {
        if streaks[key]?.isUp ?? false != isUp {
            streaks[key] = Streak(isUp: isUp, seconds: 0, lastSeconds: streaks[key]?.seconds ?? 0)
        }
    }

    /// When the app or node with this key failed; nil if it was not seen up until just now.
    func failureTime(of key: String, at now: Int) -> Int? {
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
            // Kubernetes has waited for the kubelet for a time that lbd does not know.
            if present == .notReady, open[id] == nil, situation.nodes[node ?? ""]?.isUnreachable == true { start = nil }
            if present == .noControlPlane { start = wasCurrent ? now - situation.staleSeconds : nil }
            each.recordCause(present.isFailure ? present : nil, since: start, at: now)
            let isYoung: Bool = !each.incident.isNotable
            if isYoung, situation.connectivity == .doubtful, let node, present == .unreachable {
                each.progress.doubtedProcess = situation.hosts[node]?.process
            }
            open[id] = each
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
            // A daemon whose report has not arrived may have kept running.
            let running = situation.hosts.filter { $0.value.isDaemonAlive }.keys
            if finished[index].incident.kind == Incident.powerCut, bootedPeers.isSuperset(of: running) {
                (finished[index].progress.suppression, finished[index].incident.notable) = (nil, true)
            }
        }
        return finished.sorted { ($0.incident.end ?? 0, $0.incident.id) < ($1.incident.end ?? 0, $1.incident.id) }
    }
}

import KubeWatch
import Model
import Reporting
import Wire

/// The one place that decides the state of each app and node, its cause and its cure. The page, `lbd status`, the
/// doctor, the status line, the metrics and the notifications only show what it finds.
struct Account {
    /// How long a node's apps may take after its return, before each gets an incident of its own.
    static let recoverySeconds: Int = 300
    /// The most open incidents of apps, and the most names and details of each incident.
    private static let (incidentLimit, nameLimit, detailLimit): (Int, Int, Int) = (50, 200, 50)

    /// The incidents that go on or begin, those of nodes first.
    private(set) var open: [OpenIncident] = []
    /// The incidents that are over now.
    private(set) var ended: [Incident] = []

    private let situation: Situation
    private let conditions: [String: NodeCondition]
    private let faults: Faults
    private let inventory: Inventory
    private let now: Int
    /// The entries that are down, by incident.
    private var down: [String: [Inventory.Entry]] = [:]

    /// Adds the apps, the nodes and the incidents to `status`. `before` are the open incidents of the last account.
    init(_ status: inout NodeStatus, in situation: Situation, after before: [OpenIncident], nowSeconds now: Int) {
        (self.situation, self.now) = (situation, now)
        conditions = situation.conditions(members: status.members, open: before.map(\.incident))
        let isOverdue = { (each: OpenIncident) in
            each.incident.causeEnd.map { now - $0 >= Self.recoverySeconds } ?? false
        }
        let current: [OpenIncident] = before.filter { !isOverdue($0) }
        faults = Faults(status, situation.routing, conditions: conditions, open: current)
        inventory = Inventory(&status, situation, faults)
        for entry in inventory.entries where entry.app.state == .down {
            for id in entry.fault?.incidents ?? [] { down[id, default: []].append(entry) }
        }
        for each in before where isOverdue(each) { end(each) }
        var rest = Dictionary<String, OpenIncident>(current.map { ($0.incident.id, $0) }) { $1 }
        for name in conditions.keys.sorted() {
            updateIncident(ofNode: name, rest.removeValue(forKey: Fault.incident(ofNode: name)), status)
        }
        updateAppIncidents(rest, status)
        status.incidents = open.isEmpty ? nil : open.map(\.incident)
        status.nodes = conditions.sorted { $0.key < $1.key }.map(health)
    }

    // MARK: Nodes

    private func health(of name: String, _ condition: NodeCondition) -> NodeStatus.NodeHealth {
        let (state, reason): (NodeStatus.Health, String?) =
            switch condition {
            case _ where name == situation.nodeName && situation.connectivity == .cutOff: (.down, "cut off")
            case .up: (.up, nil)
            case .unreachable: (.down, "unreachable")
            case .notReady: (.down, "Kubernetes not responding")
            case .silent: (.up, "lbd not responding")
            case .stopped: (.up, "lbd stopped")
            case .unknown: (.unknown, "not known")
            }
        return NodeStatus.NodeHealth(name: name, state: state, reason: reason)
    }

    private mutating func updateIncident(ofNode name: String, _ before: OpenIncident?, _ status: NodeStatus) {
        let id: String = Fault.incident(ofNode: name)
        let isIsolated: Bool = name == situation.nodeName && situation.connectivity == .cutOff
        let condition: NodeCondition = conditions[name] ?? .unknown
        guard isIsolated || condition != .unknown else {
            // Without a Node object, nothing else would end the incident of a host that is gone for good.
            let isStale: Bool = before.map { now - $0.incident.start > Availability.periodSeconds } ?? true
            if let before, !isStale || situation.hosts[name] != nil { open.append(before) }
            return
        }
        var cause: Incident? = isIsolated ? .isolation(of: name, at: now) : .failure(of: name, condition, at: now)
        // A host is back before its lbd and its kubelet are.
        let wasAway: Bool = [NodeCondition.unreachable.rawValue, Incident.isolated].contains(before?.incident.kind)
        let isWaiting: Bool = wasAway && !isIsolated && (condition == .notReady || condition == .silent)
        if isWaiting { cause = nil }
        guard var next = before ?? cause.map({ OpenIncident(incident: $0) }) else { return }
        if var cause {
            let isNews: Bool = cause.kind != next.incident.kind && now - next.incident.start >= Incident.notableSeconds
            // A node that fails further, long after its first fault, has a new incident.
            if isNews { end(next) } else { cause.start = next.incident.start }
            (next.incident, next.lastSeen) = (cause, nil)
        } else {
            next.endCause(at: now)
            (next.incident.advice, next.incident.command) = (nil, nil)
            guard isWaiting || down[id] != nil || !situation.knowsApps && !next.affected.isEmpty else {
                return end(next)
            }
        }
        next.incident.details = Array(details(about: name, status).prefix(Self.detailLimit))
        guard situation.knowsApps else {
            next.incident.effects = "This node cannot tell which apps are down."
            return open.append(next)
        }
        recordAffectedApps(down[id] ?? [], in: &next)
        updateAffectedServices(of: &next, on: name)
        next.incident.effects = Effects(next, down: down[id] ?? [], status, situation, apps: inventory).ofNode(name)
        open.append(next)
    }

    /// Records which Services are down with the node, and which apps have moved away from it.
    private func updateAffectedServices(of open: inout OpenIncident, on node: String) {
        let id: String = open.incident.id
        let isDown = { (key: ObjectKey) in faults.ofPods(of: key)?.incidents.contains(id) == true }
        for key in open.services.compactMap({ ObjectKey($0) }) where !isDown(key) {
            let places: Set<String> = faults.places(of: key)
            guard !places.contains(node) || conditions[node]?.isDown == true,
                let place = places.subtracting([node, ""]).min()
            else { continue }
            for entry in inventory.entries where entry.app.service == key.description {
                open.moved[entry.app.name] = place
            }
        }
        open.services = situation.routing.services.keys.lazy.filter(isDown).sorted().prefix(1_000).map(\.description)
    }

    private func details(about node: String, _ status: NodeStatus) -> [String] {
        let isServer: Bool = situation.controlPlane == [node] || node == situation.nodeName
        let bypasses = status.bypasses?.filter { $0.node == node && $0.state != NodeStatus.Bypass.State.down.rawValue }
        return status.problems.filter { isServer && ($0.hasPrefix("the API server is") || $0.hasPrefix("isolated")) }
            + (status.rescheduling ?? []).filter { $0.node == node }.map(\.sentence) + (bypasses ?? []).map(\.sentence)
    }

    // MARK: Apps

    /// Updates the incidents that are no node's. `before` has them, and those of nodes that were deleted.
    private mutating func updateAppIncidents(_ before: [String: OpenIncident], _ status: NodeStatus) {
        let order: [String] = before.values.sorted {
            ($0.incident.start, $0.incident.id) < ($1.incident.start, $1.incident.id)
        }
        .map(\.incident.id)
        guard situation.knowsApps else {
            open += order.compactMap { before[$0] }
            return
        }
        let isOpen = { [down] (id: String) in down[id] != nil && !id.hasPrefix(Fault.incident(ofNode: "")) }
        for case let each? in order.filter({ !isOpen($0) }).map({ before[$0] }) { end(each) }
        for id in Words.distinct(order + down.keys.sorted()).filter(isOpen).prefix(Self.incidentLimit) {
            guard let entries = down[id] else { continue }
            let own: [Inventory.Entry] = entries.filter { $0.fault?.controller == nil }
            guard let first = own.first ?? entries.first, let outage = first.fault?.outage else { continue }
            let names: [String] = Words.distinct((own.isEmpty ? entries : own).map(\.app.name))
            let more: Int = inventory.unlisted[id] ?? 0
            let title: String =
                "\(Words.list(names, limit: 3, more: more)) \(names.count + more == 1 ? "is" : "are") down"
            var next: OpenIncident =
                before[id] ?? OpenIncident(incident: Incident(id: id, kind: outage.kind, title: title, start: now))
            (next.incident.title, next.incident.advice, next.incident.command) = (title, outage.advice, outage.command)
            // The other nodes count this to the outage of this node, which it has not seen itself.
            let isStarting: Bool =
                situation.hasJustBooted && before[id]?.incident.kind ?? Incident.starting == Incident.starting
            (next.incident.kind, next.lastSeen) = (isStarting ? Incident.starting : outage.kind, nil)
            recordAffectedApps(entries, in: &next)
            let behind: String? = Effects(next, down: entries, status, situation, apps: inventory).ofController
            next.incident.effects = shortened("\(first.app.object): \(outage.cause).") + (behind.map { " \($0)" } ?? "")
            open.append(next)
        }
    }

    private func recordAffectedApps(_ entries: [Inventory.Entry], in open: inout OpenIncident) {
        open.incident.apps = Array(Words.distinct(entries.map(\.app.name)).prefix(Self.nameLimit))
        open.affected = Array(Words.distinct(open.affected + open.incident.apps).prefix(Self.nameLimit))
    }

    private mutating func end(_ open: OpenIncident) {
        var open = open
        open.endCause(at: now)
        var incident: Incident = open.incident
        incident.end = incident.endedUnseen == true ? incident.causeEnd : max(now, incident.start)
        let isDeleted: Bool = incident.node.map { conditions[$0] == nil } ?? false
        incident.effects = (isDeleted ? "It has left the cluster. " : "") + Effects.afterwards(open, apps: inventory)
        (incident.apps, incident.advice, incident.command, incident.details) = (open.affected, nil, nil, [])
        ended.append(incident)
    }
}

extension Incident {
    /// The incident of a node in this condition; nil if the condition is no failure.
    fileprivate static func failure(of node: String, _ condition: NodeCondition, at now: Int) -> Incident? {
        var incident = Incident(id: Fault.incident(ofNode: node), kind: condition.rawValue, title: "", start: now)
        incident.node = node
        switch condition {
        case .unreachable:
            (incident.title, incident.advice) = (
                "\(node) is unreachable", "Check the power and the network cable of \(node)."
            )
        case .notReady:
            (incident.title, incident.advice) = ("Kubernetes on \(node) is not responding", "Run this on \(node):")
            incident.command = "systemctl status k3s k3s-agent kubelet"
        case .silent:
            (incident.title, incident.advice) = ("lbd on \(node) is not responding", "Run this on \(node):")
            incident.command = "systemctl status lbd"
        case .up, .stopped, .unknown:
            return nil
        }
        return incident
    }

    fileprivate static func isolation(of node: String, at now: Int) -> Incident {
        let title: String = "\(node) is cut off from the network"
        var incident = Incident(id: Fault.incident(ofNode: node), kind: isolated, title: title, start: now)
        (incident.node, incident.advice) = (node, "Check its network cable, the switch and the router.")
        return incident
    }
}

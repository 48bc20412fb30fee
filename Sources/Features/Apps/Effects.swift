import KubeWatch
import Model
import Reporting

/// Says in sentences what an incident means for the apps, and what lbd did about it.
struct Effects {
    /// What lbd knows about the return of an app that is down with a node.
    private enum Prospect: Hashable, Comparable {
        case localData, stays, noImage, evicted, starting, unknown
        case controller(String)

        /// The words after "is down" or "are down".
        func words(isOne: Bool) -> String {
            let (its, it) = isOne ? ("its", "it") : ("their", "them")
            return switch self {
            case .localData: " until it returns, because \(its) data is on it"
            case .stays: ", and lbd cannot move \(it) safely"
            case .noImage: ", because no other node gets \(its) image"
            case .evicted: " until Kubernetes has started \(it) on another node"
            case .starting: " until \(its) pods are ready"
            case .unknown: ", because no other node can serve \(it)"
            case .controller(let name): ", because \(isOne ? "it needs" : "they need") \(name)"
            }
        }
    }

    /// What has become of an app that was down.
    private enum Outcome: Hashable, Comparable {
        case down, unknown, up
        case moved(to: String)
        case removed
    }

    private let open: OpenIncident
    private let down: [Inventory.Entry]
    private let status: NodeStatus
    private let situation: Situation
    private let inventory: Inventory

    /// The effects of `open`, with which these entries are `down`.
    init(_ open: OpenIncident, down: [Inventory.Entry], _ status: NodeStatus, _ situation: Situation, apps: Inventory) {
        (self.open, self.down, self.status, self.situation, inventory) = (open, down, status, situation, apps)
    }

    /// The effects of the failure of `node`.
    func ofNode(_ node: String) -> String {
        let isBack: Bool = open.incident.causeEnd != nil
        var sentences: [String] = Self.describe(down.map { ($0.app.name, prospect(of: $0, on: node)) })
        if let more = inventory.unlisted[open.incident.id] { sentences.append("\(more) more apps are down.") }
        sentences += Self.recoveries(open, besides: open.incident.apps, apps: inventory)
        let needed: [String] = needed
        if !needed.isEmpty { sentences.append("Apps that need \(Words.list(needed)) may fail too.") }
        if sentences.isEmpty { sentences.append("No app is down.") }
        guard !isBack else { return sentences.joined(separator: " ") }
        if situation.controlPlane == [node], open.incident.kind == NodeCondition.unreachable.rawValue {
            sentences.append("\(node) is the only control plane, so no pod is replaced.")
        }
        let bypassed = Set<String?>(
            (status.bypasses ?? []).lazy
                .filter { $0.node == node && $0.state == NodeStatus.Bypass.State.bypassed.rawValue }.map(\.service))
        let spared: [String] = inventory.entries.map(\.app)
            .filter { $0.state == .up && bypassed.contains($0.service) && open.moved[$0.name] == nil }.map(\.name)
        if !spared.isEmpty { sentences.append("lbd sends the traffic of \(Words.list(spared)) to other nodes.") }
        // The failover comes a moment before the account.
        if situation.failovers[node] ?? 0 >= open.incident.start - 30 {
            sentences.append("The addresses of \(node) have failed over.")
        }
        return sentences.joined(separator: " ")
    }

    /// The apps that are down because their ingress controller is; nil if there are none.
    var ofController: String? {
        let sentences: [String] = Self.describe(
            down.compactMap { entry in need(of: entry).map { (entry.app.name, $0) } })
        return sentences.isEmpty ? nil : sentences.joined(separator: " ")
    }

    /// What has become of the apps of an incident that is over.
    static func afterwards(_ open: OpenIncident, apps: Inventory) -> String {
        guard open.incident.kind != Incident.isolated else { return "It could not see the apps meanwhile." }
        let sentences: [String] = recoveries(open, besides: [], apps: apps)
        return sentences.isEmpty ? "No app was down." : sentences.joined(separator: " ")
    }

    private func need(of entry: Inventory.Entry) -> Prospect? {
        entry.fault?.controller.map { key in
            .controller(inventory.entries.first { $0.app.object == "Service \(key)" }?.app.name ?? key.description)
        }
    }

    private func prospect(of entry: Inventory.Entry, on node: String) -> Prospect {
        if let need = need(of: entry) { return need }
        let pods = (status.rescheduling ?? []).filter {
            $0.node == node && $0.services?.contains(entry.app.service ?? "") == true
        }
        if pods.contains(where: \.isFailing) { return .noImage }
        if pods.contains(where: { $0.knownState == .evicted }) { return .evicted }
        guard open.incident.causeEnd == nil else { return .starting }
        return pods.isEmpty ? .unknown : pods.contains { $0.hasLocalData == true } ? .localData : .stays
    }

    /// The Services that are down and are no apps, such as databases.
    private var needed: [String] {
        let apps = Set<String?>(inventory.entries.map(\.app.service))
        return open.services.compactMap { name in
            guard !apps.contains(name), let service = ObjectKey(name).flatMap({ situation.routing.services[$0] }),
                !service.isLoadBalancer
            else { return nil }
            return service.isClusterDNS ? "cluster DNS" : service.metadata.key.namespace == "kube-system" ? nil : name
        }
    }

    /// One sentence for each prospect. An app with several counts under the first.
    private static func describe(_ apps: [(name: String, prospect: Prospect)]) -> [String] {
        let prospects = Dictionary<String, Prospect>(apps.map { ($0.name, $0.prospect) }, uniquingKeysWith: min)
        return Set(prospects.values).sorted().map { prospect in
            let names: [String] = Words.distinct(apps.map(\.name)).filter { prospects[$0] == prospect }
            return "\(subject(names, "is", "are")) down\(prospect.words(isOne: names.count == 1))."
        }
    }

    /// What has become of the apps that were down with `open`, besides those that still are.
    private static func recoveries(_ open: OpenIncident, besides down: [String], apps: Inventory) -> [String] {
        let states = Dictionary<String, NodeStatus.Health>(apps.entries.map { ($0.app.name, $0.app.state) }) {
            $0 == .down || $1 == .up ? $0 : $1
        }
        let outcomes = Dictionary<Outcome, [String]>(grouping: open.affected.filter { !down.contains($0) }) { name in
            switch states[name] {
            case .up: open.moved[name].map(Outcome.moved) ?? .up
            case .down: .down
            case .unknown: .unknown
            case nil: apps.isComplete ? .removed : .up
            }
        }
        return outcomes.sorted { $0.key < $1.key }.map { outcome, names in
            switch outcome {
            case .down: "\(subject(names, "is", "are")) still down."
            case .unknown: "\(Words.list(names)) may still be down."
            case .up: "\(subject(names, "is", "are")) up again."
            case .moved(let node): "\(subject(names, "has", "have")) moved to \(node)."
            case .removed: "\(subject(names, "has", "have")) been removed."
            }
        }
    }

    private static func subject(_ names: [String], _ singular: String, _ plural: String) -> String {
        "\(Words.list(names)) \(names.count == 1 ? singular : plural)"
    }
}

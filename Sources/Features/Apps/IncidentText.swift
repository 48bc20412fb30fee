import KubeWatch
import Model
import Reporting
import Wire

/// Says in sentences what an incident is, what it means for the apps, and what to do.
struct IncidentText {
    /// What lbd knows about the return of an app that is down with a node.
    private enum Prospect: Hashable, Comparable {
        case localData, stays, noImage, evicted, starting, unknown
        case controller(String)
        case other(String)

        /// Whether lbd does not move it, and does not know that its data is on the node.
        var isUpToKubernetes: Bool { self == .stays || self == .unknown }

        /// The words after "is down" or "are down".
        func words(isOne: Bool, node: String) -> String {
            let (its, it) = isOne ? ("its", "it") : ("their", "them")
            return switch self {
            case .localData: " until \(node) returns, because \(its) data is there"
            case .stays: ", and lbd cannot move \(it) safely"
            case .noImage: ", because no other node gets \(its) image"
            case .evicted: " until Kubernetes has started \(it) on another node"
            case .starting: " until \(its) pods are ready"
            case .unknown: ", because \(isOne ? "it runs" : "they run") only there"
            case .controller(let name): ", because \(isOne ? "it needs" : "they need") \(name)"
            case .other(let words): " (\(words))"
            }
        }
    }

    /// What has become of an app that was down.
    private enum Outcome: Hashable, Comparable {
        case unknown, doubtful, up
        case moved(to: String)
        case unmonitored, removed
    }

    /// The most names of an incident, the most details, and the most names in a sentence of a notification.
    private static let (nameLimit, detailLimit, briefLimit): (Int, Int, Int) = (200, 50, 3)
    /// The most words of a cause and its cure in a notification, and of both with the incident's heading.
    private static let (wordLimit, totalWordLimit): (Int, Int) = (26, 35)

    private let status: NodeStatus
    private let situation: Situation
    private let inventory: Inventory
    private let apps: [String: Inventory.Entry]

    init(_ status: NodeStatus, _ situation: Situation, _ inventory: Inventory) {
        (self.status, self.situation, self.inventory, apps) = (status, situation, inventory, inventory.worstEntries)
    }

    /// Writes the texts of `open`, which is not over. `present` is what is wrong with its node now.
    func describe(_ open: inout OpenIncident, present: NodeCondition) {
        let down: [Inventory.Entry] = open.affected.filter(open.progress.members.contains).compactMap { apps[$0] }
            .filter { $0.app.state == .down }
        (open.incident.apps, open.incident.details) = (down.prefix(Self.nameLimit).map(\.app.name), [])
        open.incident.title = title(of: open, down: down)
        let cure: (advice: String, command: String?)? =
            Self.cure(for: present, on: open.incident.node)
            ?? down.first?.fault.map { ($0.outage.advice, $0.outage.command) }
        (open.incident.advice, open.incident.command) = (cure?.advice, cure?.command)
        let isOfApps: Bool = open.cause == nil && open.incident.node == nil && !open.incident.isBoot
        let sentences: [String] = isOfApps ? ofApps(open, down: down) : ofNode(open, present: present, down: down)
        open.incident.effects = (sentences + (isOfApps ? [] : remarks(on: open, present: present, down: down))).joined(
            separator: " ")
        if !isOfApps { open.incident.details = Array(details(about: open, present: present).prefix(Self.detailLimit)) }
        // A notification has the first sentence, and the cure if there is room for it.
        let brief: [String] = isOfApps ? sentences : ofNode(open, present: present, down: down, limit: Self.briefLimit)
        let action: String = [cure?.advice, cure?.command].compactMap { $0 }.joined(separator: " ")
        let first: String = brief.first ?? ""
        let heading: String = open.incident.heading.map { $0.words + ($0.time == nil ? "" : "TIME") }.joined()
        let limit: Int = min(Self.wordLimit, Self.totalWordLimit - heading.split(separator: " ").count)
        let fits: Bool = !action.isEmpty && "\(first) \(action)".split(separator: " ").count <= limit
        open.incident.alarm.summary = "\(Self.cut(first)) \(fits ? action : "Run lbd doctor to see what to do.")"
    }

    /// Writes the texts of an incident in which nothing fails any more.
    func describeEnd(_ open: inout OpenIncident, hasNodeLeft: Bool) {
        (open.incident.advice, open.incident.command, open.incident.details) = (nil, nil, [])
        open.incident.apps = Array(open.affected.prefix(Self.nameLimit))
        open.incident.title = title(of: open, down: [])
        open.incident.alarm.areAppsUp = open.affected.allSatisfy { apps[$0]?.app.state == .up }
        let outcomes: [String] = recoveries(open, besides: [], limit: Self.briefLimit)
        let wasInDoubt: Bool =
            open.progress.controlPlaneSeconds > 0 || open.cause == .notReady || open.cause == .noPodNetwork
        let none: String =
            open.cause == .cutOff
            ? "It could not see the apps meanwhile."
            : open.incident.isBoot
                ? "" : wasInDoubt ? "No app was seen down." : "No app was down."
        open.incident.effects =
            ((hasNodeLeft ? ["It has left the cluster."] : []) + (outcomes.isEmpty ? [none] : outcomes))
            .joined(separator: " ")
    }

    // MARK: Titles and cures

    private func title(of open: OpenIncident, down: [Inventory.Entry]) -> String {
        let (isOver, node) = (open.incident.causeEnd != nil, open.incident.node)
        let verb: String = isOver ? "was" : "is"
        if open.incident.isBoot { return "The whole cluster was off" }
        if let node, open.progress.suppression == .maintenance { return "\(node) \(verb) in maintenance" }
        if let title = open.cause.flatMap({ Self.title(of: $0, on: node, isOver: isOver) }) { return title }
        let own: [String] = down.filter { $0.fault?.controller == nil }.map(\.app.name)
        let names: [String] = !own.isEmpty ? own : down.isEmpty ? open.affected : down.map(\.app.name)
        let more: Int = inventory.unlisted[open.incident.id] ?? 0
        let plural: String = isOver ? "were" : "are"
        return
            "\(Words.list(names, limit: Self.briefLimit, more: more)) \(names.count + more == 1 ? verb : plural) down"
    }

    private static func title(of cause: NodeCondition, on node: String?, isOver: Bool) -> String? {
        let (verb, name) = (isOver ? "was" : "is", node ?? "")
        return switch cause {
        case .cutOff: "\(name) \(verb) cut off from the network"
        case .unreachable: "\(name) \(verb) unreachable"
        case .podsFailed: "The pods on \(name) \(isOver ? "were" : "are") not responding"
        case .notReady: "Kubernetes on \(name) \(verb) not responding"
        case .noPodNetwork: "The pod network of \(name) \(verb) down"
        case .noControlPlane: "The control plane\(node.map { " on \($0)" } ?? "") \(verb) unavailable"
        case .silent: "lbd on \(name) \(verb) not responding"
        case .up, .stopped, .shuttingDown, .unknown: nil
        }
    }

    private static func cure(for cause: NodeCondition, on node: String?) -> (advice: String, command: String?)? {
        let place: String = node ?? "a control plane node"
        return switch cause {
        case .cutOff: ("Check its network cable, the switch and the router.", nil)
        case .unreachable: ("Check the power and the network cable of \(place).", nil)
        case .podsFailed, .notReady: ("Run this on \(place):", "systemctl status --state=loaded 'k3s*' kubelet")
        case .noControlPlane: ("Check Kubernetes on \(place).", nil)
        case .noPodNetwork: ("Run this on \(place):", "sudo lbd doctor")
        case .silent: ("Run this on \(place):", "systemctl status lbd")
        case .up, .stopped, .shuttingDown, .unknown: nil
        }
    }

    private static func cut(_ sentence: String) -> String {
        let words: [Substring] = sentence.split(separator: " ")
        return words.count > wordLimit - 4 ? words.prefix(wordLimit - 4).joined(separator: " ") + "…" : sentence
    }

    // MARK: Effects

    /// The cause of the first app that is down, and the apps that need it.
    private func ofApps(_ open: OpenIncident, down: [Inventory.Entry]) -> [String] {
        guard let first = down.first(where: { $0.fault?.controller == nil }) ?? down.first, let fault = first.fault
        else { return recoveries(open, besides: []) }
        let behind = down.filter { $0.fault?.controller != nil && first.fault?.controller == nil }
        return [shortened("\(first.app.object): \(fault.outage.cause).")] + prospects(of: behind, open, limit: 12)
    }

    /// The most important sentence comes first.
    private func ofNode(_ open: OpenIncident, present: NodeCondition, down: [Inventory.Entry], limit: Int = 12)
        -> [String]
    {
        var sentences: [String] = prospects(of: down, open, limit: limit)
        if let more = inventory.unlisted[open.incident.id] { sentences.append("\(more) more apps are down.") }
        if present != open.cause, let lesser = Self.title(of: present, on: open.incident.node, isOver: false) {
            sentences.append("\(lesser).")
        }
        if present == .noControlPlane, let error = situation.serverError { sentences.append("The error is: \(error).") }
        let needed: [String] = needed(by: open)
        if !needed.isEmpty { sentences.append("Apps that need \(Words.list(needed, limit: limit)) may fail too.") }
        guard situation.knowsApps, situation.isCurrent || !situation.hasCluster else {
            return sentences + ["lbd cannot tell which \(down.isEmpty ? "" : "other ")apps are up."]
        }
        sentences += recoveries(open, besides: open.incident.apps, limit: limit)
        let doubtful: [String] = apps.values.filter {
            $0.app.state == .unknown && $0.isMonitored && !open.affected.contains($0.app.name)
                && $0.fault?.outage.nodes?.contains(open.incident.node ?? "") == true
        }.map(\.app.name).sorted()
        if !doubtful.isEmpty { sentences.append("\(Words.list(doubtful, limit: limit)) may be down.") }
        return sentences.isEmpty ? ["No app is down because of it."] : sentences
    }

    /// What only the status and the page have room for.
    private func remarks(on open: OpenIncident, present: NodeCondition, down: [Inventory.Entry]) -> [String] {
        guard let node = open.incident.node, present.isDown, present != .cutOff else { return [] }
        var sentences: [String] = []
        if situation.controlPlane == [node], present == .unreachable {
            sentences.append("\(node) is the only control plane, so no pod is replaced.")
        } else if present == .unreachable, down.contains(where: { prospect(of: $0, in: open).isUpToKubernetes }) {
            sentences.append(
                "Kubernetes replaces a Deployment's pod after about six minutes, unless its volume is on \(node).")
        }
        let bypassed = Set<String?>(
            (status.bypasses ?? []).lazy
                .filter { $0.node == node && $0.state == NodeStatus.Bypass.State.bypassed.rawValue }.map(\.service))
        let spared: [String] = inventory.entries.map(\.app)
            .filter { $0.state != .down && bypassed.contains($0.service) && open.moved[$0.name] == nil }.map(\.name)
        if !spared.isEmpty { sentences.append("lbd sends the traffic of \(Words.list(spared)) to other nodes.") }
        return sentences
    }

    private func details(about open: OpenIncident, present: NodeCondition) -> [String] {
        let node: String? = open.incident.node
        let explainsConnection: Bool = open.progress.lacksControlPlane || present == .cutOff
        let bypasses = status.bypasses?.filter { $0.node == node && $0.state != NodeStatus.Bypass.State.down.rawValue }
        return (explainsConnection ? situation.connectionProblems : [])
            + (status.rescheduling ?? []).filter { $0.node == node }.map(\.sentence) + (bypasses ?? []).map(\.sentence)
    }

    /// One sentence for each prospect.
    private func prospects(of down: [Inventory.Entry], _ open: OpenIncident, limit: Int) -> [String] {
        let names = Dictionary<Prospect, [Inventory.Entry]>(grouping: down) { prospect(of: $0, in: open) }
        return names.sorted { $0.key < $1.key }.map { prospect, entries in
            let words: String = prospect.words(isOne: entries.count == 1, node: open.incident.node ?? "")
            return "\(Self.subject(entries.map(\.app.name), "is", "are", limit: limit)) down\(words)."
        }
    }

    private func prospect(of entry: Inventory.Entry, in open: OpenIncident) -> Prospect {
        if let key = entry.fault?.controller {
            return .controller(inventory.entries.first { $0.app.object == "Service \(key)" }?.app.name ?? "\(key)")
        }
        let pods = (status.rescheduling ?? []).filter {
            $0.node == open.incident.node && $0.services?.contains(entry.app.service ?? "") == true
        }
        if pods.contains(where: \.isFailing) { return .noImage }
        if pods.contains(where: { $0.knownState == .evicted }) { return .evicted }
        guard entry.fault?.incidents.contains(open.incident.id) == true else {
            return entry.fault?.isOfPods == true ? .starting : .other(entry.fault?.words ?? "")
        }
        return pods.isEmpty ? .unknown : pods.contains { $0.hasLocalData == true } ? .localData : .stays
    }

    /// The Services that are down and are no apps, such as databases.
    private func needed(by open: OpenIncident) -> [String] {
        let known = Set<String?>(open.services.isEmpty ? [] : inventory.entries.map(\.app.service))
        return open.services.compactMap { name in
            guard !known.contains(name), name != "default/kubernetes",
                let service = ObjectKey(name).flatMap({ situation.routing.services[$0] }), !service.isLoadBalancer
            else { return nil }
            return service.isClusterDNS ? "cluster DNS" : service.metadata.key.namespace == "kube-system" ? nil : name
        }
    }

    /// What has become of the apps that were down with `open`, besides those that still are.
    private func recoveries(_ open: OpenIncident, besides down: [String], limit: Int = 12) -> [String] {
        let still = Set<String>(down)
        // One that is down again has another incident.
        let rest: [String] = open.affected.filter { name in
            !still.contains(name) && apps[name].map { $0.app.state != .down || !$0.isMonitored } != false
        }
        let outcomes = Dictionary<Outcome, [String]>(grouping: rest) { name in
            guard let entry = apps[name] else {
                return !situation.knowsApps ? .unknown : inventory.isComplete ? .removed : .up
            }
            if !entry.isMonitored, entry.app.state != .up { return .unmonitored }
            if entry.isWell, entry.app.state != .up { return .doubtful }
            return open.progress.members.contains(name) ? .unknown : open.moved[name].map(Outcome.moved) ?? .up
        }
        return outcomes.sorted { $0.key < $1.key }.map { outcome, names in
            switch outcome {
            case .unknown: "\(Words.list(names, limit: limit)) may still be down."
            case .doubtful: "\(Self.subject(names, "has", "have", limit: limit)) no known fault now."
            case .up: "\(Self.subject(names, "is", "are", limit: limit)) up again."
            case .moved(let node): "\(Self.subject(names, "has", "have", limit: limit)) moved to \(node)."
            case .unmonitored: "\(Self.subject(names, "is", "are", limit: limit)) no longer monitored."
            case .removed: "\(Self.subject(names, "has", "have", limit: limit)) been removed."
            }
        }
    }

    private static func subject(_ names: [String], _ singular: String, _ plural: String, limit: Int) -> String {
        "\(Words.list(names, limit: limit)) \(names.count == 1 ? singular : plural)"
    }
}

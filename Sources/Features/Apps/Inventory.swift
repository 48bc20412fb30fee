import KubeWatch
import Model
import Reporting

/// The apps of a cluster, each with its name, its link and its fault.
struct Inventory {
    /// One way to reach an app. It is a class because it is large, and a review puts it into several collections.
    final class Entry {
        fileprivate(set) var app: NodeStatus.App
        let namespace: String
        let fault: Fault?
        fileprivate(set) var isMonitored: Bool = true
        /// Whether the evidence is current.
        let isCurrent: Bool

        init(app: NodeStatus.App, namespace: String, fault: Fault?, isCurrent: Bool) {
            (self.app, self.namespace, self.fault, self.isCurrent) = (app, namespace, fault, isCurrent)
        }

        /// Whether it is up, as far as lbd can ever tell.
        var isWell: Bool { app.state == .up || isCurrent && fault?.isStanding == true }
    }

    /// The most entries of Services and of routes, and the most routes in a status.
    static let limit: Int = 1_000
    /// The most backends of a route in a status, and the most notes.
    private static let listLimit: Int = 20

    /// By name.
    private(set) var entries: [Entry] = []
    /// How many Services are down with each incident, and have no entry.
    private(set) var unlisted: [String: Int] = [:]
    /// Whether every app has an entry.
    private(set) var isComplete: Bool = true
    /// Whether every app with a fault has an entry. Those come first, so an app loses its entry when it recovers.
    private(set) var listsAllFaults: Bool = true
    /// The Services to which another load balancer has given an address, as `NAMESPACE/NAME`. They have no entry.
    private(set) var servedByOthers: Set<String> = []
    private var links = Links()
    /// The apps of which some entry has opted out, as `NAMESPACE/NAME`.
    private var unmonitored: Set<String> = []
    private let situation: Situation
    private let faults: Faults

    /// Finds the apps, and writes the outage of each Service and route into `status`.
    init(_ status: inout NodeStatus, _ situation: Situation, _ faults: Faults) {
        (self.situation, self.faults) = (situation, faults)
        let routes = situation.routing.controlledRoutes
        let found: [ObjectKey: Fault] = addServices(&status, controllers: Set(routes.compactMap(\.controller)))
        addRoutes(routes, to: &status, serviceFaults: found)
        for host in status.hostAddresses ?? [] { add(host) }
        for index in entries.indices where !unmonitored.isEmpty {
            entries[index].isMonitored = !unmonitored.contains("\(entries[index].namespace)/\(entries[index].app.name)")
        }
        arrange()
        for index in entries.indices { markUnknownIfDownElsewhere(at: index) }
        let notes: [String] =
            links.notes.prefix(Self.listLimit) + (isComplete ? [] : ["lbd lists only the first \(Self.limit) apps"])
        if !notes.isEmpty { status.notes = (status.notes ?? []) + notes }
    }

    /// Of each app, the entry with its worst state.
    var worstEntries: [String: Entry] {
        Dictionary(entries.map { ($0.app.name, $0) }) {
            $0.app.state == .down || $1.app.state == .up || $1.isWell && !$0.isWell ? $0 : $1
        }
    }

    /// "Up" needs current evidence. Without the API server, only a failed node still proves that an app is down.
    private mutating func append(
        _ app: NodeStatus.App, in namespace: String, fault: Fault?, isMonitored: Bool = true, needsLists: Bool = true
    ) {
        var app = app
        (app.state, app.reason) = (fault?.state ?? .up, fault?.words)
        let isProven: Bool = app.state == .down && (fault?.outage.nodes != nil || fault?.nodesBack.isEmpty == false)
        let isCurrent: Bool = situation.knowsApps && (situation.isCurrent || isProven)
        if needsLists ? !isCurrent : situation.connectivity != .connected {
            (app.state, app.reason) = (.unknown, "state not known")
        }
        if !isMonitored { unmonitored.insert("\(namespace)/\(app.name)") }
        entries.append(Entry(app: app, namespace: namespace, fault: fault, isCurrent: isCurrent))
    }

    /// Another node may have seen more, such as the clients of a pod that hangs.
    private mutating func markUnknownIfDownElsewhere(at index: Int) {
        guard !situation.downElsewhere.isEmpty, entries[index].app.state == .up,
            situation.downElsewhere.contains(IncidentReport.key(app: entries[index].app.name))
        else { return }
        (entries[index].app.state, entries[index].app.reason) = (.unknown, "down according to another node")
    }

    // MARK: Services

    /// Returns the faults of the `controllers`.
    private mutating func addServices(_ status: inout NodeStatus, controllers: Set<ObjectKey>) -> [ObjectKey: Fault] {
        var found: [ObjectKey: Fault] = [:]
        var (failingCount, working): (Int, [Int]) = (0, [])
        for index in status.services.indices {
            guard let fault = faults.of(status.services[index]) else {
                working.append(index)
                continue
            }
            if situation.isListed {
                // The Balancer knows only that no node announces the address.
                if let old = status.services[index].outage, status.services[index].problem == old.cause {
                    status.services[index].problem = fault.outage.cause
                }
                status.services[index].outage = fault.outage
            }
            let key: ObjectKey = status.services[index].key
            if controllers.contains(key) { found[key] = fault }
            failingCount += 1
            if failingCount <= Self.limit {
                add(status.services[index], fault: fault, isController: controllers.contains(key))
            } else if fault.state == .down, situation.knowsApps {
                status.moreAppsDown = (status.moreAppsDown ?? 0) + 1
                for id in fault.incidents { unlisted[id, default: 0] += 1 }
            }
        }
        for index in working.prefix(max(0, Self.limit - failingCount)) {
            add(status.services[index], fault: nil, isController: controllers.contains(status.services[index].key))
        }
        // Another load balancer's Service counts only while nobody serves it.
        let unserved: [Overview.Other] = (status.others ?? []).filter { $0.outage != nil }
        isComplete = status.services.count <= Self.limit
        listsAllFaults = max(failingCount, unserved.count) <= Self.limit
        for other in unserved.prefix(Self.limit) {
            let shown = Overview.Service(namespace: other.namespace, name: other.name, addresses: [], readyEndpoints: 0)
            add(shown, fault: other.outage.map { faults.fault(of: shown.key, $0) }, isController: true)
        }
        servedByOthers = Set(
            (status.others ?? []).lazy.filter { $0.outage == nil }.map { "\($0.namespace)/\($0.name)" })
        return found
    }

    private mutating func add(_ shown: Overview.Service, fault: Fault?, isController: Bool) {
        let (key, service) = (shown.key.description, situation.routing.services[shown.key])
        let title: Title = service.map(Title.init) ?? Title(name: shown.name)
        var app = NodeStatus.App(name: title.text, object: "Service \(key)", service: key)
        if let service, let urls = links.urls(of: service, shown, isController: isController) {
            (app.url, app.urlByAddress, app.mark) = (urls.0, urls.1, title.mark)
        }
        let isMonitored: Bool = links.isMonitored(service?.annotations ?? [:], of: app.object)
        append(app, in: shown.namespace, fault: fault, isMonitored: isMonitored)
    }

    // MARK: Routes

    private mutating func addRoutes(
        _ routes: [(route: WebRoute, controller: ObjectKey?)], to status: inout NodeStatus,
        serviceFaults: [ObjectKey: Fault]
    ) {
        let room: Int = entries.count + Self.limit
        let found = routes.map { route, key in
            let controller = key.map { (key: $0, fault: serviceFaults[$0] ?? faults.ofPods(of: $0)) }
            let targets = route.targets.map {
                (target: $0, fault: faults.of($0.rule, in: route, controller: controller))
            }
            let all: [Fault] = targets.compactMap(\.fault)
            return (
                route: route, controller: key, targets: targets, fault: all.first { $0.state == .down } ?? all.first
            )
        }
        let ranked = (found.filter { $0.fault != nil } + found.filter { $0.fault == nil }).prefix(Self.limit)
        if found.count(where: { $0.fault != nil }) > Self.limit { listsAllFaults = false }
        for (route, controller, targets, fault) in ranked {
            if fault != nil, entries.count + targets.count > room { listsAllFaults = false }
            let (key, wantsTiles) = (route.metadata.key, links.wantsTiles(route))
            let isMonitored: Bool = links.isMonitored(route.annotations, of: route.title)
            for (target, fault) in targets.prefix(max(0, room - entries.count)) {
                var app = NodeStatus.App(
                    name: target.title.text, object: route.title, service: target.rule.backend?.service.description)
                if wantsTiles, target.isEntrance {
                    let service: Service? = controller.flatMap { situation.routing.services[$0] }
                    (app.url, app.mark) = (
                        Links.url(of: target.rule, in: route, controller: service), target.title.mark
                    )
                }
                // The annotation of a Service holds for all routes that lead to it.
                let backend: Service? = target.rule.backend.flatMap { situation.routing.services[$0.service] }
                let isBackendMonitored: Bool =
                    Links.flag(Service.monitorAnnotation, in: backend?.annotations ?? [:]) != false
                append(app, in: key.namespace, fault: fault, isMonitored: isMonitored && isBackendMonitored)
            }
        }
        if entries.count >= room || routes.count > Self.limit { isComplete = false }
        let shown: [NodeStatus.Route] = ranked.map { route, _, _, fault in
            NodeStatus.Route(
                kind: route.kind.rawValue, name: route.metadata.key.description,
                backends: Set(route.backends.prefix(Self.listLimit).map { "\($0.service):\($0.port)" }).sorted(),
                outage: fault?.outage)
        }
        status.routes = shown.isEmpty ? nil : shown
    }

    // MARK: The rest

    private mutating func add(_ host: Overview.HostAddress) {
        let address: String = host.address.address
        var fault: Fault?
        if host.address.owner == nil {
            let isFailing: Bool = !host.checks.isEmpty && host.checks.allSatisfy { $0.result == "fails" }
            let outage = Overview.Outage(
                .notAnnounced, isFailing ? .down : .pending, cause: "its health check fails on every node",
                advice: "Check the program behind the address.")
            fault = Fault(outage: outage, words: isFailing ? "unreachable" : "starting", incidents: ["host/\(address)"])
        }
        append(
            NodeStatus.App(name: address, object: "Host address \(address)"), in: "", fault: fault, needsLists: false)
    }

    /// Tells equal names in several namespaces apart, and sorts.
    private mutating func arrange() {
        for equal in Dictionary(grouping: entries.indices, by: { entries[$0].app.name }).values
        where equal.contains(where: { entries[$0].namespace != entries[equal[0]].namespace }) {
            for index in equal { entries[index].app.name += " (\(entries[index].namespace))" }
        }
        let keys: [[UInt8]] = entries.map { Self.sortKey($0.app.name) }
        entries = entries.indices.sorted { keys[$0].lexicographicallyPrecedes(keys[$1]) }.map { entries[$0] }
    }

    /// Ignores case, and puts "Camera 2" before "Camera 10".
    private static func sortKey(_ name: String) -> [UInt8] {
        Array(name.lowercased().utf8).split(separator: UInt8(ascii: " ")).flatMap { word -> [UInt8] in
            let isNumber: Bool = word.allSatisfy((UInt8(ascii: "0")...UInt8(ascii: "9")).contains)
            return Array(repeating: UInt8(ascii: "0"), count: isNumber ? max(0, 8 - word.count) : 0) + word + [0]
        }
    }
}

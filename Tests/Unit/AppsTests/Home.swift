import Wire

@testable import Apps
@testable import KubeWatch
@testable import Model
@testable import Reporting

func meta(_ name: String) -> ObjectMeta { ObjectMeta(key: ObjectKey(name) ?? ObjectKey(namespace: "home", name: name)) }

/// The nodes a, b and c, as a sees them. The ingress controller is on a, and has the address 10.0.0.1.
struct Home {
    var facts = NodeStatus(
        node: "a",
        overview: Overview(
            hostAddresses: [], services: [], others: [], pools: [], members: [], gossip: [], problems: []),
        shellProblems: [], lastError: nil, placement: nil, gossipTraffic: nil, peers: [])
    var situation = Situation(nodeName: "a")
    var chronicle = Chronicle()
    var moment = Chronicle.Moment(seconds: 1_000_000, steadySeconds: 0, bootID: "first")

    init() {
        for name in ["a", "b", "c"] { situation.nodes[name] = Node(metadata: meta(name)) }
        facts.members = ["b", "c"].map { .init(name: $0, isAlive: false, addresses: []) }
        situation.hosts = ["b": HostState(.alive, .reachable), "c": HostState(.alive, .reachable)]
        add("traefik", on: "a", at: "10.0.0.1")
    }

    mutating func add(_ name: String, on places: String..., at address: String? = nil) {
        let key = meta(name).key
        var service = Service(
            metadata: meta(name), isLoadBalancer: address != nil, clusterIP: "10.43.0.1",
            ingress: address.map { [.ip($0)] } ?? [])
        service.proxying.ports = [.init(name: "web", port: .init(.tcp, 80)), .init(name: "", port: .init(.tcp, 443))]
        if name == "traefik" { service.ports = service.proxying.ports.map(\.port) }
        service.webPort = WebPort(80)
        situation.routing.services[key] = service
        place(name, on: places)
        guard let address else { return }
        let shown = Overview.Address(address: address, owner: "a", interfaces: [])
        facts.services.append(.init(namespace: key.namespace, name: key.name, addresses: [shown], readyEndpoints: 1))
    }

    mutating func place(_ name: String, on places: [String], areServing: Bool = true) {
        let endpoints = places.map { EndpointSlice.Endpoint(nodeName: $0, isServing: areServing) }
        situation.routing.slices.update(
            .init(metadata: meta(name), serviceName: meta(name).key.name, endpoints: endpoints))
    }

    /// An Ingress with these paths, each to the backend `SERVICE:PORT`.
    mutating func route(
        _ name: String, host: String?, _ paths: KeyValuePairs<String, String>,
        _ change: (inout WebRoute) -> Void = { _ in }
    ) {
        var ingress = WebRoute(metadata: meta(name), hosts: [], addresses: ["10.0.0.1"], hasStatus: true)
        ingress.rules = paths.map { path, backend in
            let parts = backend.split(separator: ":").map(String.init)
            return .init(host: host, path: path, backend: .init(service: meta(parts[0]).key, port: parts[1]))
        }
        ingress.backends = ingress.rules.compactMap(\.backend)
        change(&ingress)
        situation.routing.routes.update(ingress)
    }

    var statusBuilder: StatusBuilder {
        { [facts] isIncluded in
            var status = facts
            status.services = facts.services.filter(isIncluded)
            return status
        }
    }

    mutating func unplug(_ node: String) { situation.hosts[node] = HostState(.silent, .unreachable) }
    mutating func plug(_ node: String) { situation.hosts[node] = HostState(.alive, .reachable) }

    /// The status after so many seconds.
    @discardableResult
    mutating func look(after seconds: Int = 1) -> NodeStatus {
        moment.seconds += seconds
        moment.steadySeconds += seconds
        var status = facts
        chronicle.update(&status, in: situation, at: moment)
        situation.newReports = []
        return status
    }

    /// The open incidents after so many seconds, with times that count from the beginning.
    mutating func incidents(after seconds: Int = 1) -> [String] {
        (look(after: seconds).incidents ?? []).map(Self.text)
    }

    var past: [String] { chronicle.history.past.map(Self.text) }

    private static func text(of incident: Incident) -> String { incident.text { "\($0 - 1_000_000)" } }

    /// A new daemon, after so many seconds without one.
    mutating func restart(after seconds: Int) {
        chronicle = Chronicle(chronicle.bytes(seenAt: moment.seconds))
        moment = Chronicle.Moment(seconds: moment.seconds + seconds, steadySeconds: 0, bootID: moment.bootID)
    }

    /// The same after a boot.
    mutating func boot(after seconds: Int, hasStopped: Bool = false) {
        chronicle = Chronicle(chronicle.bytes(seenAt: moment.seconds, hasStopped: hasStopped))
        moment = Chronicle.Moment(seconds: moment.seconds + seconds, steadySeconds: 0, bootID: "\(moment.seconds)")
    }

    /// Makes the only pod of a LoadBalancer Service ready or not.
    mutating func setReady(_ name: String, _ isReady: Bool, on node: String = "b") {
        place(name, on: [node], areServing: isReady)
        for index in facts.services.indices where facts.services[index].name == name {
            facts.services[index].outage =
                isReady ? nil : .init(.noEndpoints, cause: "it has no ready endpoint", advice: "Check it.")
        }
    }

    /// The incidents that deserve a notification.
    var alarms: [Incident] { chronicle.incidents.filter(\.isNotable) }

    func track(_ key: String) -> [String] {
        (chronicle.availability.tracks[key] ?? []).map { "\($0.time - 1_000_000) \($0.state)" }
    }
}

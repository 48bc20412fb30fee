import KubeWatch
import Wire

/// Which connections go where while some nodes have failed.
struct Plan: Sendable {
    /// All that decides the rules in the kernel.
    struct Table: Hashable, Sendable {
        /// Empty if there is to be no table.
        var routes: [Destination: Route] = [:]
        /// The dead endpoints that flows to each destination may have been sent to. Those flows are freed.
        var dead: [Destination: Set<IPAddress>] = [:]
        /// This node's pods among the living endpoints. One that is sent to itself has to be masqueraded.
        var localPods: Set<IPAddress> = []
        /// See `Surroundings`.
        var uplinks: Set<UInt32> = []

        /// Whether connections to a pod's own address are redirected.
        var replacesPods: Bool { routes.values.contains { $0.choice == .sticky } }
    }

    /// What to do about an entry of the connection tracking.
    enum Treatment: Hashable {
        case keep
        /// Its next packet then takes the route.
        case delete
        case reset(node: String)
    }

    private(set) var table = Table()
    private(set) var outcome = Outcome()
    private var failures: [String: Failure]
    private let surroundings: Surroundings
    /// The nodes of the dead endpoints.
    private var deadNodes: [IPAddress: String] = [:]

    /// The plan for these `ports`, which are ascending by Service. The `history` is that of the previous plan.
    init(
        _ ports: [ServicePort], _ failures: [String: Failure], after history: History = History(),
        _ surroundings: Surroundings
    ) {
        (self.failures, self.surroundings, outcome.history) = (failures, surroundings, history)
        outcome.newDrops = outcome.history.updateEndpoints(ports, failures)
        for node in outcome.newDrops { self.failures[node]?.isLagging = true }
        let judge = EndpointEvaluator(ports, self.failures, outcome.history)
        for port in ports where !port.frontends.isEmpty || port.isIngressBackend {
            let avoided = judge.avoided(in: port)
            for each in avoided { watch(each, of: port) }
            guard surroundings.hasKubeProxyRules else { continue }
            add(
                port, avoiding: avoided.filter { failures[$0.node]?.isPresumed == false },
                isLagging: judge.isLagging(port))
        }
        outcome.lagging = judge.lagging
        for (destination, route) in table.routes where route.living.isEmpty {
            (table.routes[destination], table.dead[destination]) = (nil, nil)
        }
        table.uplinks = surroundings.uplinks
        if table.routes.isEmpty { table = Table() }
    }

    /// The dead addresses whose established connections are reset.
    var overdue: Set<IPAddress> { Set(deadNodes.filter { failures[$0.value]?.isOverdue == true }.keys) }

    /// What to do about a flow to `destination` that goes to `server`. A UDP flow `isEstablished` if it is a stream,
    /// and not just a query.
    func treatment(of destination: Destination, server: IPAddress, isEstablished: Bool) -> Treatment {
        guard table.dead[destination]?.contains(server) == true, let node = deadNodes[server],
            let failure = failures[node]
        else { return .keep }
        switch failure.cause {
        case .unreachable where isEstablished:
            guard failure.isOverdue else { return .keep }
            return destination.transport == .udp ? .delete : .reset(node: node)
        case .unreachable: return .delete
        // Its pods still complete a TCP handshake, but a UDP flow would never move by itself.
        case .shuttingDown: return destination.transport == .udp ? .delete : .keep
        // The pod may live. An entry without a reply would catch the next attempt from the same port.
        case .recovering, .unresponsive: return isEstablished ? .keep : .delete
        }
    }

    /// The endpoints that are to get the connections of `port`.
    private static func living(in port: ServicePort, besides avoided: [AvoidedEndpoint]) -> [ServicePort.Endpoint] {
        let addresses = Set(avoided.map(\.endpoint.address))
        let others = port.endpoints.filter { !addresses.contains($0.address) }
        let ready = others.filter { $0.condition == .ready }
        guard ready.isEmpty else { return ready }
        // A probe without a reply proves nothing. So no terminating pod comes before a ready one whose host is up.
        let doubtful = avoided.filter {
            $0.cause.mayHaveLivingPods && $0.kind != .dropped && $0.endpoint.condition == .ready
        }
        return doubtful.isEmpty
            ? others.filter { $0.condition == .draining } : doubtful.filter { $0.kind == .unrouted }.map(\.endpoint)
    }

    private mutating func add(_ port: ServicePort, avoiding avoided: [AvoidedEndpoint], isLagging: Bool) {
        let living = Self.living(in: port, besides: avoided)
        let replacesPods = port.isIngressBackend && port.transport == .tcp
        guard !living.isEmpty else {
            // No sibling can stand in for its pods, whatever other Service they belong to.
            for each in avoided where replacesPods {
                table.routes[Destination(transport: .tcp, address: each.endpoint.address)] = .nowhere
            }
            let unreachable = port.endpoints.filter { $0.node.flatMap { failures[$0] }?.cause == .unreachable }
            let doubtful = avoided.filter { $0.cause.mayHaveLivingPods && $0.kind == .suspect }.map(\.endpoint)
            for endpoint in unreachable + doubtful { recordImpact(on: port, at: endpoint) { $0.isDown = true } }
            return
        }
        let livingAddresses = Set(living.map(\.address.address))
        let dead = avoided.filter { !livingAddresses.contains($0.endpoint.address.address) }
        guard !dead.isEmpty || isLagging else { return }
        let suspects = dead.filter { $0.kind == .suspect }.map(\.endpoint)
        guard let transport = port.transport else {
            for endpoint in suspects {
                recordImpact(on: port, at: endpoint) { $0.exception = "lbd does not redirect SCTP" }
            }
            return
        }
        let local = living.filter { $0.node == surroundings.nodeName && !$0.isOnHostNetwork }
        table.localPods.formUnion(local.map(\.address.address))
        let targets = living.map(\.address)
        for frontend in port.frontends {
            let destination = Destination(transport: transport, address: frontend.address)
            table.routes[destination] = Route(
                scope: frontend.scope, choice: port.hasAffinity ? .affinity : .random, sources: frontend.sources,
                living: targets)
            table.dead[destination] = Set(dead.map(\.endpoint.address.address))
        }
        for each in dead { deadNodes[each.endpoint.address.address] = each.node }
        for endpoint in suspects where !port.frontends.isEmpty {
            recordImpact(on: port, at: endpoint) { $0.isRedirected = true }
        }
        guard replacesPods else { return }
        let replaced = dead.filter { !$0.isReused }
        // An earlier bypass may have sent a connection for any of the pods to one that is dead now.
        for endpoint in port.endpoints + replaced.map(\.endpoint) where endpoint.distinction == nil {
            table.dead[Destination(transport: .tcp, address: endpoint.address), default: []]
                .formUnion(replaced.lazy.map(\.endpoint.address.address))
        }
        for each in replaced { replace(each, of: port, by: targets) }
    }

    /// Redirects the connections that ingress controllers make to a dead pod's own address.
    private mutating func replace(_ dead: AvoidedEndpoint, of port: ServicePort, by living: [SocketAddress]) {
        let destination = Destination(transport: .tcp, address: dead.endpoint.address)
        // For a pod of several Services, only a pod of all of them will do.
        let common = table.routes[destination].map { living.filter($0.living.contains) } ?? living
        // Another Service of the pod may not show its hostname.
        let distinction = dead.endpoint.distinction
        table.routes[destination] = distinction == nil ? Route(scope: .node, choice: .sticky, living: common) : .nowhere
        guard dead.kind == .suspect else { return }
        recordImpact(on: port, at: dead.endpoint) {
            guard let distinction else {
                $0.isRedirected = true
                return
            }
            $0.exception = "connections from an ingress controller are not redirected, because \(distinction)"
        }
    }

    /// Has an endpoint of a recovering node probed. For a dropped one, that shows whether a pod has its address.
    private mutating func watch(_ avoided: AvoidedEndpoint, of port: ServicePort) {
        guard avoided.cause == .recovering else { return }
        let isAwaited = avoided.kind != .dropped || failures[avoided.node]?.isPresumed == true && !avoided.isReused
        if isAwaited { outcome.awaited.insert(avoided.node) }
        guard !avoided.isReused, isAwaited || port.isIngressBackend else { return }
        let endpoint = avoided.endpoint
        let mayRefuse = port.transport != .tcp && avoided.node == surroundings.nodeName
        outcome.targets[endpoint.address] = Probes.Target(
            node: avoided.node, mayRefuse: mayRefuse && outcome.targets[endpoint.address]?.mayRefuse != false,
            isOnHostNetwork: endpoint.isOnHostNetwork)
    }

    private mutating func recordImpact(
        on port: ServicePort, at endpoint: ServicePort.Endpoint, _ change: (inout Outcome.Impact) -> Void
    ) {
        guard let node = endpoint.node else { return }
        let isKnown = outcome.impacts[node]?.last?.service == port.service
        var impact = (isKnown ? outcome.impacts[node]?.popLast() : nil) ?? Outcome.Impact(service: port.service)
        change(&impact)
        outcome.impacts[node, default: []].append(impact)
    }
}

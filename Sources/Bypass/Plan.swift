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
    private let failures: [String: Failure]
    /// The nodes of the dead endpoints.
    private var deadNodes: [IPAddress: String] = [:]

    /// The plan for these `ports`, which are ascending by Service.
    init(_ ports: [ServicePort], _ failures: [String: Failure], _ surroundings: Surroundings) {
        self.failures = failures
        for port in ports { add(port, nodeName: surroundings.nodeName) }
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
        case .recovering: return .keep
        }
    }

    private func failure(of endpoint: ServicePort.Endpoint) -> Failure? {
        endpoint.node.flatMap { failures[$0] }.flatMap { $0.restored.contains(endpoint.address) ? nil : $0 }
    }

    private mutating func add(_ port: ServicePort, nodeName: String) {
        guard !port.frontends.isEmpty || port.isIngressBackend else { return }
        let failed = port.endpoints.filter { failure(of: $0) != nil }
        let dead = failed.filter { $0.condition != .notReady }
        for endpoint in dead { watch(endpoint, transport: port.transport) }
        let others = port.endpoints.filter { failure(of: $0) == nil }
        let isAnyReady = others.contains { $0.condition == .ready }
        let living = others.filter { $0.condition == (isAnyReady ? .ready : .draining) }
        guard !living.isEmpty else {
            // No sibling can stand in for its pods, whatever other Service they belong to.
            for endpoint in dead where port.isIngressBackend && port.transport == .tcp {
                table.routes[Destination(transport: .tcp, address: endpoint.address)] = .nowhere
            }
            for endpoint in failed {
                let cause = failure(of: endpoint)?.cause
                guard cause == .unreachable || cause == .recovering && endpoint.condition != .notReady else { continue }
                note(port, at: endpoint) { $0.isDown = true }
            }
            return
        }
        guard !dead.isEmpty else { return }
        guard let transport = port.transport else {
            for endpoint in dead { note(port, at: endpoint) { $0.exception = "lbd does not redirect SCTP" } }
            return
        }
        table.localPods.formUnion(living.filter { $0.node == nodeName && !$0.isOnHostNetwork }.map(\.address.address))
        let (targets, addresses) = (living.map(\.address), Set(dead.map(\.address.address)))
        for frontend in port.frontends {
            let destination = Destination(transport: transport, address: frontend.address)
            table.routes[destination] = Route(
                scope: frontend.scope, choice: port.hasAffinity ? .affinity : .random, sources: frontend.sources,
                living: targets)
            table.dead[destination] = addresses
        }
        // An earlier bypass may have sent a connection for any of the pods to one that is dead now.
        for endpoint in port.endpoints
        where port.isIngressBackend && transport == .tcp && endpoint.distinction == nil {
            table.dead[Destination(transport: .tcp, address: endpoint.address), default: []].formUnion(addresses)
        }
        for endpoint in dead {
            deadNodes[endpoint.address.address] = endpoint.node
            if !port.frontends.isEmpty { note(port, at: endpoint) { $0.isRedirected = true } }
            if port.isIngressBackend, transport == .tcp { replace(endpoint, of: port, by: targets) }
        }
    }

    /// Redirects the connections that ingress controllers make to a dead pod's own address.
    private mutating func replace(_ endpoint: ServicePort.Endpoint, of port: ServicePort, by living: [SocketAddress]) {
        let destination = Destination(transport: .tcp, address: endpoint.address)
        if let distinction = endpoint.distinction {
            // Another Service of the pod may not show its hostname.
            table.routes[destination] = .nowhere
            return note(port, at: endpoint) {
                $0.exception = "connections through an Ingress are not redirected, because \(distinction)"
            }
        }
        // For a pod of several Services, only a pod of all of them will do.
        let common = table.routes[destination].map { living.filter($0.living.contains) } ?? living
        table.routes[destination] = Route(scope: .node, choice: .sticky, living: common)
        note(port, at: endpoint) { $0.isRedirected = true }
    }

    private mutating func watch(_ endpoint: ServicePort.Endpoint, transport: Destination.Transport?) {
        guard let node = endpoint.node, failures[node]?.cause == .recovering else { return }
        let mayRefuse = transport != .tcp && !endpoint.isOnHostNetwork
        outcome.targets[endpoint.address] = Probes.Target(
            node: node, mayRefuse: mayRefuse && outcome.targets[endpoint.address]?.mayRefuse != false)
    }

    private mutating func note(
        _ port: ServicePort, at endpoint: ServicePort.Endpoint, _ change: (inout Outcome.Impact) -> Void
    ) {
        guard let node = endpoint.node else { return }
        let isKnown = outcome.impacts[node]?.last?.service == port.service
        var impact = (isKnown ? outcome.impacts[node]?.popLast() : nil) ?? Outcome.Impact(service: port.service)
        change(&impact)
        outcome.impacts[node, default: []].append(impact)
    }
}

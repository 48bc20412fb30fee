import KubeWatch
import Model
import Wire

/// One port of a Service in one address family, as kube-proxy forwards it.
struct ServicePort: Hashable, Codable, Sendable {
    /// An address and port that clients connect to.
    struct Frontend: Hashable, Codable, Sendable {
        var address: SocketAddress
        var scope: Route.Scope
        /// The sources that may connect; nil for all.
        var sources: [Prefix]?
    }

    struct Endpoint: Hashable, Codable, Sendable {
        enum Condition: String, Codable { case ready = "ready", draining = "draining", notReady = "notReady" }

        var address: SocketAddress
        var node: String?
        var condition = Condition.ready
        /// Whether it has its node's own address.
        var isOnHostNetwork = false
        /// A headless Service that lists it. Its clients may need this very pod.
        var headlessService: String?
        /// True for the pod of a StatefulSet, for which the same holds. A stored `Handover` may lack it.
        var hasIdentity: Bool?

        /// Why no other pod may answer at its address; nil if one may.
        var distinction: String? {
            headlessService.map { "the headless Service \($0) lists the pod too" }
                ?? (hasIdentity == true ? "the pod has a hostname or an ordinal, as in a StatefulSet" : nil)
        }
    }

    /// What stays the same when the endpoints change.
    struct ID: Hashable, Codable, Sendable {
        var namespace: String
        var name: String
        var portName: String?
        var isIPv6: Bool
    }

    var namespace: String
    var name: String
    /// A stored `Handover` may lack it.
    var portName: String?
    /// The IP protocol; nil for SCTP.
    var transport: Destination.Transport?
    var frontends: [Frontend]
    /// Ascending by address.
    var endpoints: [Endpoint]
    var hasAffinity = false
    /// Whether a route names it. Ingress controllers connect to its pods directly.
    var isIngressBackend = false

    var service: ObjectKey { ObjectKey(namespace: namespace, name: name) }

    var id: ID {
        ID(
            namespace: namespace, name: name, portName: portName,
            isIPv6: endpoints.first?.address.address.family == .ipv6)
    }

    var servingAddresses: Set<SocketAddress> { Set(endpoints.lazy.filter { $0.condition != .notReady }.map(\.address)) }
}

extension ServicePort {
    /// The ports of all Services that have or had an endpoint on one of the `failed` nodes, ascending by Service.
    static func all(
        in routing: Routing, on failed: Set<String>, after history: History = History(), _ surroundings: Surroundings
    ) -> [ServicePort] {
        guard !failed.isEmpty else { return [] }
        let (reader, known) = (Reader(routing, surroundings), history.services)
        var affected: [(key: ObjectKey, value: [EndpointSlice])] = routing.slices.byService.filter { key, slices in
            known.contains(key)
                || slices.contains { $0.endpoints.contains { reader.node(of: $0).map(failed.contains) ?? false } }
        }
        affected.sort { $0.key < $1.key }
        return affected.flatMap { key, slices in routing.services[key].map { reader.ports(of: $0, slices) } ?? [] }
    }
}

/// Reads Services by kube-proxy's rules.
private struct Reader {
    private let ownAddresses: [IPAddress]
    /// The nodes by their addresses, as text like those of endpoints.
    private var nodes: [String: String] = [:]
    /// The ports that routes name, by Service.
    private var backends: [ObjectKey: Set<String>] = [:]
    /// For the addresses of pods, a headless Service that lists them.
    private var headless: [String: String] = [:]

    init(_ routing: Routing, _ surroundings: Surroundings) {
        ownAddresses = surroundings.nodes[surroundings.nodeName] ?? []
        for (name, addresses) in surroundings.nodes { for address in addresses { nodes[address.description] = name } }
        for backend in routing.routes.backends { backends[backend.service, default: []].insert(backend.port) }
        for (key, service) in routing.services where service.clusterIP == "None" {
            let name = key.description
            for address in routing.slices.endpoints(of: key).compactMap(\.address) {
                headless[address] = min(headless[address] ?? name, name)
            }
        }
    }

    /// The endpoints of the Service `kubernetes` name no node.
    func node(of endpoint: EndpointSlice.Endpoint) -> String? {
        endpoint.nodeName ?? endpoint.address.flatMap { nodes[$0] }
    }

    func ports(of service: Service, _ slices: [EndpointSlice]) -> [ServicePort] {
        guard service.labels[Proxying.proxyLabel] == nil else { return [] }
        let key = service.metadata.key
        return service.proxying.ports.flatMap { port in
            [AddressFamily.ipv4, .ipv6].compactMap { family in
                let endpoints = endpoints(named: port.name, in: slices.filter { $0.addressFamily == family })
                guard !endpoints.isEmpty else { return nil }
                return ServicePort(
                    namespace: key.namespace, name: key.name, portName: port.name,
                    transport: .init(port.port.transportProtocol),
                    frontends: frontends(of: service, port, family), endpoints: endpoints,
                    hasAffinity: service.proxying.hasAffinity,
                    isIngressBackend: backends[key]?.contains(where: port.isCalled) == true)
            }
        }
    }

    private func endpoints(named port: String, in slices: [EndpointSlice]) -> [ServicePort.Endpoint] {
        var found: [SocketAddress: ServicePort.Endpoint] = [:]
        for slice in slices {
            guard let number = slice.ports.first(where: { $0.name == port })?.number else { continue }
            for endpoint in slice.endpoints {
                guard let text = endpoint.address, let host = IPAddress(text), host.family == slice.addressFamily
                else { continue }
                let address = SocketAddress(host, port: number)
                // An endpoint may be in two slices while it moves between them.
                guard found[address]?.condition != .ready else { continue }
                found[address] = ServicePort.Endpoint(
                    address: address, node: node(of: endpoint),
                    condition: endpoint.isDraining ? .draining : endpoint.isServing ? .ready : .notReady,
                    isOnHostNetwork: nodes[text] != nil, headlessService: headless[text],
                    hasIdentity: endpoint.hasIdentity ? true : nil)
            }
        }
        return found.values.sorted { $0.address < $1.address }
    }

    private func frontends(of service: Service, _ port: Proxying.Port, _ family: AddressFamily) -> [ServicePort
        .Frontend]
    {
        let clusterIPs = [IPAddress(service.clusterIP), service.proxying.secondClusterIP].compactMap { $0 }
        guard clusterIPs.contains(where: { $0.family == family }) else { return [] }
        var frontends: [ServicePort.Frontend] = []
        func add(_ addresses: [IPAddress], _ number: UInt16, _ scope: Route.Scope, sources: [Prefix]? = nil) {
            for address in addresses where address.family == family {
                frontends.append(.init(address: SocketAddress(address, port: number), scope: scope, sources: sources))
            }
        }
        // With the policy Local, kube-proxy only uses this node's own endpoints.
        if !service.proxying.isInternalTrafficLocal { add(clusterIPs, port.port.number, .cluster) }
        let scope: Route.Scope = service.isTrafficLocal ? .node : .external
        let assigned = service.ingress.compactMap { if case .ip(let text) = $0 { IPAddress(text) } else { nil } }
        let sources = service.proxying.sourceRanges?.filter { $0.address.family == family }
        add(assigned, port.port.number, scope, sources: sources)
        add(service.externalIPs.compactMap { IPAddress($0) }.filter { !assigned.contains($0) }, port.port.number, scope)
        if let nodePort = port.nodePort { add(ownAddresses, nodePort, scope) }
        return frontends
    }
}

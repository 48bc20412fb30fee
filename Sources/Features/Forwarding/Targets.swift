import KubeWatch
import Wire

/// Where this node would forward the traffic of the Services that lbd serves. Endpoints on nodes that are not known to
/// be alive are left out, since nobody may reach them.
struct Targets: Sendable {
    /// The way from this node to the pods of one node.
    struct Path: Hashable, Comparable, Sendable {
        var node: String
        var family: AddressFamily

        static func < (left: Path, right: Path) -> Bool {
            (left.node, left.family.bitWidth) < (right.node, right.family.bitWidth)
        }
    }

    /// An address and port that clients connect to.
    struct Frontend: Hashable, Sendable {
        var address: SocketAddress
        /// The IP protocol.
        var transport: UInt8
    }

    /// An endpoint in the pod network.
    struct Pod: Hashable, Sendable {
        var path: Path
        /// The first of its Services.
        var service: ObjectKey
    }

    /// The nodes whose daemons are alive, this one too.
    var liveNodes: Set<String> = []
    /// The Services' addresses whose traffic this node must forward.
    var addresses: Set<IPAddress> = []
    /// Those with `loadBalancerSourceRanges`, where kube-proxy leaves some clients' packets untranslated.
    var restricted: Set<IPAddress> = []
    /// The ports of `addresses` that lead to a pod.
    var frontends: Set<Frontend> = []
    /// The pods behind them.
    var pods: [IPAddress: Pod] = [:]
    /// Each of the `addresses` with each of its Services. Sets of Services would take megabytes for thousands.
    private var served: [(address: IPAddress, service: ObjectKey)] = []
    /// For each of the `pods`, the positions of its Services in `served`.
    private var positions: [IPAddress: [Int32]] = [:]
    /// The TCP ports of those of the `pods` that are on this node.
    var ownPorts: [IPAddress: Set<UInt16>] = [:]
    /// One pod of each path, to look its route up and to try it.
    var samples: [Path: IPAddress] = [:]
    /// One of this node's own pods, of any Service, to look its route up.
    var ownPod: IPAddress?
    /// ClusterIPs with a TCP port, to try kube-proxy's rules.
    var clusterIPs: [SocketAddress] = []
    /// A port that firewalls between the nodes allow, to try a path.
    var gossipPort: UInt16 = 0

    /// All Services of one of the `addresses`.
    func services(at address: IPAddress) -> Set<ObjectKey> {
        Set(served.filter { $0.address == address }.map(\.service))
    }

    /// All Services of one of the `pods`.
    func services(of pod: IPAddress) -> [ObjectKey] { (positions[pod] ?? []).map { served[Int($0)].service } }

    /// The paths to those of the `addresses` that are pods.
    func paths(to addresses: Set<IPAddress>) -> Set<Path> { Set(addresses.compactMap { pods[$0]?.path }) }
}

extension Targets {
    /// The most paths whose routes are looked up.
    private static let pathLimit = 256

    /// Reads the `services` by kube-proxy's rules. `hosts` are the addresses of the nodes, by name.
    init(
        _ services: some Sequence<Service>, slices: EndpointSlices, hosts: [String: [IPAddress]],
        liveNodes: Set<String>, nodeName: String, gossipPort: UInt16
    ) {
        (self.liveNodes, self.gossipPort) = (liveNodes, gossipPort)
        let hostAddresses = Set(hosts.values.joined())
        for service in services where service.labels[Proxying.proxyLabel] == nil {
            for case .ip(let text) in service.ingress {
                guard let address = IPAddress(text) else { continue }
                if service.proxying.sourceRanges != nil { restricted.insert(address) }
                let own = slices[service.metadata.key].filter { $0.addressFamily == address.family }
                for slice in own {
                    var hasPod = false
                    for endpoint in slice.endpoints where endpoint.isServing && !endpoint.isDraining {
                        guard let pod = endpoint.address.flatMap({ IPAddress($0) }),
                            !service.isTrafficLocal || endpoint.nodeName == nodeName,
                            hosts[nodeName]?.contains(pod) != true
                        else { continue }
                        addresses.insert(address)
                        if served.last?.address != address || served.last?.service != service.metadata.key {
                            served.append((address, service.metadata.key))
                        }
                        guard let node = endpoint.nodeName, liveNodes.contains(node) else { continue }
                        hasPod = true
                        guard !hostAddresses.contains(pod) else { continue }
                        add(pod, on: Path(node: node, family: pod.family), for: service.metadata.key)
                        if node == nodeName { addOwnPorts(of: pod, for: service, in: slice) }
                    }
                    if hasPod { addPorts(of: service, at: address, in: slice) }
                }
            }
        }
        let own = slices.byService.values.lazy.joined().flatMap(\.endpoints).filter {
            $0.nodeName == nodeName && $0.isServing
        }
        ownPod = own.compactMap { $0.address.flatMap { IPAddress($0) } }.filter { !hostAddresses.contains($0) }.min()
    }

    /// Adds a pod of `service`, which is the last of `served`.
    private mutating func add(_ pod: IPAddress, on path: Path, for service: ObjectKey) {
        pods[pod] = Pod(path: path, service: min(pods[pod]?.service ?? service, service))
        positions[pod, default: []].append(Int32(clamping: served.count - 1))
        if samples[path] != nil || samples.count < Self.pathLimit { samples[path] = min(samples[path] ?? pod, pod) }
    }

    private mutating func addOwnPorts(of pod: IPAddress, for service: Service, in slice: EndpointSlice) {
        for port in slice.ports
        where service.proxying.ports.contains(where: { $0.name == port.name && $0.port.transportProtocol == .tcp }) {
            ownPorts[pod, default: []].insert(port.number)
        }
    }

    private mutating func addPorts(of service: Service, at address: IPAddress, in slice: EndpointSlice) {
        let clusterIP = [IPAddress(service.clusterIP), service.proxying.secondClusterIP].first {
            $0?.family == address.family
        }
        for port in service.proxying.ports where slice.ports.contains(where: { $0.name == port.name }) {
            let (number, isTCP) = (port.port.number, port.port.transportProtocol == .tcp)
            guard isTCP || port.port.transportProtocol == .udp else { continue }
            frontends.insert(Frontend(address: SocketAddress(address, port: number), transport: isTCP ? 6 : 17))
            if isTCP, case let host?? = clusterIP { clusterIPs.append(SocketAddress(host, port: number)) }
        }
    }
}

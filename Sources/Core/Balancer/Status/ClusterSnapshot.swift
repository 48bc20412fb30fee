import ARP
import Allocation
import KubeWatch
import Layer2
import Membership
import Wire

/// The cluster as the features see it, at the end of one turn.
final class ClusterSnapshot: ClusterView {
    private let parts: StatusReporter
    private let api: APIClient
    let announced: Set<IPAddress>

    init(_ parts: StatusReporter, _ api: APIClient, announced: Set<IPAddress>) {
        (self.parts, self.api, self.announced) = (parts, api, announced)
    }

    var nodeName: String { parts.state.settings.nodeName }
    var phase: DaemonPhase { parts.state.lifecycle.phase }
    var isUpToDate: Bool { parts.nodes.isViewCurrent(parts.state) }
    var isRefused: Bool { parts.state.cluster.areEndpointsRefused || isOutdated }
    var isOutdated: Bool { parts.nodes.freshness.isOutdated }
    var confirmedAt: Instant? { isUpToDate ? parts.nodes.lastWatchEventAt : nil }
    var lastWatchEventAt: Instant? { parts.nodes.lastWatchEventAt }
    var serverError: String? { api.watchError }
    var connectionProblems: [String] {
        [api.connectionProblem(isWaiting: !parts.state.cluster.hasListedNeededKinds), parts.nodes.isolationProblem]
            .compactMap { $0 }
    }
    var leases: [String: Lease] { api.featureLeases.byName }
    var servicesListedAt: Instant? { parts.allocation.servicesListedAt }
    var hasPools: Bool { parts.allocation.hasPools }
    var isLeader: Bool { parts.allocation.isLeader }
    var leader: String? { parts.allocation.leader }
    var services: ServedServices {
        ServedServices(
            all: parts.state.cluster.services, settings: parts.state.settings,
            leftToServiceLB: parts.allocation.servicesLeftToServiceLB, count: parts.allocation.serviceCount)
    }
    var routing: Routing {
        let cluster = parts.state.cluster
        return Routing(services: cluster.services, slices: cluster.slices, routes: cluster.routes)
    }
    var routes: WebRoutes? {
        Kind.routes.allSatisfy(parts.state.cluster.hasListedOrFailed) ? parts.state.cluster.routes : nil
    }
    var forbiddenRoutes: [Kind] { Kind.routes.filter(parts.state.cluster.forbiddenKinds.contains) }
    var nodes: [String: [IPAddress]] { parts.state.cluster.nodes.mapValues(\.internalAddresses) }
    var nodeObjects: [String: Node] { parts.state.cluster.nodes }
    var liveNodes: Set<String> { Set(parts.nodes.table.live.keys) }
    var hosts: [String: HostState] { parts.nodes.table.hosts }
    var defects: [String: Defect] { parts.nodes.table.live.compactMapValues(\.defect) }
    var staleNodes: Set<String> { Set(parts.nodes.table.live.filter { $0.value.view == .stale }.keys) }
    var isUnplugged: Bool { parts.nodes.table.isUnplugged }
    var participants: Set<String> { parts.nodes.reported.participants }
    var connectivity: Connectivity { parts.nodes.table.connectivity }
    var gossipPort: UInt16 { parts.nodes.reported.port }
    var hasKubeProxy: Bool { parts.nodes.reported.hasKubeProxy }
    var isKubeProxyHealthy: Bool { parts.nodes.dataPath.isHealthy == true }
    var interfaces: [UInt32: Resolver.LocalInterface] { parts.state.networks.addressesByInterface }
    var networks: [Prefix] { parts.state.networks.all.map(\.prefix) }
    var gateways: [UInt32: Set<IPAddress>] { parts.state.gateways.byInterface }

    func services(annotatedWith keys: [String]) -> [Service] {
        parts.state.cluster.services.values.filter { service in
            keys.contains { service.annotations[$0] != nil } && parts.state.settings.serves(service)
                && !parts.allocation.servicesLeftToServiceLB.contains(service.metadata.key)
        }
    }

    func addresses(of service: Service) -> [IPAddress] { parts.allocation.addressesAssigned(to: service).current }
    func exclusiveSince(_ service: Service) -> Instant? { parts.allocation.portsExclusiveSince(for: service) }
    func isLayer2(_ address: IPAddress) -> Bool { parts.allocation.usesLayer2(address) }
    func owns(_ address: IPAddress) -> Bool { parts.layer2.isAnnouncing(address) }
    func isShared(_ address: IPAddress) -> Bool { parts.layer2.isShared(address) }

    func isServiceAddress(_ address: IPAddress) -> Bool {
        parts.allocation.isAssigned(address) || parts.allocation.isInAddressHistory(address)
    }

    func interface(near address: IPAddress) -> UInt32? { parts.state.networks.interfaceInSubnet(of: address) }
}

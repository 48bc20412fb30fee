import ARP
import KubeWatch
import Wire

/// What features see of the Balancer, and what they tell it.
extension Instance {
    /// The cluster as this Balancer sees it now.
    package var view: any ClusterView { Snapshot(self) }

    mutating func hear(_ report: FeatureReport, in turn: inout Turn) {
        switch report {
        case .warning(about: let key, let reason, let message):
            if let service = cluster.services[key] { turn.tell(service, .warning, reason, message) }
        case .notice(about: let key, let reason, let message):
            if let service = cluster.services[key] { turn.tell(service, .normal, reason, message) }
        case .event(let event):
            turn.tell(event)
        case .store(let text, inLease: let name):
            api.store(text, inLease: name, in: &turn)
        case .forwarded(let ports):
            allocator.adopt(ports, at: turn.now)
        case .listServices:
            allocator.listWantedAt = turn.now
        case .diagnosis(let fault):
            nodes.dataPath.forwardingFault = fault
        case .justBooted(let hasJustBooted):
            nodes.dataPath.hasJustBooted = hasJustBooted
            presenceChanged(in: &turn)
        case .inherited(unreachable: let addresses):
            nodes.inheritedAddresses = addresses
            nodes.hosts.inherit(unreachable: Set(addresses.keys), at: turn.now)
            turn.markNodes()
        case .handover(let report):
            hear(report, in: &turn)
        }
    }
}

private final class Snapshot: ClusterView {
    private let instance: Instance

    init(_ instance: Instance) { self.instance = instance }

    var nodeName: String { instance.settings.nodeName }
    var phase: DaemonPhase { instance.knowledge.phase }
    var isUpToDate: Bool { instance.isViewCurrent }
    var isRefused: Bool { instance.isLockedOut }
    var isOutdated: Bool { instance.nodes.freshness.isOutdated }
    var confirmedAt: Instant? { isUpToDate ? instance.nodes.membership.heardAt : nil }
    var servicesListedAt: Instant? { instance.allocator.listedAt }
    var leases: [String: Lease] { instance.api.featureLeases.byName }
    var hasPools: Bool { instance.allocator.hasPools }
    var isLeader: Bool { instance.allocator.isLeader }
    var leader: String? { instance.allocator.leadership.holder }
    var services: ServedServices {
        ServedServices(
            all: instance.cluster.services, settings: instance.settings, count: instance.allocator.serviceCount)
    }
    var routing: Routing {
        let cluster = instance.cluster
        return Routing(services: cluster.services, slices: cluster.slices, routes: cluster.routes)
    }
    var routes: WebRoutes? { Kind.routes.allSatisfy(instance.cluster.wasTried) ? instance.cluster.routes : nil }
    var forbiddenRoutes: [Kind] { Kind.routes.filter(instance.cluster.forbiddenKinds.contains) }
    var announced: Set<IPAddress> { instance.announcer.byAnyNode }
    var nodes: [String: [IPAddress]] { instance.cluster.nodes.mapValues(\.internalAddresses) }
    var nodeObjects: [String: Node] { instance.cluster.nodes }
    var liveNodes: Set<String> { Set(instance.nodes.live.byName.keys) }
    var hosts: [String: HostState] { instance.nodes.reported.hosts }
    var isUnplugged: Bool { instance.nodes.reported.isUnplugged }
    var participants: Set<String> { instance.nodes.reported.participants }
    var isCutOff: Bool { instance.nodes.reported.isCutOff }
    var gossipPort: UInt16 { instance.nodes.reported.port }
    var hasKubeProxy: Bool { instance.nodes.reported.hasKubeProxy }
    var isKubeProxyHealthy: Bool { instance.nodes.dataPath.isHealthy == true }
    var interfaces: [UInt32: Resolver.Station] { instance.localNetworks.stations }
    var networks: [Prefix] { instance.localNetworks.all.map(\.prefix) }
    var gateways: [UInt32: Set<IPAddress>] { instance.survey.found }

    func services(annotatedWith keys: [String]) -> [Service] {
        instance.cluster.services.values.filter { service in
            keys.contains { service.annotations[$0] != nil } && instance.settings.serves(service)
        }
    }

    func addresses(of service: Service) -> [IPAddress] { instance.allocator.standing(of: service).holdings.current }
    func exclusiveSince(_ service: Service) -> Instant? { instance.allocator.exclusiveSince(service) }
    func isLayer2(_ address: IPAddress) -> Bool { instance.isAnswerable(address) }
    func owns(_ address: IPAddress) -> Bool { instance.announcer.current[address] != nil }
    func isShared(_ address: IPAddress) -> Bool { instance.announcer.shares.current[address] != nil }

    func isServiceAddress(_ address: IPAddress) -> Bool {
        let book = instance.allocator.book
        return !book.occupants(of: address).isEmpty || book.bindings.isRemembered(address)
    }

    func interface(near address: IPAddress) -> UInt32? { instance.localNetworks.neighbouringInterface(of: address) }
}

import ARP
import KubeWatch
import Wire

/// What the Balancer knows of the cluster, read-only: its outlet for features.
///
/// Do not store a view. It shares the Balancer's tables, so the Balancer's next write would copy them. It is a
/// class so that features need no code to copy an `Instance`, which takes 200 kB in each.
package final class ClusterView: Sendable {
    /// The parts that an event can change. One may be reported although it is the same as before.
    package enum Part {
        case phase, leadership, services, endpoints, ingresses, nodes, liveNodes, signals, networks, announced
        case owned, namesLease, forwardsLease
    }

    /// A stage of the daemon's life cycle.
    package enum Phase {
        /// The lists from the API server have not been complete yet, or there is no cluster.
        case starting
        /// They have been complete. This lasts while the API server is unreachable.
        case current
        /// Another host has this node's name, so this one takes no part.
        case aside
        /// The daemon is stopping or restarting.
        case leaving
    }

    /// The objects by which kube-proxy and ingress controllers forward traffic. Another thread may read them.
    package struct Routing: Sendable {
        /// All Services, of any type.
        package var services: [ObjectKey: Service]
        /// All EndpointSlices.
        package var slices: [ObjectKey: EndpointSlice]
        /// The Ingresses, once a feature has asked for them.
        package var ingresses: [ObjectKey: Ingress]

        /// These objects; none by default.
        package init(
            services: [ObjectKey: Service] = [:], slices: [ObjectKey: EndpointSlice] = [:],
            ingresses: [ObjectKey: Ingress] = [:]
        ) {
            (self.services, self.slices, self.ingresses) = (services, slices, ingresses)
        }
    }

    private let instance: Instance

    /// The view of `instance` as it is now.
    package init(_ instance: Instance) { self.instance = instance }

    /// This node's name.
    package var nodeName: String { instance.settings.nodeName }
    /// Where the daemon is in its life cycle.
    package var phase: Phase { instance.knowledge.phase }
    /// Whether the API server is reachable, so that Services and endpoints are up to date. Part of `phase`.
    package var isUpToDate: Bool { instance.isViewCurrent }
    /// Whether they are out of date because the API server refuses lbd's requests, or is unreachable from this node
    /// alone. Part of `phase`.
    package var isRefused: Bool { instance.isLockedOut }
    /// Whether other nodes have kept up with the cluster while this one has not. Part of `phase`.
    package var isOutdated: Bool { instance.nodes.freshness.isOutdated }
    /// When the watches last proved to be alive, which they do every few seconds; nil while one is broken. No part
    /// reports its changes.
    package var confirmedAt: Instant? { isUpToDate ? instance.nodes.membership.heardAt : nil }
    /// The Lease `lbd-names`; nil if there is none.
    package var namesLease: Lease? { instance.api.namesLease.lease }
    /// The Lease `lbd-forwards`; nil if there is none.
    package var forwardsLease: Lease? { instance.api.forwardsLease.lease }
    /// Whether pools are loaded. Until then no Service has `addresses`. No part reports its changes.
    package var hasPools: Bool { instance.allocator.hasPools }
    /// Whether this node assigns the addresses.
    package var isLeader: Bool { instance.allocator.isLeader }
    /// The Services that lbd serves, at no cost. Another thread may read them.
    package var services: ServedServices {
        ServedServices(
            all: instance.cluster.services, settings: instance.settings, count: instance.allocator.serviceCount)
    }
    /// The parts `services`, `endpoints` and `ingresses` at once, at no cost.
    package var routing: Routing {
        let cluster = instance.cluster
        return Routing(services: cluster.services, slices: cluster.slices, ingresses: cluster.ingresses)
    }
    /// The Ingresses, in no order; nil until a feature has asked for them and that request has succeeded or failed.
    package var ingresses: [Ingress]? {
        instance.cluster.wasTried(.ingress) ? Array(instance.cluster.ingresses.values) : nil
    }
    /// Whether RBAC has refused that request.
    package var areIngressesForbidden: Bool { instance.cluster.forbiddenKinds.contains(.ingress) }
    /// The addresses that any node announces, by ARP, NDP or BGP, at no cost. A failover does not change them. Of
    /// `hostAddresses`, and until the lists are complete, it has only those that this node serves.
    package var announced: Set<IPAddress> { instance.announcer.byAnyNode }
    /// The internal addresses of each Node object, by its name.
    package var nodes: [String: [IPAddress]] { instance.cluster.nodes.mapValues(\.internalAddresses) }
    /// The nodes on which lbd is alive. A dead one leaves this set with the event that starts the failover.
    package var liveNodes: Set<String> { Set(instance.nodes.live.byName.keys) }
    /// What the other nodes' daemons show of their hosts. A node without lbd has no entry.
    package var signals: [String: NodeSignal] { instance.nodes.reported.signals }
    /// The port on which each daemon listens. Part of `signals`.
    package var gossipPort: UInt16 { instance.nodes.reported.port }
    /// Whether a kube-proxy has been seen, on this node or another. Part of `signals`.
    package var hasKubeProxy: Bool { instance.nodes.reported.hasKubeProxy }
    /// The interfaces that lbd uses, by index. Part of `networks`.
    package var interfaces: [UInt32: Resolver.Station] { instance.localNetworks.stations }
    /// This node's addresses on the interfaces that lbd uses, with their prefix lengths.
    package var networks: [Prefix] { instance.localNetworks.all.map(\.prefix) }
    /// The default gateways of those interfaces, by interface index.
    package var gateways: [UInt32: Set<IPAddress>] { instance.survey.found }

    /// Those of `services` that have one of these annotations.
    package func services(annotatedWith keys: [String]) -> [Service] {
        instance.cluster.services.values.filter { service in
            keys.contains { service.annotations[$0] != nil } && instance.settings.serves(service)
        }
    }

    /// The addresses that `service` has from the pools, at most one of each family.
    package func addresses(of service: Service) -> [IPAddress] {
        instance.allocator.standing(of: service).holdings.current
    }

    /// Whether the pool of `address` is announced by ARP or NDP.
    package func isLayer2(_ address: IPAddress) -> Bool { instance.isAnswerable(address) }

    /// Whether this node announces `address` by ARP or NDP. Part of `owned`.
    package func owns(_ address: IPAddress) -> Bool { instance.announcer.current[address] != nil }

    /// Whether `lbd.io/share` is in effect for `address`. No part reports its changes.
    package func isShared(_ address: IPAddress) -> Bool { instance.announcer.shares.current[address] != nil }

    /// Whether a Service has `address`, or is remembered to have had it.
    package func isServiceAddress(_ address: IPAddress) -> Bool {
        let book = instance.allocator.book
        return !book.occupants(of: address).isEmpty || book.bindings.isRemembered(address)
    }

    /// The index of this node's interface in the subnet of `address`.
    package func interface(near address: IPAddress) -> UInt32? {
        instance.localNetworks.neighbouringInterface(of: address)
    }
}

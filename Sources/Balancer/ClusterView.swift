import KubeWatch
import Wire

/// What the Balancer knows of the cluster, read-only: its outlet for features.
///
/// Do not store a view. It shares the Balancer's tables, so the Balancer's next write would copy them. It is a
/// class so that features need no code to copy an `Instance`, which takes 200 kB in each.
package final class ClusterView {
    /// The parts that an event can change. One may be reported although it is the same as before.
    package enum Part { case phase, leadership, services, ingresses, nodes, liveNodes, networks }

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

    private let instance: Instance

    /// The view of `instance` as it is now.
    package init(_ instance: Instance) { self.instance = instance }

    /// This node's name.
    package var nodeName: String { instance.settings.nodeName }
    /// Where the daemon is in its life cycle.
    package var phase: Phase { instance.knowledge.phase }
    /// Whether this node assigns the addresses.
    package var isLeader: Bool { instance.allocator.isLeader }
    /// The Services that lbd serves, in no order. This goes through all of them.
    package var services: [Service] { instance.cluster.services.values.filter(instance.settings.serves) }
    /// How many they are, at no cost.
    package var serviceCount: Int { instance.allocator.serviceCount }
    /// The Ingresses, in no order; nil until a feature has asked for them and that request has succeeded or failed.
    package var ingresses: [Ingress]? {
        instance.cluster.wasTried(.ingress) ? Array(instance.cluster.ingresses.values) : nil
    }
    /// Whether RBAC has refused that request.
    package var areIngressesForbidden: Bool { instance.cluster.forbiddenKinds.contains(.ingress) }
    /// The internal addresses of each Node object, by its name.
    package var nodes: [String: [IPAddress]] { instance.cluster.nodes.mapValues(\.internalAddresses) }
    /// The nodes on which lbd is alive. A dead one leaves this set with the event that starts the failover.
    package var liveNodes: Set<String> { Set(instance.nodes.live.byName.keys) }
    /// This node's addresses on the interfaces that lbd uses, with their prefix lengths.
    package var networks: [Prefix] { instance.localNetworks.all.map(\.prefix) }
    /// The default gateways of those interfaces, by interface index.
    package var gateways: [UInt32: Set<IPAddress>] { instance.survey.found }

    /// The index of this node's interface in the subnet of `address`.
    package func interface(near address: IPAddress) -> UInt32? {
        instance.localNetworks.neighbouringInterface(of: address)
    }
}

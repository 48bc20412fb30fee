import KubeWatch
import Model
import NetLink
import Wire

/// The settings in `lbd.yaml`; every key has a default.
package struct Configuration: Hashable, Sendable {
    /// `kubernetes`: how to reach the cluster, and where lbd's objects are in it.
    package struct Kubernetes: Hashable, Sendable {
        /// `enabled`: whether there is a cluster.
        package var isEnabled = true
        /// `kubeconfig`: an absolute path.
        package var kubeconfig = "/etc/lbd/kubeconfig"
        /// `namespace`: where the pools' ConfigMap and MetalLB's custom resources are.
        package var namespace = "metallb-system"
        /// Whether the settings name it.
        package var isNamespaceGiven = false
        /// `configMap`: the name of the pools' ConfigMap.
        package var configMap = "config"
        /// `leaseNamespace`: where lbd keeps its Leases.
        package var leaseNamespace = "lbd-system"
        /// `loadBalancerClass`: the class of the Services that lbd serves; nil for Services without a class.
        package var loadBalancerClass: String?

        /// `NAMESPACE/NAME` of the pools' ConfigMap.
        package var configMapName: String { "\(namespace)/\(configMap)" }
        /// The Secret for encrypting the gossip. MetalLB keeps its own in the same place.
        package var gossipSecret: ObjectKey { ObjectKey(namespace: namespace, name: gossipSecretName) }
        /// Its name.
        package var gossipSecretName = "memberlist"

        package init() {}

        /// Where MetalLB is, if no daemon finds it there by itself: not at the usual place, and not by the settings.
        package var unusualPlace: Credentials.MetalLBPlace? {
            guard !isNamespaceGiven, gossipSecret != Kubernetes().gossipSecret else { return nil }
            return Credentials.MetalLBPlace(namespace: namespace, secret: gossipSecretName)
        }

        /// The same with MetalLB at `place`, unless the settings name its namespace.
        package func with(_ place: Credentials.MetalLBPlace?) -> Kubernetes {
            guard let place, !isNamespaceGiven else { return self }
            var moved = self
            moved.namespace = place.namespace
            moved.gossipSecretName = place.secret
            return moved
        }
    }

    /// An entry of `hostAddresses`.
    package struct HostAddress: Hashable, Sendable {
        /// `address`: one, or one of each family.
        package var addresses: [IPAddress]
        /// `check`: how this host finds out whether the program behind them does its work; nil for `none`.
        package var check: CheckTarget?
    }

    /// `metrics`: the page and the metrics.
    package struct Metrics: Hashable {
        /// The port of MetalLB's metrics.
        static let defaultPort: UInt16 = 7472

        /// Where to listen; `::` includes IPv4.
        package var address = SocketAddress(.v6(IPv6Address(high: 0, low: 0)), port: Metrics.defaultPort)
        /// Whether hosts outside the networks of the node and of the pods are answered. They are if the settings name
        /// an address.
        package var isOpen = false
    }

    /// `gossip`: how the nodes find each other.
    package struct Gossip: Hashable, Sendable {
        /// The most members that `join` may name.
        static let maximumJoinCount = 64

        /// `bind`: the address to listen on.
        package var bind = IPAddress.v4(IPv4Address(rawValue: 0))
        /// `port`, UDP and TCP.
        package var port: UInt16 = 7946
        /// `join`: further members to look for.
        package var join: [SocketAddress] = []
        /// `encrypted`.
        package var isEncrypted = true
        /// `secretFile`: an absolute path; nil to use the cluster's Secret.
        package var secretFile: String?

        /// Whether the gossip has no secret but the cluster's.
        package var takesClusterSecret: Bool { isEncrypted && secretFile == nil }
    }

    /// `notifications`: where incidents are posted.
    package struct Notifications: Hashable, Sendable {
        /// What the server expects.
        package enum Format: String, CaseIterable, Sendable {
            case text = "text", json = "json", slack = "slack", discord = "discord", telegram = "telegram"
        }

        /// `urlFile`: the absolute path of a file with the URL.
        package var urlFile: String
        /// `format`; nil if the URL's host decides.
        package var format: Format?
    }

    /// `node`: this node's name in Kubernetes.
    package var node: String
    /// `kubernetes`.
    package var kubernetes = Kubernetes()
    /// `allocate`: whether this node may give Services their addresses.
    package var allocate = AllocationPolicy.auto
    /// `pools`: the absolute path of `pools.yaml`.
    package var pools = "/etc/lbd/pools.yaml"
    /// `state`: the absolute path of the folder that survives a boot.
    package var state = "/var/lib/lbd"
    /// `runtime`: the absolute path of the folder that a boot empties.
    package var runtime = "/run/lbd"
    /// `interfaces`.
    package var interfaces = InterfacePatterns()
    /// `announcements.refreshSeconds`: how often an address is announced again; 0 for never.
    package var refreshSeconds = 60
    /// `placement`: which of the node's interfaces gets the addresses that the node announces.
    package var placement = Placement.Mode.none
    /// `addresses.probe`: whether an address is probed for on the network before a Service gets it.
    var probes = true
    /// `addresses.conflicts`: whether lbd stops announcing an address if defending it against another host has
    /// failed.
    var withdraws = false
    /// `addresses.strict`: whether pools are refused that contain addresses which no Service can have.
    var isStrict = false
    /// `election`: how to choose among the nodes that can announce an address.
    var election = ElectionPolicy()
    /// `election.followPods`: whether nodes with a ready endpoint come first.
    var followsPods = true
    /// `hostAddresses`: addresses of the hosts themselves, without a Service.
    package var hostAddresses: [HostAddress] = []
    /// `names`: whether this node publishes the names of Services in `.local`.
    package var publishesNames = true
    /// `bypass`: whether this node keeps traffic away from the pods of unreachable nodes.
    package var bypasses = true
    /// `portForwarding`: whether this node may ask the router to forward ports from the Internet.
    package var forwardsPorts = false
    /// `gossip`.
    package var gossip = Gossip()
    /// `bgp.listen`: the address that routers may connect to; nil for none.
    package var bgpListen: SocketAddress?
    /// `metrics.listen`: where the page and the metrics are; nil for nowhere.
    package var metrics: Metrics? = Metrics()
    /// `notifications`; nil for none.
    package var notifications: Notifications?

    /// The defaults for the host `hostname`.
    package init(hostname: String) {
        node = hostname.lowercased()
    }

    /// The settings for the Balancer.
    package func balancerSettings(installationID: String, instance: UInt64) -> Settings {
        var settings = Settings(
            nodeName: node, installationID: installationID, instance: instance,
            leaseNamespace: kubernetes.leaseNamespace,
            loadBalancerClass: kubernetes.loadBalancerClass, allocation: allocate,
            election: election,
            hostAddresses: hostAddresses.map { Model.HostAddress($0.addresses, isChecked: $0.check != nil) },
            hasCluster: kubernetes.isEnabled, bearsAddresses: placement != .none, probes: probes,
            withdraws: withdraws, isStrict: isStrict,
            configMap: kubernetes.configMapName,
            gossipSecret: gossip.isEncrypted ? kubernetes.gossipSecret : nil)
        settings.beatsAlways = bypasses && kubernetes.isEnabled
        settings.followsPods = followsPods && kubernetes.isEnabled
        return settings
    }

    /// Whether a change from `old` takes effect only after a restart: any change but one of `interfaces`.
    package func needsRestart(after old: Configuration) -> Bool {
        var same = old
        same.interfaces = interfaces
        return same != self
    }
}

import KubeWatch
import Wire

/// Where a client sends a connection.
struct Destination: Hashable, Sendable {
    /// The raw value is the IP protocol's number.
    enum Transport: UInt8, Codable {
        case tcp = 6
        case udp = 17

        init?(_ kind: Service.TransportProtocol) {
            guard kind != .sctp else { return nil }
            self = kind == .tcp ? .tcp : .udp
        }
    }

    var transport: Transport
    var address: SocketAddress
}

/// Where new connections to a `Destination` go instead.
struct Route: Hashable, Sendable {
    /// Whose connections are redirected, and which of them are masqueraded. These are kube-proxy's rules, on which
    /// NetworkPolicies and the way back depend.
    enum Scope: String, Codable {
        /// Everybody's, and pods keep their source address: a cluster IP.
        case cluster = "cluster"
        /// Everybody's, all masqueraded: a LoadBalancer address or a node port.
        case external = "external"
        /// Only those of this node and its pods, as for `cluster`. This is for a pod's own address, and for the
        /// external addresses of a Service whose outside clients only get local endpoints anyway.
        case node = "node"
    }

    /// How an endpoint is chosen.
    enum Choice: String {
        case random = "random"
        /// By the client's address, so that sessions which an ingress controller pins to a pod stay together.
        case sticky = "sticky"
        /// The same, but only for clients that kube-proxy has sent to a dead endpoint. The others keep their pod.
        case affinity = "affinity"
    }

    var scope: Scope
    var choice: Choice
    /// The sources that are redirected; nil for all. Others are left to kube-proxy, which drops them.
    var sources: [Prefix]?
    var living: [SocketAddress]

    /// Marks a destination that must be left alone. A finished plan has no such route.
    static let nowhere = Route(scope: .node, choice: .sticky, living: [])
}

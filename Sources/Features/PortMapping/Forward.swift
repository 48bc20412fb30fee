import Reporting
import Wire

/// A port that the router is to forward to a Service. For IPv6 it is a pinhole, and both ports are the same.
struct Forward: Hashable, Comparable, Codable, Sendable {
    enum Transport: String, Codable {
        case tcp = "tcp", udp = "udp"

        /// The IP protocol number.
        var number: UInt8 { self == .tcp ? 6 : 17 }
    }

    /// The lifetime that lbd asks for, and so how long a forward can outlive it.
    static let lifetimeSeconds: UInt32 = 600

    /// `NAMESPACE/NAME`.
    var service: String
    /// The Service's UID.
    var uid: String
    var transport: Transport
    var externalPort: UInt16
    var target: SocketAddress

    /// The external port for people.
    var port: String { "\(externalPort)/\(transport.rawValue)" }

    /// What is reported after its removal.
    var removalText: String { "port \(port) is no longer forwarded to \(service) at \(target)" }

    /// Whether both lead to the same port. PCP and NAT-PMP cannot tell such forwards apart when they remove one.
    func hasTarget(of other: Forward) -> Bool { target == other.target && transport == other.transport }

    /// Whether both need the same external port. All IPv4 addresses share the router's.
    func collides(with other: Forward) -> Bool {
        let areTranslated = target.address.family == .ipv4 && other.target.address.family == .ipv4
        return transport == other.transport && externalPort == other.externalPort
            && (areTranslated || target.address == other.target.address)
    }

    /// Whether both are one Service's forward of one external port, perhaps to different addresses.
    func continues(_ other: Forward) -> Bool { uid == other.uid && service == other.service && collides(with: other) }

    static func < (left: Forward, right: Forward) -> Bool {
        (left.service, left.externalPort, left.transport.number, left.target, left.uid)
            < (right.service, right.externalPort, right.transport.number, right.target, right.uid)
    }

    func status(_ state: NodeStatus.Forward.State, _ reason: String?) -> NodeStatus.Forward {
        var status = NodeStatus.Forward(service: service, state: state, reason: reason)
        (status.port, status.target) = (port, target.description)
        return status
    }
}

extension IPAddress {
    private static let privateNetworks = [
        "10.0.0.0/8", "100.64.0.0/10", "169.254.0.0/16", "172.16.0.0/12", "192.0.0.0/29", "192.168.0.0/16", "fc00::/7",
    ].compactMap { Prefix($0) }

    /// Whether it is for local networks, CGNAT or DS-Lite.
    var isPrivate: Bool { Self.privateNetworks.contains { $0.contains(self) } }
}

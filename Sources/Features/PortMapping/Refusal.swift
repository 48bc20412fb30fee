import Wire

/// Why a forward does not work.
enum Refusal: Error, Hashable {
    /// No valid reply came.
    case silent
    case forbidden
    /// The external port is in use. Many routers say the same of a forbidden one.
    case unavailable
    /// The router forwards the external port to this place.
    case taken(by: SocketAddress)
    /// The router's external address is private; nil if it names none.
    case notPublic(IPAddress?)
    /// Any other error, as the protocol names it.
    case other(String)
    /// This node cannot send the request: the cause and the cure.
    case local(String)
    /// The router takes this request, but it was not sent: the Lease has to cover it first.
    case unrecorded(Entry.Method, isPermanent: Bool)

    /// The cause and the cure.
    func text(for forward: Forward) -> String {
        let isLow = min(forward.externalPort, forward.target.port) < 1_024
        let allowLow = "allow them for \(forward.target.address) in its UPnP settings, or add the forward by hand"
        let getPublic = "put the modem into bridge mode, or ask your provider for a public IPv4 address"
        return switch self {
        case .silent where forward.target.address.family == .ipv6:
            "the router does not answer PCP or UPnP for IPv6: switch one of them on in its settings, or open the port "
                + "in its firewall"
        case .silent:
            "the router does not answer PCP, NAT-PMP or UPnP: switch one of them on in its settings, or add the "
                + "forward by hand"
        case .forbidden where isLow: "the router refuses, as most do for ports below 1024: \(allowLow)"
        case .forbidden: "the router refuses: allow \(forward.target.address) to forward ports in its UPnP settings"
        case .unavailable where isLow: "the port is taken, or the router does not allow ports below 1024: \(allowLow)"
        case .unavailable: "the port is taken or blocked on the router: free it there, or choose another external port"
        case .taken(by: let other):
            "the port is taken by a forward to \(other): remove that on the router, or choose another external port"
        case .notPublic(let address?):
            "the router's external address \(address) is private (double NAT or CGNAT): \(getPublic)"
        case .notPublic(nil):
            "the router is offline, or its external address is private (double NAT or CGNAT): if it is online, "
                + getPublic
        case .other(let error): "the router replies with \(error): see its log, or add the forward by hand"
        case .local(let text): text
        case .unrecorded: Entry.unasked
        }
    }
}

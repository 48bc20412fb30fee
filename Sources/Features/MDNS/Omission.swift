import KubeWatch
import Wire

/// A name that an object asks for and does not get.
struct Omission: Hashable {
    enum Reason: Hashable {
        case wildcard, invalid, node, tableFull
        case device(IPAddress)
        /// Another object has it, named as in messages.
        case held(by: String)
        /// It is kept for this deleted object.
        case reserved(for: ObjectKey)
        /// No Service of lbd's has the address of the route's controller, if that has one.
        case noController(Kind, hasStatus: Bool)
    }

    var name: String
    /// The object, as messages name it.
    var object: String
    var reason: Reason

    /// The cause and the cure. `leaseNamespace` is that of the Lease `lbd-names`.
    func text(leaseNamespace: String) -> String {
        let release = "run `kubectl -n \(leaseNamespace) delete lease lbd-names`"
        let days = Reservations.lifetimeDays
        let why =
            switch reason {
            case .wildcard: "mDNS has no wildcards; list each host"
            case .invalid: "it is not a host name; use up to 63 letters, digits and hyphens between the dots"
            case .node: "a node has that name; choose another"
            case .tableFull: "the limit is \(NameTable.limit) names; remove some"
            case .device(let address):
                "the device at \(address) has used that name within \(days) days; if it no longer does, \(release)"
            case .held(by: let other): "\(other) has that name"
            case .reserved(for: let key):
                "it is reserved for \(days) days, in case \(key) is reinstalled; to release it now, \(release)"
            case .noController(.ingressRoute, _):
                "lbd has found no Service of Traefik; it needs a LoadBalancer Service that is named traefik, or "
                    + "selects app.kubernetes.io/name=traefik"
            case .noController(.httpRoute, _):
                "no Gateway with an address of lbd's has accepted it; check the status of the route and its Gateway"
            case .noController(_, hasStatus: false):
                "the Ingress has no address in its status; check its ingressClassName, and that its controller "
                    + "publishes the address of its Service"
            case .noController(_, hasStatus: true):
                "the address in the Ingress's status is not one of lbd's; have its controller publish the address of "
                    + "its LoadBalancer Service"
            }
        return "\(shortened(name, limit: TextLimit.name)) is not published for \(object): \(why)"
    }
}

import KubeWatch
import Wire

/// A port of an address to which the router may forward connections from the Internet. No other Service gets it.
public struct ForwardedPort: Hashable, Sendable {
    /// The Service that has asked for the forward.
    package let service: ObjectKey
    /// Its UID.
    package let uid: String
    /// The forward's target address.
    package let address: IPAddress
    /// The forward's target port.
    package let port: Service.Port
    /// The name in which a DHCP server has leased the address; nil if none has.
    package var lease: String?
    /// Whether an attempt to remove the forward has failed, so that it may stay for long.
    package var isStuck = false
    /// Whether the router has granted it. Otherwise it may never have been requested.
    package var isGranted = false
    /// Why another Service cannot have it.
    package var cause = ""
    /// How that can be resolved, and when.
    package var cure = ""

    /// Whether it justifies taking the address from a Service that has it already.
    package var justifiesEviction: Bool { isStuck && isGranted }

    /// A forward that is neither stuck nor granted.
    package init(service: ObjectKey, uid: String, address: IPAddress, port: Service.Port) {
        (self.service, self.uid, self.address, self.port) = (service, uid, address, port)
    }
}

import KubeWatch
import Wire

/// Why an address is never given to a Service, though a pool holds it. If a Service has such an address already, this
/// is what happens:
///
/// | it is | a Service that has it | it is announced by |
/// |---|---|---|
/// | a node's own, the gateway's, one of `hostAddresses` | gets another | nobody, as far as the Service goes |
/// | on a node beside its own | keeps it | that node |
/// | in another Service's externalIPs | keeps it | any node |
/// | an end of a subnet | keeps it | any node |
package enum ReservedAddress: Hashable, CustomStringConvertible, Sendable {
    /// The address is a node's own.
    case node(String)
    /// A node has it besides its own: another program, such as kube-vip or keepalived, has put it there.
    case leftover(LeftoverAddress, on: String)
    /// The address is in the `hostAddresses` of a node.
    case host(String)
    /// The address is the default gateway's.
    case gateway
    /// The address is in spec.externalIPs of a Service that is no load balancer: some other program, such as a
    /// Gateway's controller, handles it.
    case external(ObjectKey)
    /// The network address: the first address of a subnet (RFC 4291 section 2.6.1 for IPv6).
    case network(Prefix)
    /// The broadcast address of a subnet (RFC 919).
    case broadcast(Prefix)
    /// The address ends in .0 or .255, and this pool leaves such addresses out. Only a reason for messages: the pool
    /// does not hold the address.
    case buggy(pool: String)

    /// What it is, in words that complete "it is …".
    package var description: String {
        switch self {
        case .node(let name): "the address of node \"\(name)\""
        case .leftover(let leftover, on: let name):
            "configured as an extra address on node \"\(name)\" (remove it there with `\(leftover.removalCommand)`)"
        case .host(let name): "listed under hostAddresses in lbd.yaml on node \"\(name)\""
        case .gateway: "the default gateway's address"
        case .external(let key): "in the externalIPs of the Service \"\(key)\""
        case .network(let prefix): "the network address of \(prefix)"
        case .broadcast(let prefix): "the broadcast address of \(prefix)"
        case .buggy(let pool): "left out of the pool \"\(pool)\" by avoid-buggy-ips"
        }
    }

    /// Whether the user should correct it. That a pool runs to the end of a subnet is common, and does no harm.
    package var isMisconfiguration: Bool {
        switch self {
        case .node, .leftover, .gateway, .host: true
        case .network, .broadcast, .external, .buggy: false
        }
    }

    /// Whether a Service that has the address gets another.
    package var forcesReassignment: Bool {
        switch self {
        case .node, .gateway, .host: true
        case .leftover, .network, .broadcast, .external, .buggy: false
        }
    }
}

/// An address on an interface besides the node's own, for which its kernel replies.
package struct LeftoverAddress: Hashable, Sendable {
    /// The address with its prefix length there.
    package var prefix: Prefix
    /// The interface's name; nil if the node does not publish it.
    package var interface: String?

    /// The command that removes it.
    package var removalCommand: String { "ip address del \(prefix) dev \(interface ?? "INTERFACE")" }
}

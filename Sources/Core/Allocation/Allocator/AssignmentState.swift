import KubeWatch
import Wire

/// What the status of a Service means with the active pools.
enum AssignmentState: Hashable {
    /// No ingress.
    case vacant
    /// Addresses of the pools, at most one per family, and perhaps addresses of former networks beside them.
    case holds(AssignedAddresses)
    /// Anything else: more ingresses, a host name, a proxy's address, an address outside all pools, or one that is a
    /// node's own or the gateway's. Another controller wrote it, or the pools or the network have changed since.
    case foreign

    /// The most ingresses in a status that can be lbd's.
    private static let ingressLimit = 8

    init(of service: Service, in pools: Pools?, beside reserved: ReservedAddresses = ReservedAddresses()) {
        guard !service.ingress.isEmpty else {
            self = .vacant
            return
        }
        self = .foreign
        guard service.ingress.count <= Self.ingressLimit, let pools else { return }
        var holdings = AssignedAddresses()
        for entry in service.ingress {
            guard case .ip(let text) = entry, let address = IPAddress(text),
                reserved[address]?.forcesReassignment != true, holdings.classifyAndAddStatusAddress(address, in: pools)
            else { return }
        }
        self = .holds(holdings)
    }

    /// The addresses that lbd has given the Service.
    var assigned: AssignedAddresses {
        if case .holds(let holdings) = self { holdings } else { AssignedAddresses() }
    }

    /// The addresses that lbd has given the Service and that can be announced.
    var addresses: [IPAddress] { assigned.addresses }
}

/// The addresses that lbd has given a Service, each group as it is ordered in the status.
package struct AssignedAddresses: Hashable, Sendable {
    /// The addresses in use, at most one per family.
    package internal(set) var current: [IPAddress] = []
    /// Those that it has moved from, or is about to. They are announced as long as their network exists.
    package internal(set) var former: [IPAddress] = []
    /// Those whose host part is a pool's and whose network this node is not in.
    var gone: [IPAddress] = []

    /// Those that can be announced.
    package var addresses: [IPAddress] { former.isEmpty ? current : current + former }

    /// Adds one more address of a status. Returns whether lbd can have written it.
    fileprivate mutating func classifyAndAddStatusAddress(_ address: IPAddress, in pools: Pools) -> Bool {
        guard let pool = pools.pool(holding: address) else {
            gone.append(address)
            return pools.pool(withHostPartOf: address) != nil
        }
        let isSecond = current.contains { $0.family == address.family }
        if isSecond || pool.isDeprecatedAddress(address) {
            former.append(address)
            // A second address of a family can be lbd's only if it follows a network or a DHCP server. The first one in
            // the status is the one that the Service has moved to.
            return pool.isLeased && address.family == .ipv4 || pool.hosts.contains { $0.containsHostPart(of: address) }
        }
        current.append(address)
        return true
    }
}

import KubeWatch
import Wire

/// Why a Service gets no address, or not what it asks for.
enum AllocationFailure: Error, Hashable, CustomStringConvertible {
    case invalid(RequestError)
    case inNoPool(IPAddress)
    case notInPool(IPAddress, String)
    case otherNetwork(IPAddress, HostRange)
    case inUse(IPAddress, by: Occupant)
    case barred(IPAddress, Obstacle)
    case usedElsewhere(IPAddress, by: MACAddress)
    /// It is not known yet whether other hosts use these addresses.
    case unproven([IPAddress])
    /// No DHCP server has given the Service an address of this pool yet. The leader asks on this interface.
    case unleased(String, on: String?, isUnanswered: Bool)
    case unknownPool(String)
    /// The pool is for other Services, or it is not known yet whether it is for this one.
    case notForService(String)
    case noPool([AddressFamily])
    case noNetwork(String, HostRange)
    /// No node is in the network of this address or range of the pool.
    case outOfReach(String, pool: String)
    case exhausted(String?, [AddressFamily])
    /// One host answers for all addresses that are free.
    case answeredByOne(MACAddress)
    /// Another Service has the address that this one has in its status, and had it first.
    case duplicate(IPAddress, of: ObjectKey)
    /// Another controller writes the Service's status.
    case foreignStatus

    /// What is wrong, and what would help.
    var description: String {
        switch self {
        case .invalid(let error):
            error.description
        case .inNoPool(let address):
            "\(address) is in no pool"
        case .notInPool(let address, let pool):
            "\(address) is not in the pool \"\(pool)\""
        case .otherNetwork(let address, let hosts):
            hosts.network.map { "\(address) is not in \($0), the current network of \(hosts.interface)" }
                ?? "\(address) is not in any current network of \(hosts.interface)"
        case .inUse(let address, let occupant):
            "\(address) is in use by \(occupant)"
        case .barred(let address, let obstacle):
            "\(address) is \(obstacle)"
        case .usedElsewhere(let address, by: let station):
            "\(address) is used by another host, \(station)"
        case .unproven:
            "lbd is checking whether another host uses the address, which takes some seconds"
        case .unleased(let pool, on: _, isUnanswered: false):
            "waiting for a DHCP lease for the pool \"\(pool)\""
        case .unleased(let pool, on: let interface, isUnanswered: true):
            "no DHCP server offers an address for the pool \"\(pool)\"" + (interface.map { " on \($0)" } ?? "")
                + ": check that the router's DHCP server is on and has a free address"
        case .unknownPool(let pool):
            "there is no pool \"\(pool)\""
        case .notForService(let pool):
            "the pool \"\(pool)\" is reserved for other Services: check the IPAddressPool's serviceAllocation"
        case .noPool(let families):
            "no pool with auto-assign has \(families.words) addresses"
        case .noNetwork(let pool, let hosts):
            "the pool \"\(pool)\" follows the global IPv6 prefix of \(hosts.interface), but the leader has no such "
                + "prefix: check that the router advertises one"
        case .outOfReach(let addresses, let pool):
            "no node has an address in the network of \(addresses) (pool \"\(pool)\"), so no node could announce it: "
                + "correct the pool, or check `interfaces.include` in lbd.yaml"
        case .exhausted(let pool?, let families):
            "no free \(families.words) address in the pool \"\(pool)\""
        case .exhausted(nil, let families):
            "no free \(families.words) address in any pool with auto-assign"
        case .answeredByOne(let station):
            "the host \(station) answers ARP for every free address, probably by proxy ARP: disable proxy ARP on that "
                + "host, or set `addresses: {probe: false}` in lbd.yaml"
        case .duplicate(let address, of: let elder):
            "\(address) belongs to \"\(elder)\", which had it first"
        case .foreignStatus:
            "another controller writes its status: `kubectl describe service` shows what to do"
        }
    }
}

/// A Service that has an address which another one asks for.
struct Occupant: Hashable, CustomStringConvertible {
    var service: ObjectKey
    /// Why the two may not share it.
    var conflict: Sharing.Conflict
    /// The finalizers that its deletion waits for; empty unless it is being deleted.
    var finalizers: [String] = []

    /// Its name, and what would help.
    var description: String {
        let name = "\"\(service)\""
        guard !finalizers.isEmpty else {
            return conflict.advice.map { "\(name), and not shared: \($0)" } ?? name
        }
        let waitsFor = finalizers.map { "\"\($0)\"" }.joined(separator: ", ")
        return
            "\(name), which is being deleted and waits for \(finalizers.count == 1 ? "its finalizer" : "its finalizers") "
            + "\(waitsFor): start the responsible controller or, if it is gone for good, run: kubectl -n "
            + "\(service.namespace) patch service \(service.name) --type merge -p '{\"metadata\":{\"finalizers\":null}}'"
    }
}

extension [AddressFamily] {
    /// The families as messages name them; two are needed together, from one pool.
    fileprivate var words: String { map(\.rawValue).joined(separator: " and ") }
}

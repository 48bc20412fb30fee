import KubeWatch
import Wire

/// Why a Service gets no address, or not what it asks for.
enum AllocationFailure: Error, Hashable, CustomStringConvertible {
    case invalid(RequestError)
    /// `isLeasing`: a DHCP server assigns the addresses of its family, so there may be no pool to add it to.
    case inNoPool(IPAddress, isLeasing: Bool)
    case notInPool(IPAddress, String)
    case otherNetwork(IPAddress, HostRange)
    case inUse(IPAddress, by: Assignee)
    case reservedAddress(IPAddress, ReservedAddress)
    case usedElsewhere(IPAddress, by: MACAddress)
    /// The router may forward a port of the Service at this address, for another Service.
    case forwarded(ForwardedPort)
    /// It is not known yet whether other hosts use these addresses.
    case awaitingProbe([IPAddress])
    /// No DHCP server has leased an address of this pool to the Service yet. The leader requests it on this interface.
    case unleased(String, on: String?, isUnanswered: Bool)
    case unknownPool(String)
    /// The pool is for other Services, or it is not known yet whether it is for this one.
    case notForService(String)
    case noPool([AddressFamily])
    case noNetwork(String, HostRange)
    /// No node is in the network of this address or range of the pool.
    case outOfReach(String, pool: String)
    /// `barred`: why each address of the pool is unusable; empty if Services have some of them.
    case exhausted(String?, [AddressFamily], barred: [AllocationFailure])
    /// One host replies to the probes of all free addresses.
    case proxyARP(MACAddress)
    /// Another Service has the address that this one has in its status, and had it first.
    case duplicate(IPAddress, of: ObjectKey)
    /// Another controller writes the Service's status.
    case foreignStatus

    /// How many of a pool's unusable addresses a message lists.
    private static let listedReasonLimit = 3

    /// What is wrong and, unless the Service only has to wait, what would help.
    var description: String {
        switch self {
        case .awaitingProbe, .unleased(_, on: _, isUnanswered: false): cause
        default: "\(cause): \(remedy)"
        }
    }

    /// Whether other Services have the addresses.
    var isUsedByOtherServices: Bool {
        switch self {
        case .inUse, .exhausted: true
        default: false
        }
    }

    /// Whether the failure ends within seconds, so that a Service waits for the address that it prefers.
    var isTransient: Bool {
        switch self {
        case .awaitingProbe: true
        case .forwarded(let port): !port.isStuck
        default: false
        }
    }

    /// What is wrong.
    var cause: String {
        switch self {
        case .invalid(let error): error.cause
        case .inNoPool(let address, _): "\(address) is in no pool"
        case .notInPool(let address, let pool): "\(address) is not in the pool \"\(pool)\""
        case .otherNetwork(let address, let hosts):
            hosts.network.map { "\(address) is not in \($0), the current network of \(hosts.interface)" }
                ?? "\(address) is not in any current network of \(hosts.interface)"
        case .inUse(let address, let assignee): "\(address) is in use by \(assignee)"
        case .reservedAddress(let address, let reserved): "\(address) is \(reserved)"
        case .usedElsewhere(let address, by: let mac): "\(address) is used by another host, \(mac)"
        case .forwarded(let port): port.cause
        case .awaitingProbe: "lbd is checking whether another host uses the address, which takes some seconds"
        case .unleased(let pool, on: _, isUnanswered: false): "waiting for a DHCP lease for the pool \"\(pool)\""
        case .unleased(let pool, on: let interface, isUnanswered: true):
            "no DHCP server offers an address for the pool \"\(pool)\"" + (interface.map { " on \($0)" } ?? "")
        case .unknownPool(let pool): "there is no pool \"\(pool)\""
        case .notForService(let pool): "the pool \"\(pool)\" is reserved for other Services"
        case .noPool(let families): "no pool with auto-assign has \(families.words) addresses"
        case .noNetwork(let pool, let hosts):
            "the pool \"\(pool)\" follows the global IPv6 prefix of \(hosts.interface), but the leader has "
                + "no such prefix"
        case .outOfReach(let addresses, let pool):
            "no node has an address in the network of \(addresses) (pool \"\(pool)\"), so no node could announce it"
        case .exhausted(let pool?, let families, barred: []):
            "no free \(families.words) address in the pool \"\(pool)\""
        case .exhausted(let pool?, let families, let barred):
            "no \(families.words) address of the pool \"\(pool)\" can be used (\(Self.joinedCauses(of: barred)))"
        case .exhausted(nil, let families, _): "no free \(families.words) address in any pool with auto-assign"
        case .proxyARP(let mac): "the host \(mac) answers ARP for every free address, probably by proxy ARP"
        case .duplicate(let address, of: let firstAssignee):
            "\(address) belongs to \"\(firstAssignee)\", which had it first"
        case .foreignStatus: "another controller writes its status"
        }
    }

    private static func joinedCauses(of failures: [AllocationFailure]) -> String {
        let rest = failures.count > listedReasonLimit ? ["and \(failures.count - listedReasonLimit) more"] : []
        return (failures.prefix(listedReasonLimit).map(\.cause) + rest).joined(separator: "; ")
    }

    /// What would help.
    var remedy: String {
        switch self {
        case .invalid(let error): error.cure
        case .inNoPool(_, isLeasing: true):
            "add an IPAddressPool that contains it and an L2Advertisement, or remove the request and reserve the "
                + "Service's lease in the router"
        case .inNoPool: "add it to a pool, or request another address"
        case .notInPool: "request only addresses of that pool, or another pool"
        case .otherNetwork: "remove the request, so that the address follows the prefix"
        case .inUse(_, let assignee): assignee.cure
        case .reservedAddress(_, .buggy): "turn that off, or request another address"
        case .reservedAddress, .duplicate: "request another address"
        case .usedElsewhere: "give that host another address, or request another one"
        case .forwarded(let port): port.cure
        case .awaitingProbe: "check the leader's network link, and its journal"
        case .unleased: "check that the router's DHCP server is on and has a free address"
        case .unknownPool: "create it, or correct the annotation address-pool"
        case .notForService: "check the IPAddressPool's serviceAllocation"
        case .noPool: "add such a pool, or request a pool with the annotation metallb.io/address-pool"
        case .noNetwork: "check that the router advertises one"
        case .outOfReach: "correct the pool, or check `interfaces.include` in lbd.yaml"
        case .exhausted(_, _, barred: []): "add addresses, or delete a Service that you no longer need"
        case .exhausted: "add unused addresses to the pool"
        case .proxyARP: "disable proxy ARP on that host, or set `addresses: {probe: false}` in lbd.yaml"
        case .foreignStatus: "stop the other load balancer, such as k3s's ServiceLB; the Service's Events say how"
        }
    }

    /// The `remedy` as `lbd doctor` prints it after the `cause`, for the Service `key`.
    func doctorAdvice(for key: ObjectKey) -> Advice {
        let sentence = remedy.prefix(1).uppercased() + remedy.dropFirst()
        return switch self {
        case .inUse(_, let assignee) where !assignee.finalizers.isEmpty: Advice(sentence)
        case .forwarded: Advice(sentence)
        case .invalid, .inNoPool, .notInPool, .otherNetwork, .inUse, .reservedAddress, .duplicate, .usedElsewhere,
            .unknownPool, .noPool:
            Advice("\(sentence):", key.kubectlServiceCommand("edit"))
        case .awaitingProbe: Advice("\(sentence):", "journalctl -u lbd")
        case .foreignStatus: Advice("\(sentence):", key.kubectlServiceCommand("describe"))
        case .unleased: Advice("\(sentence), or use a pool of fixed addresses: see man lbd-pools.yaml.")
        case .noNetwork: Advice("Turn on IPv6 router advertisements in the router, or give the pool a fixed range.")
        case .notForService, .outOfReach, .exhausted: Advice("\(sentence): see man lbd-pools.yaml.")
        case .proxyARP: Advice("\(sentence).")
        }
    }
}

/// A Service that has an address which another one requests.
struct Assignee: Hashable, CustomStringConvertible {
    var service: ObjectKey
    /// Why the two may not share it.
    var conflict: Sharing.Conflict
    /// The finalizers that its deletion waits for; empty unless it is being deleted.
    var finalizers: [String] = []

    /// The Service's name, and why it blocks the address.
    var description: String {
        let name = "\"\(service)\""
        guard !finalizers.isEmpty else {
            return conflict.advice.map { "\(name), and not shared (\($0))" } ?? name
        }
        let waitsFor = finalizers.map { "\"\($0)\"" }.joined(separator: ", ")
        return "\(name), which is being deleted and waits for its finalizer\(finalizers.count == 1 ? "" : "s") "
            + waitsFor
    }

    /// What would help.
    var cure: String {
        guard !finalizers.isEmpty else {
            return "\(conflict.advice == nil ? "move that Service" : "correct that"), or request another address"
        }
        return
            "start the responsible controller or, if it is gone for good, run: kubectl -n \(service.namespace) patch "
            + "service \(service.name) --type merge -p '{\"metadata\":{\"finalizers\":null}}'"
    }
}

extension [AddressFamily] {
    /// The families as messages name them; two are needed together, from one pool.
    fileprivate var words: String { map(\.rawValue).joined(separator: " and ") }
}

import DHCP
import KubeWatch
import Wire

/// How the leader gets addresses from a DHCP server: see `DHCPLeases`.
extension Allocator {
    /// Whether there is a lease for a Service.
    enum LeaseState {
        case has(IPAddress)
        /// The lease was requested.
        case awaited
        /// No server offers one.
        case refused
    }

    /// The lease of `pool` for the Service `key`: that of its sharing key, unless it conflicts with another Service at
    /// that address; otherwise its own. A missing lease is requested.
    mutating func findOrRequestDHCPLease(inPool pool: String, for request: Request, of key: ObjectKey) -> LeaseState {
        let shared = request.sharing.key.isEmpty ? [] : ["key:\(request.sharing.key)"]
        for holder in shared + [dhcpLeases.holderNameForUnsharedLease(for: key)] {
            guard let address = dhcpLeases.entries[holder]?.address else {
                dhcpLeases.queueLeaseRequestIfNew(for: key, as: holder, pool: pool)
                return dhcpLeases.entries[holder]?.isUnanswered == true ? .refused : .awaited
            }
            if book.conflictingService(for: key, at: address, sharing: request.sharing) == nil { return .has(address) }
        }
        return .refused
    }

    /// Keeps the leases of the addresses that `service` has, also those that an earlier leader has got.
    mutating func keepDHCPLeasesAndDropExpired(_ holdings: AssignedAddresses, of service: Service, in turn: inout Turn)
    {
        for address in holdings.current where !mutations.contains(.abandonsLeases) {
            queueDHCPLeaseRequestIfNew(of: address, for: service)
        }
        for address in holdings.former {
            guard let pool = pools.dhcpPool(of: address) else { continue }
            dhcpLeases.recordReplacedAddress(address, of: pool.name, at: turn.now)
        }
        // An expired address leaves the status even if no other one can be assigned yet. A write of the successor
        // replaces this one.
        let former = holdings.former.filter { !dhcpLeases.isReplacedAddressExpired($0, at: turn.now) }
        guard former.count < holdings.former.count else { return }
        assignments.pending[service.metadata.key] = Assignments.Pending(
            base: service.metadata, addresses: holdings.current + former + holdings.gone, addressesToReport: [],
            replacesForeign: false)
    }

    /// Keeps the lease of `address`, which `service` has, if the address is from a DHCP pool.
    mutating func queueDHCPLeaseRequestIfNew(of address: IPAddress, for service: Service) {
        guard let pool = pools.dhcpPool(of: address) else { return }
        let key = service.metadata.key
        let holder = dhcpLeases.holder(of: address) ?? service.text(ofAnnotation: Service.leaseAnnotation)
        dhcpLeases.queueLeaseRequestIfNew(for: key, as: holder ?? key.description, pool: pool.name, preferring: address)
    }

    /// Adds the Service `key` to those that need the lease of `address`, if it has one. A new leader has not taken over
    /// the lease of a Service that is being deleted, so it finds that one in the history.
    mutating func joinExistingDHCPLease(of address: IPAddress, for key: ObjectKey) {
        guard let pool = pools.dhcpPool(of: address),
            let holder = dhcpLeases.holder(of: address) ?? dhcpLeases.history.holders[address]
        else { return }
        dhcpLeases.queueLeaseRequestIfNew(for: key, as: holder, pool: pool.name, preferring: address)
    }

    /// Releases the leases that no Service or port forward needs. Returns whether the leased addresses have changed.
    mutating func releaseUnusedDHCPLeases(for cluster: Cluster, in turn: inout Turn) -> Bool {
        guard isLeader, forwardedPorts.isComplete else { return false }
        var hasChanged = queueDHCPRequestsForPortForwards()
        let forwarded = Set(forwardedPorts.all.compactMap { dhcpLeases.holder(of: $0.address) ?? $0.lease })
        let (settings, pools, former) = (settings, pools, Set(dhcpLeases.former.keys))
        listServiceLBServices(of: cluster, in: &turn)
        let left: Set<ObjectKey> = serviceLB.services
        let hasReleased = dhcpLeases.releaseUnusedLeasesIfDue(keeping: forwarded, in: &turn) { key, entry in
            guard let service = cluster.services[key], settings.serves(service), !service.isBeingDeleted,
                !left.contains(key)
            else {
                return false
            }
            let held = service.ingressAddresses.filter { $0.family == .ipv4 && pools.pool(holding: $0) != nil }
            if let address = entry.address, held.contains(address) { return true }
            return held.allSatisfy(former.contains) && Self.wouldServiceAcceptDHCPAddress(service, in: pools)
        }
        for address in former.sorted() where dhcpLeases.isReplacedAddressExpired(address, at: turn.now) {
            let keys = book.assignees(of: address)
            if keys.isEmpty {
                dhcpLeases.forgetReplacedAddress(address)
                hasChanged = true
            }
            for key in keys { assignments.queue.append(key) }
        }
        return hasChanged || hasReleased
    }

    /// Whether a leased address would be what `service` asks for.
    private static func wouldServiceAcceptDHCPAddress(_ service: Service, in pools: Pools) -> Bool {
        guard case .success(let request) = service.parsedRequest(in: pools), request.families.contains(.ipv4),
            !request.addresses.contains(where: { $0.family == .ipv4 })
        else { return false }
        return pools.pools.contains { pool in
            pool.isLeased && !request.closedPools.contains(pool.name) && pool.matchesName(request.pool ?? pool.name)
        }
    }

    /// Handles a report of the DHCP client, and queues its Services. Returns whether the leased addresses changed.
    mutating func handleDHCPReport(_ report: DHCP.Client.Report, in turn: inout Turn) -> Bool {
        let services = dhcpLeases.handleClientReport(report, in: &turn)
        if case .granted(_, let address, _, _) = report {
            conflictDetection.allowReprobeIfUsed(.v4(address), at: turn.now)
        }
        if isLeader { for key in services.sorted() { assignments.queue.append(key) } }
        return !services.isEmpty
    }
}

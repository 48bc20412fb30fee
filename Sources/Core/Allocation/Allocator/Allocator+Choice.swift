import KubeWatch
import Wire

/// How addresses are chosen for a Service.
extension Allocator {
    /// Chooses the addresses for `request` of the Service `key`, all of one pool, in the order of its families. `kept`
    /// are addresses of one pool that it has and keeps. The others are those that it requests; else the first of the
    /// pool that it requests or already has an address of; else the first of the pools with auto-assign, those with
    /// `serviceAllocation` before others.
    mutating func chooseAddresses(
        for request: Request, keeping kept: [IPAddress] = [], of key: ObjectKey
    ) throws(AllocationFailure) -> [IPAddress] {
        var unproven: [IPAddress] = []
        for address in request.addresses where !kept.contains(address) {
            do throws(AllocationFailure) {
                try throwUnlessAssignable(address, for: request, of: key)
            } catch {
                guard case .awaitingProbe = error else { throw error }
                unproven.append(address)
            }
        }
        guard unproven.isEmpty else { throw .awaitingProbe(unproven) }
        let given = kept + request.addresses.filter { asked in !kept.contains { $0.family == asked.family } }
        if let first = given.first, let index = pools.pools.firstIndex(where: { $0.contains(first) }) {
            if let stray = given.first(where: { !pools.pools[index].contains($0) }) {
                throw .notInPool(stray, pools.pools[index].name)
            }
            return try chooseAddresses(inPoolAt: index, for: request, keeping: given, of: key)
        }
        if let name = request.pool {
            guard let index = pools.pools.firstIndex(where: { $0.matchesName(name) }) else { throw .unknownPool(name) }
            guard request.mayGetNewAddress(from: pools.pools[index]) else { throw .notForService(name) }
            return try chooseAddresses(inPoolAt: index, for: request, keeping: [], of: key)
        }
        return try chooseFromAutoAssignPools(for: request, of: key)
    }

    private mutating func chooseFromAutoAssignPools(
        for request: Request, of key: ObjectKey
    ) throws(AllocationFailure) -> [IPAddress] {
        var hasFamilies = false
        var half: [IPAddress]?
        var networkless: AllocationFailure?
        var outOfReach: AllocationFailure?
        var isReached = false
        var unusable: AllocationFailure?
        var isFull = false
        var closed: AllocationFailure?
        var awaited: AllocationFailure?
        for index in book.poolOrder where pools.pools[index].isAutoAssigned {
            let pool = pools.pools[index]
            guard request.mayGetNewAddress(from: pool) else {
                closed = closed ?? .notForService(pool.name)
                continue
            }
            hasFamilies = hasFamilies || request.families.allSatisfy(pool.supportsFamily)
            let found: [IPAddress]
            do throws(AllocationFailure) {
                found = try chooseAddresses(inPoolAt: index, for: request, keeping: [], of: key)
            } catch {
                switch error {
                case .awaitingProbe, .unleased(_, on: _, isUnanswered: false): throw error
                case .forwarded where error.isTransient: throw error
                case .unleased, .forwarded: awaited = awaited ?? error
                case .noNetwork: networkless = networkless ?? error
                case .outOfReach: outOfReach = outOfReach ?? error
                case .exhausted(_, _, let reasons):
                    let hasAll = request.families.allSatisfy { book.hasAssignableRange(inPoolAt: index, of: $0) }
                    isReached = isReached || hasAll
                    if reasons.isEmpty { isFull = isFull || hasAll } else { unusable = unusable ?? error }
                default: break
                }
                continue
            }
            if found.count == request.families.count { return found }
            // Prefer the primary family, then the earlier pool.
            if half?.first?.family != request.families.first,
                half == nil || found.first?.family == request.families.first
            {
                half = found
            }
        }
        if let half { return half }
        if let awaited { throw awaited }
        if let networkless { throw networkless }
        if let outOfReach, !isReached { throw outOfReach }
        if hasFamilies, let proxy = conflictDetection.proxyARPHost { throw .proxyARP(proxy) }
        if let unusable, !isFull { throw unusable }
        throw hasFamilies ? .exhausted(nil, request.families, barred: []) : closed ?? .noPool(request.families)
    }

    /// Completes `given` with the first address of this pool for each family of `request` that is missing.
    private mutating func chooseAddresses(
        inPoolAt index: Int, for request: Request, keeping given: [IPAddress], of key: ObjectKey
    ) throws(AllocationFailure) -> [IPAddress] {
        var lacking: [AddressFamily] = []
        var found: [IPAddress] = []
        var unproven: [IPAddress] = []
        for family in request.families {
            if let address = given.first(where: { $0.family == family }) {
                found.append(address)
                continue
            }
            switch findAvailableAddress(inPoolAt: index, of: family, for: request, of: key) {
            case .found(let address): found.append(address)
            case .unproven(let address): unproven.append(address)
            case .unleased(let isUnanswered):
                guard request.isSecondOptional, isUnanswered else {
                    throw .unleased(pools.pools[index].name, on: dhcpLeases.interface, isUnanswered: isUnanswered)
                }
                lacking.append(family)
            case .forwarded(let port):
                guard request.isSecondOptional, port.isStuck else { throw .forwarded(port) }
                lacking.append(family)
            case .nothing: lacking.append(family)
            }
        }
        // If a family that is needed has no address left, a probe for the other family would not help.
        guard unproven.isEmpty || !lacking.isEmpty && !request.isSecondOptional else { throw .awaitingProbe(unproven) }
        guard lacking.isEmpty || request.isSecondOptional && !found.isEmpty else {
            let pool = pools.pools[index]
            if lacking.contains(.ipv6), let hosts = pool.hosts.first(where: { $0.network == nil }) {
                throw .noNetwork(pool.name, hosts)
            }
            if let range = pool.ranges.first(where: { range in
                lacking.contains(range.family) && !book.hasAssignableRange(inPoolAt: index, of: range.family)
            }) {
                throw .outOfReach(range.description, pool: pool.name)
            }
            if let proxy = conflictDetection.proxyARPHost { throw .proxyARP(proxy) }
            for family in lacking {
                let reasons = unusableAddressReasons(inPoolAt: index, of: family)
                guard reasons.isEmpty else { throw .exhausted(pool.name, [family], barred: reasons) }
            }
            throw .exhausted(pool.name, lacking, barred: [])
        }
        return found
    }

    /// Why each address of `family` in an exhausted pool is unusable; empty if Services have some of them.
    private func unusableAddressReasons(inPoolAt index: Int, of family: AddressFamily) -> [AllocationFailure] {
        let pool = pools.pools[index]
        let reserved = book.reservedAddresses.entries(in: pool).filter { $0.address.family == family }
        let held = reserved.count { $0.reason.forcesReassignment && !book.assignees(of: $0.address).isEmpty }
        guard book.usedCounts[index][family] == held else { return [] }
        let used = conflictDetection.usedByOtherHosts.filter {
            $0.address.family == family && pool.contains($0.address) && book.reservedAddresses[$0.address] == nil
        }
        // Only the ends are checked for .0 and .255: a range with one in its middle has enough other reasons.
        let ends = pool.ranges.filter { $0.family == family }.flatMap { [$0.first, $0.last] }
        var reasons: [AllocationFailure] = reserved.map { .reservedAddress($0.address, $0.reason) }
        reasons += used.map { .usedElsewhere($0.address, by: $0.macAddress) }
        reasons += Set(ends).filter { !pool.canAssign($0) }.sorted().map {
            .reservedAddress($0, .buggy(pool: pool.name))
        }
        return reasons
    }

    /// Throws unless the Service `key` may have `address`.
    func throwUnlessAssignable(_ address: IPAddress, for request: Request, of key: ObjectKey) throws(AllocationFailure)
    {
        if let hosts = pools.hostRange(forOutdatedAddress: address) { throw .otherNetwork(address, hosts) }
        let pool: Pool = try request.validatedPool(containing: address, in: pools)
        guard request.mayGetNewAddress(from: pool) else { throw .notForService(pool.name) }
        if let reserved = book.reservedAddresses[address] { throw .reservedAddress(address, reserved) }
        if let assignee = book.conflictingAssignee(of: address, besides: key, sharing: request.sharing)
            ?? assignments.swaps.reservations.conflictingAssignee(of: address, besides: key, sharing: request.sharing)
        {
            throw .inUse(address, by: assignee)
        }
        if let port = forwardedPorts.conflictingForward(
            forUID: request.uid, withPorts: request.sharing.ports, at: address)
        {
            throw .forwarded(port)
        }
        guard pool.announcementProtocol == .bgp || book.subnets.contains(address) else {
            throw .outOfReach(address.description, pool: pool.name)
        }
        guard pool.isProbed, book.assignees(of: address).isEmpty, !conflictDetection.isFreeOrCannotBeProbed(address)
        else { return }
        if let macAddress = conflictDetection.conflictingHost(of: address) {
            throw .usedElsewhere(address, by: macAddress)
        }
        throw .awaitingProbe([address])
    }

    /// Whether the Service `key` may have `address`. Throws if the obstacle is transient, so that the Service waits.
    func isAssignable(_ address: IPAddress, for request: Request, of key: ObjectKey) throws(AllocationFailure) -> Bool {
        do throws(AllocationFailure) {
            try throwUnlessAssignable(address, for: request, of: key)
            return true
        } catch {
            if error.isTransient { throw error }
            return false
        }
    }

    /// The addresses that the Service `key` had before and may have again, for the families of `request` that are not
    /// in `kept`, the addresses that it has. All are of one pool.
    func reusablePreviousAddresses(
        for request: Request, of key: ObjectKey, keeping kept: [IPAddress]
    ) throws(AllocationFailure) -> [IPAddress] {
        var found: [IPAddress] = []
        for address in book.history.previousAddresses(of: key) where request.allows(address, in: pools) {
            let others = kept + found
            guard let pool = pools.pool(holding: address), !pool.isLeased || address.family == .ipv6,
                pool.isAutoAssigned || request.pool != nil,
                others.allSatisfy({ $0.family != address.family && pool.contains($0) })
            else { continue }
            if try isAssignable(address, for: request, of: key) { found.append(address) }
        }
        return found
    }

    /// The result of a search for an address.
    private enum SearchResult {
        case found(IPAddress)
        /// This address is usable unless another host has it, which is not known yet.
        case unproven(IPAddress)
        /// No DHCP server has leased one yet.
        case unleased(isUnanswered: Bool)
        /// The only free addresses have forwards such as this one.
        case forwarded(ForwardedPort)
        case nothing
    }

    /// The first address of a pool that can be shared, or else is free. Addresses that are not in the history come
    /// first, then the longest unused. A DHCP pool requests a lease instead of a free address.
    private mutating func findAvailableAddress(
        inPoolAt index: Int, of family: AddressFamily, for request: Request, of key: ObjectKey
    ) -> SearchResult {
        let pool = pools.pools[index]
        let place = { (address: IPAddress) -> (Int, UInt128) in
            (pool.ranges.firstIndex { $0.contains(address) } ?? .max, address.rawValue)
        }
        var unproven: [IPAddress] = []
        var forwarded: ForwardedPort?
        let (conflictDetection, forwardedPorts) = (conflictDetection, forwardedPorts)
        let reservations = assignments.swaps.reservations
        let isUsable = { (address: IPAddress) -> Bool in
            guard reservations.conflictingService(for: key, at: address, sharing: request.sharing) == nil else {
                return false
            }
            if let port = forwardedPorts.conflictingForward(
                forUID: request.uid, withPorts: request.sharing.ports, at: address)
            {
                forwarded = forwarded ?? port
                return false
            }
            guard pool.isProbed, !conflictDetection.isFreeOrCannotBeProbed(address) else { return true }
            if conflictDetection.conflictingHost(of: address) == nil { unproven.append(address) }
            return false
        }
        let shared = book.sharableAddresses(for: key, sharing: request.sharing)
            .filter { $0.family == family && pool.contains($0) && !pool.isDeprecatedAddress($0) }
            .filter { (try? throwUnlessAssignable($0, for: request, of: key)) != nil }
            .min { place($0) < place($1) }
        if let shared { return .found(shared) }
        if pool.isLeased, family == .ipv4 {
            switch findOrRequestDHCPLease(inPool: pool.name, for: request, of: key) {
            case .has(let address):
                return isUsable(address) ? .found(address) : forwarded.map(SearchResult.forwarded) ?? .unproven(address)
            case .awaited: return .unleased(isUnanswered: false)
            case .refused: return .unleased(isUnanswered: true)
            }
        }
        let free = book.firstFreeAddressNotInHistory(inPoolAt: index, of: family) { address in
            isUsable(address) ? true : unproven.count < ConflictDetection.probeAheadLimit ? false : nil
        }
        if let free { return .found(free) }
        if let address = unproven.first, avoidsPreviousAddresses { return .unproven(address) }
        if let address = book.freeAddressesInHistory(inPoolAt: index, of: family).first(where: isUsable) {
            return .found(address)
        }
        return unproven.first.map(SearchResult.unproven) ?? forwarded.map(SearchResult.forwarded) ?? .nothing
    }
}

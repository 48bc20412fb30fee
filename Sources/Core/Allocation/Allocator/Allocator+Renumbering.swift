import KubeWatch
import Wire

/// How Services move when the networks of their pools change: see `Renumbering`.
extension Allocator {
    // MARK: The successor of an address

    /// The address that replaces one of `service` in a network that is deprecated or gone. It is the one with the same
    /// host part; if that is taken, one to which Services have moved that shared the old address. It is of the same
    /// pool as `kept`, the addresses that `service` keeps.
    mutating func renumberedAddress(
        for request: Request, of service: Service, keeping kept: [IPAddress]
    ) throws(AllocationFailure) -> IPAddress? {
        let key = service.metadata.key
        let holdings = assignmentState(of: service).assigned
        for old in holdings.former + holdings.gone {
            let sharers = book.assignees(of: old).filter { $0 != key }
            let theirs = sharers.compactMap { book.entries[$0] }.flatMap { $0.held + $0.reserved }
            for successor in [pools.renumberedAddress(for: old)].compactMap({ $0 }) + theirs
            where successor.family == old.family && request.allows(successor, in: pools) {
                guard let pool = pools.pool(holding: successor), kept.allSatisfy(pool.contains) else { continue }
                if try isAssignable(successor, for: request, of: key) { return successor }
            }
        }
        return nil
    }

    // MARK: Former addresses

    /// The former addresses that stay in the status of a Service after its `current` ones, while they can be announced.
    func oldAddressesToKeep(
        of holdings: AssignedAddresses, beside current: [IPAddress], for request: Request, at now: Instant
    ) -> [IPAddress] {
        let former = holdings.former.filter { !dhcpLeases.isReplacedAddressExpired($0, at: now) }
        let old = (former + holdings.gone.filter { !shouldDropAddressOfLostNetwork($0, at: now) }).filter {
            request.families.contains($0.family)
        }
        return Array(old.filter { !current.contains($0) }.prefix(Renumbering.formerLimit))
    }

    /// Whether a Service keeps one of `holdings` whose network is gone, and waits for that network or for a successor.
    func keepsAddressOfLostNetwork(_ holdings: AssignedAddresses, for request: Request, at now: Instant) -> Bool {
        let asked = request.addresses.first { $0.family == .ipv6 }
        return request.families.contains(.ipv6)
            && holdings.gone.contains { address in
                let pool = pools.pool(withHostPartOf: address)
                return !shouldDropAddressOfLostNetwork(address, at: now) && (asked == nil || asked == address)
                    && (request.pool.map { pool?.matchesName($0) == true } ?? true)
            }
    }

    /// Whether to drop `address`, whose network this node is not in: it has a successor, and for a while no live node
    /// has been in the network.
    private func shouldDropAddressOfLostNetwork(_ address: IPAddress, at now: Instant) -> Bool {
        guard pools.renumberedAddress(for: address) != nil else { return false }
        let isMissed = renumbering.changedAt.map { $0.advanced(by: Renumbering.networkLossTimeout) <= now } ?? true
        return isMissed && !hasLiveNodeInNetwork(of: address)
    }

    /// Whether a live node is in the network of `address`.
    func hasLiveNodeInNetwork(of address: IPAddress) -> Bool {
        renumbering.networks.contains { !$0.hasUnknownNetworks && $0.mayHaveSubnet(containing: address) }
    }

    /// Schedules another check of the addresses in `gone` that may have to be dropped later.
    mutating func scheduleLostNetworkRecheck(of gone: [IPAddress], at now: Instant) {
        guard
            gone.contains(where: {
                pools.renumberedAddress(for: $0) != nil && !shouldDropAddressOfLostNetwork($0, at: now)
            })
        else { return }
        let changedAt = renumbering.changedAt ?? now
        let due = changedAt.advanced(by: Renumbering.networkLossTimeout)
        renumbering.reviewDue = .earlier(
            renumbering.reviewDue, due > now ? due : now.advanced(by: Renumbering.networkLossTimeout))
    }
}

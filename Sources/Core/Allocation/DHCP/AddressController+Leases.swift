import ARP
import DHCP
import KubeWatch
import Wire

/// What the DHCP server's reply means for an address that another host uses too.
package enum LeaseVerdict: Sendable {
    /// It is ours, or not leased at all: layer 2 may defend it.
    case ours
    /// The server is being asked.
    case pending
    /// It is the other host's. If `mustReassign`, this node is the leader and has yet to take it from its Services.
    case lost(mustReassign: Bool)
}

/// What layer 2 has to do after the DHCP server has been asked about an address.
package enum LeaseRequest: Sendable {
    /// Announce it once more, against the host with this MAC address.
    case defend(against: MACAddress)
    /// End its withdrawal.
    case restore
}

/// Which DHCP leases this node renews, and what follows if other hosts use their addresses: see `DHCPLeases`.
extension AddressController {
    /// A leased address about which the DHCP server has replied, or has not in time.
    package typealias EndedDispute = (address: IPAddress, macAddress: MACAddress?, isConfirmed: Bool)

    /// The Service that every cluster has from its first hour. Its uid tells one cluster from another.
    private static let apiService = ObjectKey(namespace: "default", name: "kubernetes")

    /// Whether there is a DHCP pool, or a lease that is left from one.
    package var usesDHCP: Bool { config.firstDHCPPool != nil || !allocator.dhcpLeases.isEmpty }

    /// Whether this node holds the lease of `address`, or of its successor.
    package func hasCurrentOrReplacedDHCPLease(for address: IPAddress) -> Bool {
        allocator.dhcpLeases.hasCurrentOrReplacedLease(for: address)
    }

    /// Handles what the DHCP client reports about a lease.
    package mutating func handleDHCPReport(_ report: DHCP.Client.Report, _ state: ObservedState, in turn: inout Turn) {
        if allocator.handleDHCPReport(report, in: &turn) { rebuildDHCPPoolsFromLeases(state, in: &turn) }
    }

    /// Has the leases verified if `report` shows that the gateway is back, since it may have lost them.
    package mutating func verifyDHCPLeasesIfGatewayReturned(_ report: Resolver.Report, at now: Instant) {
        allocator.dhcpLeases.verifyLeasesIfGatewayReturned(report, at: now)
    }

    /// Brings the leases up to date with the pools and the Services, and saves them.
    package mutating func refreshAndSaveDHCPLeaseHolders(
        _ state: ObservedState, store: inout SavedStateStore, in turn: inout Turn
    ) {
        let clusterID = state.cluster.services[Self.apiService]?.metadata.uid ?? ""
        allocator.dhcpLeases.clusterID = clusterID
        guard allocator.dhcpLeases.refreshCachedPoolsAndHistory(pools, and: state.cluster, in: turn) else { return }
        if allocator.dhcpLeases.moveLeasesOfRenamedPools() { rebuildDHCPPoolsFromLeases(state, in: &turn) }
        let holders = allocator.dhcpLeases.history.holders
        store.setDHCPLeases(Saved.Leases(clusterID: holders.isEmpty ? "" : clusterID, holders: holders), at: turn.now)
    }

    /// Keeps the leases that are this node's to renew, and gives back what nobody needs. The leader renews all. If
    /// there can be none, each node renews those of its `announced` addresses.
    package mutating func updateDHCPLeasesRenewedByThisNode(
        announced: [IPAddress: Announcement], isWithdrawn: (IPAddress) -> Bool, _ state: ObservedState,
        in turn: inout Turn
    ) {
        let isDisputed = !allocator.dhcpLeases.disputes.isEmpty
        if state.lifecycle.isOffline {
            allocator.dhcpLeases.clusterID = state.lastKnown.leases.clusterID
            selectDHCPInterface(state, in: &turn)
            renewOnlySavedDHCPLeases(ofAnnounced: announced, state.lastKnown, in: &turn)
            probeGatewayAndVerifyLeasesIfDue(state.gateways, isWithdrawn: isWithdrawn, in: &turn)
        } else if state.lifecycle.isCurrent, allocator.isLeader || state.cluster.preventsLeaderElection || isDisputed {
            selectDHCPInterface(state, in: &turn)
            if !allocator.isLeader { renewOnlyAnnouncedOrDisputedLeases(announced, state.cluster, in: &turn) }
            probeGatewayAndVerifyLeasesIfDue(state.gateways, isWithdrawn: isWithdrawn, in: &turn)
            if allocator.releaseUnusedDHCPLeases(for: state.cluster, in: &turn) {
                rebuildDHCPPoolsFromLeases(state, in: &turn)
            }
        } else {
            allocator.dhcpLeases.stopRenewingAll(in: &turn)
        }
        if allocator.dhcpLeases.popStoppedRenewingFlag() { rebuildDHCPPoolsFromLeases(state, in: &turn) }
    }

    private mutating func selectDHCPInterface(_ state: ObservedState, in turn: inout Turn) {
        let place = state.networks.dhcpInterface(
            nodeAddresses: state.nodeAddresses, gateways: Set(state.gateways.byInterface.keys))
        allocator.dhcpLeases.setInterface(
            place, name: place.flatMap { state.networks.interfaceName(of: $0.interfaceIndex) }, in: &turn)
    }

    private mutating func renewOnlySavedDHCPLeases(
        ofAnnounced announced: [IPAddress: Announcement], _ saved: Saved, in turn: inout Turn
    ) {
        var keys: Set<ObjectKey> = []
        for (address, holder) in saved.leases.holders.sorted(by: { $0.key < $1.key }) where announced[address] != nil {
            guard let pool = pools.dhcpPool(of: address), let key = saved.remembered[address]?.first else { continue }
            keys.insert(key)
            allocator.dhcpLeases.queueLeaseRequestIfNew(for: key, as: holder, pool: pool.name, preferring: address)
        }
        allocator.dhcpLeases.stopRenewing(allBut: keys, in: &turn)
    }

    /// Keeps the leases of all `announced` addresses while there can be no leader, else of the disputed ones.
    private mutating func renewOnlyAnnouncedOrDisputedLeases(
        _ announced: [IPAddress: Announcement], _ cluster: Cluster, in turn: inout Turn
    ) {
        let addresses = cluster.preventsLeaderElection ? Array(announced.keys) : allocator.dhcpLeases.disputes.addresses
        var keys: Set<ObjectKey> = []
        for address in addresses.sorted() where pools.dhcpPool(of: address) != nil {
            for key in announced[address]?.services ?? [] {
                keys.insert(key)
                guard let service = cluster.services[key] else { continue }
                let former = self.addressesAssigned(to: service).former
                if !former.contains(address) { allocator.queueDHCPLeaseRequestIfNew(of: address, for: service) }
                for old in former {
                    guard let pool = pools.dhcpPool(of: old) else { continue }
                    allocator.dhcpLeases.recordReplacedAddress(old, of: pool.name, at: turn.now)
                }
            }
        }
        allocator.dhcpLeases.stopRenewing(allBut: keys, in: &turn)
    }

    /// Probes the gateway and verifies the withdrawn leases, to find out whether the router has lost its leases.
    private mutating func probeGatewayAndVerifyLeasesIfDue(
        _ gateways: Gateways, isWithdrawn: (IPAddress) -> Bool, in turn: inout Turn
    ) {
        guard !allocator.dhcpLeases.entries.isEmpty, allocator.dhcpLeases.gateway.advanceProbeTimerIfDue(at: turn.now)
        else { return }
        if let index = allocator.dhcpLeases.place?.interfaceIndex, let address = gateways.byInterface[index]?.min() {
            allocator.dhcpLeases.gateway.sendProbe(to: ScopedAddress(address, on: index), in: &turn)
        }
        // The owner of such an address has seen a host that this node may never see.
        for address in allocator.dhcpLeases.entries.values.compactMap(\.address).filter(isWithdrawn).sorted() {
            allocator.dhcpLeases.openDisputeAndQueueVerification(of: address, claimedBy: nil, at: turn.now)
        }
        for address in allocator.dhcpLeases.former.keys.filter(isWithdrawn).sorted() {
            allocator.dhcpLeases.disputes.scheduleARPProbe(for: address, now: turn.now)
        }
    }

    // MARK: Other hosts

    /// Another `host` uses `address`. If that is leased to a Service, asks the DHCP server whose it is.
    package mutating func decideOrQueryDHCPLeaseOwner(
        of address: IPAddress, usedBy host: MACAddress, _ state: ObservedState, at now: Instant
    ) -> LeaseVerdict {
        let services = assignees(of: address).compactMap { state.cluster.services[$0] }
        guard state.lifecycle.isCurrent, !services.isEmpty, pools.dhcpPool(of: address) != nil else { return .ours }
        let isReplaced = services.contains { addressesAssigned(to: $0).former.contains(address) }
        guard allocator.dhcpLeases.isRefusedOrReplaced(address) || isReplaced else {
            allocator.dhcpLeases.openDisputeAndQueueVerification(of: address, claimedBy: host, at: now)
            return allocator.dhcpLeases.disputes.isAwaitingServerReply(for: address) ? .pending : .ours
        }
        allocator.dhcpLeases.disputes.removeDispute(over: address)
        return .lost(
            mustReassign: allocator.isLeader && !allocator.dhcpLeases.isReplacedAddressExpired(address, at: now))
    }

    /// Takes a leased `address` from its Services, because it is another `host`'s.
    package mutating func yieldLeasedAddress(
        _ address: IPAddress, to host: MACAddress, _ state: ObservedState, in turn: inout Turn
    ) {
        guard let pool = pools.dhcpPool(of: address) else { return }
        // Should the server offer the address again, it is probed first.
        _ = allocator.recordProbeResult(.used(by: host), for: address, at: turn.now)
        allocator.dhcpLeases.yieldToOtherHost(address, of: pool.name, at: turn.now)
        rebuildDHCPPoolsFromLeases(state, in: &turn)
    }

    /// Probes the addresses whose lease is lost, since the host that has one now may send nothing by itself.
    package mutating func sendARPProbesForLostDHCPLeases(_ state: ObservedState, in turn: inout Turn) {
        for address in allocator.dhcpLeases.disputes.popDueARPProbes(at: turn.now) where state.settings.probes {
            if let probe = state.networks.scopedToInterfaceInSubnet(address) { turn.emit(.network(.ask(probe))) }
        }
    }

    /// Removes and returns the disputes to pass to `resolveDHCPLeaseDispute`, ascending.
    package mutating func drainEndedDHCPLeaseDisputes(at now: Instant) -> [EndedDispute] {
        allocator.dhcpLeases.disputes.drainResolvedDisputes(at: now)
    }

    /// Keeps an address unless the server has refused it: clients know it, and the other host will be refused once it
    /// asks the server.
    package mutating func resolveDHCPLeaseDispute(
        _ dispute: EndedDispute, isWithdrawn: Bool, _ state: ObservedState, in turn: inout Turn
    ) -> LeaseRequest? {
        let address = dispute.address
        guard !allocator.dhcpLeases.isRefusedOrReplaced(address) else { return nil }
        guard isWithdrawn else { return dispute.macAddress.map(LeaseRequest.defend) }
        guard dispute.isConfirmed, allocator.isLeader, let pool = pools.dhcpPool(of: address) else { return nil }
        guard state.settings.withdraws else {
            let text = "the DHCP server confirms the lease of \(address): it is announced again"
            turn.log(.notice, .contested, text, address: address)
            return .restore
        }
        // The settings forbid to keep the address, and the router has others.
        _ = allocator.dhcpLeases.decline(address, in: &turn)
        allocator.dhcpLeases.yieldToOtherHost(address, of: pool.name, at: turn.now)
        rebuildDHCPPoolsFromLeases(state, in: &turn)
        return nil
    }
}

import ARP
import Allocation
import Membership
import Wire

/// Announces addresses by ARP and NDP, as MetalLB's speaker does, and agrees with the other nodes on each one's owner.
///
/// It reads the observed state, the membership and the allocation, which its functions get in that order.
package struct Layer2Speaker: Sendable {
    let nodeName: String
    var announcer = Announcer()
    var ownership: Ownership
    var conflicts = AddressConflicts()
    var ownerProbes = OwnerProbes()

    /// A speaker that announces nothing yet.
    package init(_ settings: Settings, mutations: Mutation) {
        nodeName = settings.nodeName
        ownership = Ownership(
            nodeName: settings.nodeName, requestID: UInt32(truncatingIfNeeded: settings.instance),
            failsBack: settings.election.failsBack, mutations: mutations)
    }

    /// When something may be due although no event comes.
    package var nextDeadlines: [Instant?] {
        announcer.shares.nextDeadlines + [
            announcer.backlog.pacer.dueAt, conflicts.nextDeadline, ownerProbes.nextDeadline, ownership.firstDueAt,
            ownership.replyCheck.dueAt, ownership.sync.dueAt, ownership.sync.hostAddressHold.peerWaitDeadline,
            ownership.exchange.stateDue, ownership.exchange.releaseNotices.nextDeadline,
            ownership.exchange.replies.nextDeadline, ownership.affinityFailback.nextDeadline,
            ownership.moves.nextDeadline,
        ]
    }

    /// The invariants that its state violates. Always empty after an event.
    package var invariantViolations: [String] { announcer.violations + ownership.records.violations }

    // MARK: What this node announces

    /// The addresses that this node announces.
    package var announcements: [IPAddress: Announcement] { announcer.current }

    /// Whether this node announces `address`.
    package func isAnnouncing(_ address: IPAddress) -> Bool { announcer.current[address] != nil }

    /// Since when this node has announced `address`.
    package func announcementStart(of address: IPAddress) -> Instant? { announcer.since[address] }

    /// How many Services it announces.
    package var serviceCount: Int { announcer.serviceCount }

    /// Whether clients send it traffic: it announces an address, or has a part of a share.
    package var receivesTraffic: Bool { announcer.servedCount > 0 }

    /// The interfaces on which it announces, ascending.
    package var interfaces: [UInt32] { announcer.countByInterface.keys.sorted() }

    /// Whether no node announces `address` because another host uses it.
    package func isWithdrawn(_ address: IPAddress) -> Bool { ownership.isConflicted(address) }

    /// The same as a closure. One that captured the speaker would copy all of it.
    package var withdrawnPredicate: (IPAddress) -> Bool { makeOwnerPredicate(for: OwnerRecord.conflicted) }

    /// Tests whether the owner record of an address names `owner`.
    package func makeOwnerPredicate(for owner: String) -> (IPAddress) -> Bool {
        { [records = ownership.records] in records[$0]?.owner == owner }
    }

    /// The node that the owner record of `address` names, alive or not.
    func recordedOwner(of address: IPAddress) -> String? { ownership.records[address]?.owner }

    /// All nodes that owner records name.
    package var recordedOwners: [String] { ownership.records.digests.keys.filter(OwnerRecord.namesRealNode) }

    /// The node that announces `address`; nil if none can.
    package func owner(
        of address: IPAddress, _ state: ObservedState, _ nodes: ClusterMembership, _ allocation: AddressController
    ) -> String? {
        guard !isAnnouncing(address) else { return nodeName }
        return candidates(for: address, state, nodes, allocation).flatMap {
            ownership.recordedOrExpectedOwner(of: address, among: $0)
        }
    }

    // MARK: What this node publishes

    /// Everything that the other nodes need to rank this one in an election.
    package func ownAttributes(_ state: ObservedState, _ nodes: ClusterMembership, _ allocation: AddressController)
        -> NodeAttributes
    {
        guard !nodes.mustNotAnnounce else { return .noNetwork }
        let settings = state.settings
        var attributes = nodes.ownNetworkAndHealthAttributes(state)
        attributes.isWireless =
            settings.election.putsWiredFirst && state.networks.isWirelessOnly(for: allocation.poolRanges)
        attributes.chosenInterfaces = state.networks.usableInterfaceNames(among: allocation.selectedInterfaces)
        attributes.followsPods = settings.followsPods
        attributes.supportsHandover = ownership.handovers.isSupported
        attributes.waitsForStalledOwner = true
        attributes.shareOffer = announcer.shares.offer
        // An address on an interface expires without the daemon.
        if settings.hasCluster, !settings.bearsAddresses {
            attributes.macAddresses = state.networks.announcingMACAddresses
        }
        if !state.lifecycle.isLeaving,
            ownership.sync.hostAddressHold.isOver || state.hostAddresses.all.contains(where: isAnnouncing)
        {
            attributes.hostAddresses = state.hostAddresses.checkVerdicts
        }
        return attributes
    }

    /// Has heartbeats sent on the interfaces on which clients reach this node.
    package mutating func updateHeartbeatInterfaces(
        _ state: ObservedState, _ nodes: ClusterMembership, in turn: inout Turn
    ) {
        announcer.updateHeartbeatInterfaces(
            adding: receivesTraffic ? [] : nodes.idleHeartbeatInterfaces(state.networks), in: &turn)
    }

    // MARK: Restarts

    /// Announces what the previous daemon did. Until the lists are complete, only the interfaces' state can end that.
    package mutating func inheritAddresses(from handover: RestartHandover, in turn: inout Turn) {
        for (address, share) in handover.shares.sorted(by: { $0.key < $1.key }) {
            announcer.shares.applyShare(share, for: address, in: &turn)
        }
        guard !handover.claims.isEmpty else { return }
        for (address, claims) in Dictionary(grouping: handover.claims, by: \.address).sorted(by: { $0.key < $1.key }) {
            // The lists will add the Services, whose Kubernetes Events the previous daemon has sent.
            let interfaces = Set(claims.map(\.interfaceIndex)).sorted()
            let change = announcer.setAnnouncementAndDiffInterfaces(
                Announcement(interfaces: interfaces), for: address, at: turn.now)
            for index in change.taken { turn.emit(.network(.take(ScopedAddress(address, on: index)))) }
            if let epoch = handover.epochs[address], epoch > 0, epoch <= OwnerRecord.maximumEpoch {
                ownership.restoreOwnRecord(for: address, epoch: epoch)
            }
        }
        let count = announcer.current.count
        turn.log(
            .info, .addressesKept, "announcing \(count) address\(count == 1 ? "" : "es") as before the restart",
            node: nodeName)
    }

    /// What this daemon leaves to the next one if it ends now.
    package func makeRestartHandover(routed: RestartHandover.Routed?, at now: Instant) -> RestartHandover {
        let claims = announcer.current.flatMap { address, announcement in
            announcement.interfaces.map { ScopedAddress(address, on: $0) }
        }
        let epochs = announcer.current.keys.compactMap { address in
            ownership.records[address].map { (address, $0.epoch) }
        }
        var handover = RestartHandover(
            claims: claims.sorted(), epochs: Dictionary(uniqueKeysWithValues: epochs), routed: routed, leftAt: now)
        handover.shares = announcer.shares.current
        return handover
    }
}

import Allocation
import Membership
import Wire

/// The owner records in a message or in the gossip's state.
package struct ReceivedOwnerRecords: Sendable {
    fileprivate let entries: OwnerRecords.Entries
    /// The node that has sent them; nil for the gossip.
    package let sender: String?

    /// Decodes them; nil if the bytes are not valid.
    package init?(_ bytes: ArraySlice<UInt8>, from sender: String?) {
        var reader = ByteReader(bytes)
        guard let entries = try? OwnerRecords.decode(from: &reader) else { return nil }
        (self.entries, self.sender) = (entries, sender)
    }

    /// Whether the sender says that it owns an address.
    package var hasClaimBySender: Bool { entries.contains { $0.record.owner == sender } }
}

/// How the nodes agree on the owners: they exchange owner records, and a node that may have missed some asks for all.
extension Layer2Speaker {
    /// After a longer pause of this daemon, the others may have taken it for dead.
    private static let pauseLimit = Duration.milliseconds(120)

    // MARK: Receiving

    /// The records in the gossip state of another member; nil if they are the same as this node's.
    package func peerRecordsIfDifferent(inGossipState state: [UInt8]) -> ReceivedOwnerRecords? {
        ownership.exchange.recordBytesIfDifferent(inGossipState: state).flatMap { ReceivedOwnerRecords($0, from: nil) }
    }

    /// Merges `records` into this node's, and marks the addresses whose owner changes.
    package mutating func mergeOwnerRecords(
        _ records: ReceivedOwnerRecords, _ state: ObservedState, _ nodes: ClusterMembership,
        _ allocation: AddressController, in turn: inout Turn
    ) {
        ownership.records.evictUnusedIfFull { allocation.isAssigned($0) || state.hostAddresses.includes($0) }
        for (address, record) in claimsToReject(among: records.entries, state, nodes, allocation) {
            guard ownership.overrideClaimOnce(record, to: address, now: turn.now) else { continue }
            turn.log(
                .notice, .addressTaken,
                "keeping \(address): node \"\(record.owner)\" has claimed it while it was cut off from this one",
                address: address, node: nodeName)
        }
        let isContested = ownership.mergeRecordsAndSendBackNewer(
            records.entries, from: records.sender, isAnnouncing: { announcer.current[$0] != nil }, in: &turn)
        // The clients must learn the right node. After a partition that is not decided yet.
        if isContested, !records.entries.contains(where: { nodes.mayHaveClaimsRejected(by: $0.record.owner) }) {
            turn.emit(.network(.announceAll))
        }
    }

    /// The claims from a partition in which this node went on serving the clients. They are read at once: a read
    /// between two changes may copy the whole speaker, and thousands of those would delay the heartbeats.
    private func claimsToReject(
        among entries: OwnerRecords.Entries, _ state: ObservedState, _ nodes: ClusterMembership,
        _ allocation: AddressController
    ) -> OwnerRecords.Entries {
        guard !ownership.isResyncing, !state.lifecycle.isLeaving else { return [] }
        return entries.filter { address, record in
            nodes.shouldRejectOwnershipClaims(of: record.owner) && ownership.wouldLose(address, to: record)
                // The connections that the claimant has fetched depend on it.
                && !ownership.handovers.recipients.contains(record.owner)
                && isAnnouncing(address)
                && candidates(for: address, state, nodes, allocation)?.contains(nodeName) == true
        }
    }

    /// The heartbeats of the node `name` show that it has other records: requests them.
    package mutating func requestRecordsOnDigestMismatch(
        from name: String, _ nodes: ClusterMembership, in turn: inout Turn
    ) {
        if nodes.table.hosts[name]?.reachability == .unreachable {
            ownership.concedeOverdueRejectedClaims(to: name, in: &turn)
        }
        ownership.exchange.requestRecordsUnlessInCooldown(from: name, requestID: ownership.sync.requestID, in: &turn)
    }

    /// The node `name` has replied. It is not asked again at once, unless its records turn out to be news.
    package mutating func startSyncRequestCooldown(for name: String, at now: Instant) {
        ownership.exchange.updateRequestCooldown(for: name, replyHadNews: false, at: now)
    }

    /// Records a reply to the sync request `id`. Returns false if that is an old one, whose reply may lack takeovers.
    package mutating func recordSyncReplyIfCurrent(to id: UInt32) -> Bool {
        guard id == ownership.sync.requestID else { return false }
        ownership.sync.recordSyncReply()
        return true
    }

    /// The API server has delivered something new, so this node's view counts against new owners again.
    package mutating func confirmOwnersAndMarkDisputed(in turn: inout Turn) {
        turn.markAddressesToReconcile(Array(ownership.unconfirmed.confirmAllAndDrainDisputed()))
    }

    /// Whether an address waits for that.
    package var awaitsViewConfirmation: Bool { !ownership.unconfirmed.disputed.isEmpty }

    // MARK: Sending

    /// Sends the node `name` all owner records.
    package mutating func replyToSyncRequest(_ id: UInt32, from name: String, in turn: inout Turn) {
        ownership.exchange.replyToSyncRequest(id, from: name, with: ownership.records, in: &turn)
    }

    /// Repeats the notices of released addresses, and continues long replies.
    package mutating func sendDueReleasesAndSyncReplies(in turn: inout Turn) {
        ownership.exchange.sendDueReleaseNotices(in: &turn)
        ownership.exchange.sendDueSyncReplies(in: &turn)
    }

    /// Sends the other nodes this node's new claims, and updates the digests in its heartbeats.
    package mutating func publishOwnerRecords(in turn: inout Turn) {
        ownership.publishClaimsAndDigests(announcedCount: announcer.servedCount, in: &turn)
    }

    // MARK: The start

    /// Asks for the owner records. Until they come, this node takes no Service's address that it did not have.
    package mutating func beginServiceAddressHold(at now: Instant) {
        ownership.startFailbackTimer(at: now)
        ownership.sync.beginServiceStartupHold(at: now)
    }

    /// The same for `hostAddresses`.
    package mutating func beginHostAddressHold(at now: Instant) { ownership.sync.beginHostAddressStartupHold(at: now) }

    /// Lets this node take the addresses of Services once it knows their owners, or that it is alone.
    package mutating func endServiceAddressHoldIfReady(_ table: NodeTable, in turn: inout Turn) {
        let isAlone = !table.hasLiveLbdNodes(besides: nodeName)
        if ownership.sync.endServiceHoldIfReady(
            isAlone: isAlone, hasUnjoinedDaemons: table.hasUnjoinedDaemons, at: turn.now)
        {
            turn.markAllAddressesForReconcile()
        }
    }

    /// The same for `hostAddresses`. Returns whether the hold has ended just now.
    package mutating func endHostAddressHoldIfReady(_ nodes: ClusterMembership, at now: Instant) -> Bool {
        guard ownership.sync.endHostAddressHoldIfReady(isAlone: !nodes.table.hasHeardPeers, at: now) else {
            return false
        }
        ownership.startFailbackTimer(at: now)
        return true
    }

    /// Reacts to the nodes that have joined since `before`.
    package mutating func reannounceAndSyncIfNodesJoined(
        from before: NodeTable, to table: NodeTable, in turn: inout Turn
    ) {
        // A node that was cut off may have announced this node's addresses on its side.
        if table.hasNewNodes(since: before) { announceAllAgain(in: &turn) }
        if table.hasOwnerRecordPeers(besides: nodeName), !before.hasOwnerRecordPeers(besides: nodeName) {
            ownership.sync.expediteRequestForNewPeers(at: turn.now)
        }
        endServiceAddressHoldIfReady(table, in: &turn)
    }

    // MARK: A resync

    /// Whether this node announces nothing until it has learnt what became of its addresses.
    package var isResyncing: Bool { ownership.isResyncing }

    /// Whether other nodes may have taken this node's addresses while its daemon did not run for `pause`.
    package func mayHaveLostAddresses(during pause: Duration, _ state: ObservedState, _ nodes: ClusterMembership)
        -> Bool
    {
        guard pause > Self.pauseLimit else { return false }
        // A daemon announces inherited addresses before it knows which nodes exchange records.
        return ownership.sync.serviceHold.isOver ? hasPeerThatMayTakeOver(state, nodes) : nodes.table.hasPeers
    }

    private func hasPeerThatMayTakeOver(_ state: ObservedState, _ nodes: ClusterMembership) -> Bool {
        nodes.hasRecordPeers || !state.hostAddresses.isEmpty && !nodes.table.heardAttributes.isEmpty
    }

    /// Stops replying to ARP and NDP, and asks all nodes for their owner records.
    package mutating func pauseRepliesAndBeginResync(in turn: inout Turn) {
        if !ownership.isResyncing { turn.emit(.network(.answer(false))) }
        ownership.sync.beginResync(at: turn.now)
        ownership.requestRecordsFromAllPeers(in: &turn)
    }

    /// Gives the other side of a partition the time to reject this node's claims and send its own. Otherwise clients
    /// would be led here for a moment, and their connections reset.
    package mutating func deferResyncEndAfterPartition(at now: Instant) {
        ownership.sync.quietUntil = now.advanced(by: HostState.heartbeatTime)
    }

    /// Whether a resync is running that a reply ends now.
    package func wouldReplyEndResync(at now: Instant) -> Bool { ownership.sync.wouldReplyEndResync(at: now) }

    /// Marks the addresses whose time has come. Returns whether the resync or a startup hold has to be checked.
    package mutating func markDueAddressesAndPopSyncTimer(in turn: inout Turn) -> Bool {
        turn.markAddressesToReconcile(ownership.drainAddressesToReevaluate(at: turn.now))
        return ownership.sync.popTimerIfDue(at: turn.now)
    }

    /// Prolongs a resync that is overdue, if a reply may still come. Returns true if it has to end instead.
    package mutating func extendResyncElseShouldEnd(
        _ state: ObservedState, _ nodes: ClusterMembership, at now: Instant
    ) -> Bool {
        guard let until = ownership.sync.resyncDeadline, until <= now else { return false }
        // A switch, or this node's own kernel, may carry nothing for a while after the cable is back.
        let hasPeer = nodes.table.hasHeardPeers && hasPeerThatMayTakeOver(state, nodes) && !nodes.isAlone
        return !(nodes.isCheckingIsolation || hasPeer) || !ownership.sync.extendResyncIfAllowed(at: now)
    }

    /// Asks all nodes for their owner records again, if a resync or a startup hold still waits for them.
    package mutating func repeatSyncRequestIfNeeded(in turn: inout Turn) {
        if ownership.sync.scheduleRequestRetryIfNeeded(at: turn.now) { ownership.requestRecordsFromAllPeers(in: &turn) }
    }

    /// Ends the resync. Returns the addresses that other nodes have taken meanwhile, ascending.
    package mutating func endResyncAndListLostAddresses() -> [IPAddress] {
        ownership.sync.endResync()
        return announcer.current.keys.filter(ownership.isOwnedByOther).sorted()
    }

    /// Replies to ARP and NDP again, and announces all addresses.
    package func resumeAnnouncing(in turn: inout Turn) {
        turn.emit(.network(.answer(true)))
        announceAllAgain(in: &turn)
    }
}

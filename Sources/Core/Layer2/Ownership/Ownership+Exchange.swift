import Membership
import Wire

/// The owner records of other daemons.
extension Ownership {
    /// Asks all other daemons for their owner records.
    func requestRecordsFromAllPeers(in turn: inout Turn) {
        exchange.sendMessage(.syncRequest(id: sync.requestID), to: .group, in: &turn)
    }

    /// Merges the records of `sender` (nil for the gossip), marks the changed addresses and sends back newer records.
    /// Returns whether the sender may have announced an address that this node `isAnnouncing`.
    mutating func mergeRecordsAndSendBackNewer(
        _ entries: OwnerRecords.Entries, from sender: String?, isAnnouncing: (IPAddress) -> Bool, in turn: inout Turn
    ) -> Bool {
        if let sender { exchange.releaseNotices.removeAcknowledged(by: sender, records: entries) }
        let own: OwnerRecords.Entries = entries.compactMap { address, _ in
            records[address].flatMap { $0.owner == nodeName && isAnnouncing(address) ? (address, $0) : nil }
        }
        let (changed, outdated) = mergePeerRecords(entries, at: turn.now)
        turn.markAddressesToReconcile(changed)
        let lost = own.filter { records[$0.address] != $0.record }
        for case (let owner?, let group) in Dictionary(grouping: lost, by: { records[$0.address]?.owner }) {
            exchange.releaseNotices.enqueue(group, forNewOwner: owner, at: turn.now)
        }
        exchange.sendDueReleaseNotices(in: &turn)
        if let sender, !changed.isEmpty || !outdated.isEmpty {
            exchange.updateRequestCooldown(for: sender, replyHadNews: true, at: turn.now)
            exchange.sendRecords(outdated, to: .member(sender), in: &turn)
        }
        return outdated.contains { isAnnouncing($0.address) }
    }
}

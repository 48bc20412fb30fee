import ClusterState
import Membership
import Wire

/// The owner records of other daemons.
extension Ownership {
    /// Asks all other daemons for their owner records.
    func askGroup(in turn: inout Turn) {
        exchange.post(.wanted(question: synchronization.question), to: .group, in: &turn)
    }

    /// Merges the records of `sender` (nil for the gossip), marks the changed addresses and sends back newer records.
    /// Returns whether the sender may have announced an address that this node `isAnnouncing`.
    mutating func receive(
        _ entries: Registers.Entries, from sender: String?, isAnswering isAnnouncing: (IPAddress) -> Bool, in turn: inout Turn
    ) -> Bool {
        if let sender { exchange.concessions.answered(by: sender, with: entries) }
        let own: Registers.Entries = entries.compactMap { address, _ in
            registers[address].flatMap { $0.owner == nodeName && isAnnouncing(address) ? (address, $0) : nil }
        }
        let (changed, outdated) = merge(entries, at: turn.now)
        turn.mark(changed)
        let lost = own.filter { registers[$0.address] != $0.register }
        for case (let owner?, let group) in Dictionary(grouping: lost, by: { registers[$0.address]?.owner }) {
            exchange.concessions.add(group, to: owner, at: turn.now)
        }
        exchange.tellConcessions(in: &turn)
        if let sender, !changed.isEmpty || !outdated.isEmpty {
            exchange.note(answerOf: sender, isNews: true, at: turn.now)
            exchange.send(outdated, to: .member(sender), in: &turn)
        }
        return outdated.contains { isAnnouncing($0.address) }
    }
}

import ClusterState
import Membership
import Wire

/// The registers of other daemons.
extension Ownership {
    /// Asks all other daemons for their registers.
    func askGroup(in turn: inout Turn) {
        exchange.post(.wanted(question: synchronization.question), to: .group, in: &turn)
    }

    /// Merges the registers of `sender`, nil for the gossip, and marks the addresses that have changed. `isAnswering`
    /// says which addresses this node answers for. Returns whether the sender may have announced one of them.
    mutating func receive(
        _ entries: Registers.Entries, from sender: String?, isAnswering: (IPAddress) -> Bool, in turn: inout Turn
    ) -> Bool {
        if let sender { exchange.concessions.answered(by: sender, with: entries) }
        let own: Registers.Entries = entries.compactMap { address, _ in
            registers[address].flatMap { $0.owner == nodeName && isAnswering(address) ? (address, $0) : nil }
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
        return outdated.contains { isAnswering($0.address) }
    }
}

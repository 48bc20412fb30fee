import Membership
import Wire

/// Which node owns an address. The daemons exchange these records. A node that takes an address over increments its
/// epoch.
struct OwnerRecord: Hashable {
    /// The highest epoch. No address changes hands that many times: a larger number is an error or an attack.
    static let maximumEpoch: UInt64 = 1 << 48

    /// The owner of an address that no Service has any more. When a Service has it again, the first node in its order
    /// takes it.
    static let noOwner = ""
    /// The owner of an address that another host keeps using, so that no node announces it. No node has this name.
    static let conflicted = "?"

    /// Whether `owner` is a node's name, and neither of the two above.
    static func namesRealNode(_ owner: String) -> Bool { owner != noOwner && owner != conflicted }

    /// How often the address has changed hands.
    var epoch: UInt64
    /// The node that took it.
    var owner: String

    /// Whether this record wins against `other`, both for `address`. The higher epoch wins; if they are equal, the
    /// owner that comes first in the address's hash order. So all daemons reach the same result, whichever record
    /// arrives first.
    func wins(over other: OwnerRecord, for address: IPAddress, _ mutations: Mutation = []) -> Bool {
        guard epoch == other.epoch else { return (epoch > other.epoch) != mutations.contains(.prefersEarlier) }
        guard owner != other.owner, !mutations.contains(.prefersFirstReceived) else { return false }
        return Election.sortedByHash([owner, other.owner], for: address.description).first == owner
    }
}

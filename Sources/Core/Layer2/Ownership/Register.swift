import ClusterState
import Membership
import Wire

/// Which node owns an address. The daemons tell each other. A node that takes an address over counts its epoch up by
/// one.
struct Register: Hashable {
    /// The highest epoch. No address changes hands that many times: a larger number is a mistake, or malice.
    static let maximumEpoch: UInt64 = 1 << 48

    /// The owner of an address that no Service has any more. When a Service has it again, the first node in its order
    /// takes it.
    static let nobody = ""
    /// The owner of an address that another host persists in using: no node answers for it. No node has such a name.
    static let contested = "?"

    /// Whether `owner` is a node's name, and neither of the two above.
    static func isNode(_ owner: String) -> Bool { owner != nobody && owner != contested }

    /// How often the address has changed hands.
    var epoch: UInt64
    /// The node that took it.
    var owner: String

    /// Whether this register wins against `other`, both for `address`. The higher epoch wins; if they are equal, the
    /// owner that comes first in the address's order. So all daemons come to the same result, whichever register
    /// reaches them first.
    func prevails(over other: Register, at address: IPAddress, _ mutations: Mutation = []) -> Bool {
        guard epoch == other.epoch else { return (epoch > other.epoch) != mutations.contains(.prefersEarlier) }
        guard owner != other.owner, !mutations.contains(.prefersFirstHeard) else { return false }
        return Election.order([owner, other.owner], for: address.description).first == owner
    }
}

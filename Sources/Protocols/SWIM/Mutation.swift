/// Bugs that the simulation puts into a `GossipProtocol` to see whether it finds them. The daemon has none of them.
package struct Mutation: OptionSet, Sendable {
    /// The mutations, a bit each.
    package let rawValue: UInt8

    /// The mutations of these bits.
    package init(rawValue: UInt8) {
        self.rawValue = rawValue
    }

    /// The node does not refute what others say about it.
    package static let neverRefutes = Mutation(rawValue: 1)
}

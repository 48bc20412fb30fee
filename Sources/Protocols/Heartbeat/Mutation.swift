/// Bugs that the simulation puts into an `Instance` to see whether it finds them. The daemon has none of them.
package struct Mutation: OptionSet, Sendable {
    /// The mutations, a bit each.
    package let rawValue: UInt8

    /// The mutations of these bits.
    package init(rawValue: UInt8) {
        self.rawValue = rawValue
    }

    /// A node counts as silent although no other node was asked.
    package static let asksNobody = Mutation(rawValue: 1)
    /// An owner does not beat.
    package static let neverBeats = Mutation(rawValue: 2)
}

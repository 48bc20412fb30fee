/// Bugs that the simulation puts into a `FailureDetector` to see whether it finds them. The daemon has none of them.
package struct Mutation: OptionSet, Sendable {
    /// The mutations, a bit each.
    package let rawValue: UInt8

    /// The mutations of these bits.
    package init(rawValue: UInt8) { self.rawValue = rawValue }

    /// An overdue node counts as unreachable without any probe.
    package static let skipsProbes = Mutation(rawValue: 1)
    /// An owner sends no heartbeats.
    package static let sendsNoHeartbeats = Mutation(rawValue: 2)
}

import KubeWatch

/// Counts the Services that are announced, each once, however many addresses it has.
package struct ServiceTally: Sendable {
    private var counts: [ObjectKey: Int] = [:]

    /// None so far.
    package init() {}

    /// How many Services there are.
    package var count: Int { counts.count }

    /// Replaces the `old` Services of one address by the `new` ones.
    package mutating func replace(_ old: [ObjectKey], by new: [ObjectKey]) {
        for key in new { counts[key, default: 0] += 1 }
        for key in old {
            let left = (counts[key] ?? 0) - 1
            counts[key] = left > 0 ? left : nil
        }
    }
}

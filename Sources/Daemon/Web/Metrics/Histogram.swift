import Wire

/// How long something took, counted by ranges.
struct Histogram: Hashable {
    /// The upper ends of the ranges in seconds, ascending. The last range has no end.
    let bounds: [Double]
    /// How many values there were in each range with an end.
    private(set) var buckets: [UInt64]
    /// How many values there were.
    private(set) var count: UInt64 = 0
    /// Their sum in seconds.
    private(set) var sum = 0.0

    /// An empty histogram with these ranges.
    init(bounds: [Double]) {
        self.bounds = bounds
        buckets = bounds.map { _ in 0 }
    }

    /// Counts `duration`.
    mutating func observe(_ duration: Duration) {
        let seconds = Double(duration.nanoseconds) / 1e9
        if let range = bounds.firstIndex(where: { seconds <= $0 }) { buckets[range] += 1 }
        count += 1
        sum += seconds
    }
}

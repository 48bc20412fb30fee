/// Spaces notifications out once the nodes together have sent twelve within an hour. Times are seconds since 1970
/// began, so that the count survives a boot.
struct HourlyLimit {
    private static let count: Int = 12
    private static let pauseSeconds: Int = 300

    /// When the last ones were sent, ascending.
    private var times: [Int]

    /// Continues with a `row`.
    init(_ row: [String]) {
        times = row.compactMap { Int($0) }.filter((0..<1 << 40).contains).sorted().suffix(Self.count)
    }

    /// For the state file; nil if there is nothing to keep.
    var row: [String]? { times.isEmpty ? nil : times.map(String.init) }

    /// Until when further news is collected.
    var pausesUntil: Int { times.count < Self.count ? 0 : (times.last ?? 0) + Self.pauseSeconds }

    /// Counts a notification.
    mutating func record(at now: Int) { times = (times.filter { now - $0 < 3_600 } + [now]).suffix(Self.count) }

    /// A board without a battery boots with an earlier time, which must not prolong the pause.
    mutating func clamp(to now: Int) { times = times.map { min($0, now) } }
}

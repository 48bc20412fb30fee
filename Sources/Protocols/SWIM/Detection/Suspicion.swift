internal import Wire

/// A suspicion against a member, which is declared dead at `deadline` unless it refutes. Each other member that also
/// suspects it brings the deadline nearer, from the longest time to the shortest (Lifeguard).
struct Suspicion {
    private let start: Instant
    private let minimum: Duration
    private let maximum: Duration
    /// How many confirmations bring the time down to `minimum`.
    private let expected: Int
    /// The members that suspect it. The first one does not count as a confirmation.
    private var accusers: Set<String>
    private(set) var deadline: Instant

    /// A suspicion that `accuser` raises in a group of `count` members.
    init(by accuser: String, members count: Int, stretch: Double, timing: Timing, at now: Instant) {
        // As many confirmations as the multiplier has beyond two; none if the group is too small, since neither this
        // node nor the suspect confirms anything.
        let wanted = timing.suspicionMultiplier - 2
        expected = count - 2 < wanted ? 0 : max(0, wanted)
        minimum = timing.suspicionMinimum(members: count) * stretch
        maximum = minimum * max(1, timing.suspicionMaximumMultiplier)
        start = now
        accusers = [accuser]
        deadline = now.advanced(by: expected == 0 ? minimum : maximum)
    }

    /// Whether `accuser` suspects the member.
    func isShared(by accuser: String) -> Bool { accusers.contains(accuser) }

    /// Records a confirmation. Returns false if it is not new, or not needed.
    mutating func confirm(by accuser: String) -> Bool {
        guard accusers.count <= expected, accusers.insert(accuser).inserted else { return false }
        let share = Logarithm.natural(Double(accusers.count)) / Logarithm.natural(Double(expected + 1))
        let time = maximum - (maximum - minimum) * share
        deadline = start.advanced(by: max(minimum, time))
        return true
    }

    /// Gives the suspect the shortest time once more, because this process was stopped.
    mutating func postpone(at now: Instant) {
        deadline = max(deadline, now.advanced(by: minimum))
    }
}

/// The armed timers of a loop, with their times in nanoseconds of the boot clock. They are few, and a search of one
/// small array touches less memory than a heap would.
struct TimerList {
    struct Entry {
        // A timer removes itself before it is deallocated.
        let timer: Unmanaged<Timer>
        let priority: Int64
        /// From when it may fire.
        let earliest: Int64
        /// When the process has to wake for it.
        let latest: Int64
    }

    private var entries: [Entry] = []

    /// Adds `entry`, in place of an earlier one for the same timer.
    mutating func insert(_ entry: Entry) {
        if let index = index(of: entry.timer) {
            entries[index] = entry
        } else {
            entries.append(entry)
        }
    }

    mutating func remove(_ timer: Unmanaged<Timer>) {
        if let index = index(of: timer) { remove(at: index) }
    }

    /// How long the process may sleep from `now`, as epoll_wait(2) takes it: in milliseconds, and -1 without a limit.
    func sleepMilliseconds(at now: Int64) -> Int32 {
        var wake = Int64.max
        for entry in entries {
            guard now < entry.earliest else { return 0 }
            wake = min(wake, entry.latest)
        }
        // Rounded up, so that the process does not wake too early.
        return entries.isEmpty ? -1 : Int32(clamping: (wake - now - 1) / 1_000_000 + 1)
    }

    /// The timers that may fire at `now`.
    func due(at now: Int64) -> [Timer] {
        entries.filter { $0.earliest <= now }.map { $0.timer.takeUnretainedValue() }
    }

    /// Removes and returns the most urgent timer that may fire at `now`.
    mutating func popDue(at now: Int64) -> Timer? {
        var best: (index: Int, rank: (Int64, Int64))?
        for (index, entry) in entries.enumerated() where entry.earliest <= now {
            let rank = (entry.priority, entry.latest)
            if best.map({ rank < $0.rank }) ?? true { best = (index, rank) }
        }
        guard let index = best?.index else { return nil }
        defer { remove(at: index) }
        return entries[index].timer.takeUnretainedValue()
    }

    private func index(of timer: Unmanaged<Timer>) -> Int? {
        entries.firstIndex { $0.timer.toOpaque() == timer.toOpaque() }
    }

    private mutating func remove(at index: Int) {
        entries.swapAt(index, entries.count - 1)
        entries.removeLast()
    }
}

internal import Glibc
public import System

/// Feeds a watchdog as long as the loop turns and none of its sources is stuck. A source without work is not stuck, for
/// example the connection to a server that does not answer.
public final class Watchdog {
    /// How often the watchdog is fed within its limit. A source counts as stuck after two looks.
    private static let looksPerLimit = 4

    private let loop: Loop
    private let interval: Duration
    private let feed: () -> Void
    private let onChange: ([String]) -> Void
    private var progress = Progress()
    private var stuck: [String] = []
    private var timer: Timer?

    /// Calls `feed` several times within `limit` from now on, unless a source is stuck. `onChange` gets the files that
    /// asked for the stuck sources, ascending, whenever this list changes. The list is empty once all sources go on.
    ///
    /// - Throws: `Errno` if the loop takes no timer.
    public init(
        loop: Loop, limit: Duration, feed: @escaping () -> Void, onChange: @escaping ([String]) -> Void
    ) throws(Errno) {
        self.loop = loop
        self.feed = feed
        self.onChange = onChange
        interval = limit / Self.looksPerLimit
        // With the same priority as all others: with a lower one it could starve although the others do not.
        let timer = try loop.timer { [unowned self] in checkProgress() }
        self.timer = timer
        timer.arm(at: loop.now)
    }

    private func checkProgress() {
        timer?.arm(at: loop.now.advanced(by: interval))
        let found = progress.stuckOwners(among: loop.sources.snapshot(at: loop.now))
        if found.isEmpty { feed() }
        guard found != stuck else { return }
        stuck = found
        onChange(found)
    }
}

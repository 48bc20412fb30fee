internal import CLinux
public import System
internal import Wire

/// Gives memory that was freed back to the kernel. malloc does so by itself only at the heap's end, so that a daemon
/// would keep all that a long list or a large page once took.
public final class HeapTrimmer {
    /// A block of this size is mapped on its own, and goes back to the kernel when it is freed.
    private static let largeBlockBytes: Int32 = 128 << 10

    private let loop: Loop
    private let period: Duration
    private var timer: Timer?

    /// Trims the heap (malloc_trim(3)) every `period`, up to a tenth of it late. That takes a millisecond at most with
    /// thousands of Services. Call this before other threads start.
    ///
    /// - Throws: `Errno` if the loop takes no timer.
    public init(loop: Loop, period: Duration = .seconds(60)) throws(Errno) {
        self.loop = loop
        self.period = period
        // One heap for all threads: malloc_trim gives back less of a heap that belongs to another thread.
        mallopt(M_ARENA_MAX, 1)
        // Otherwise malloc raises the threshold when the first large block is freed, and the copies of large tables
        // then stay in the heap until the next trim.
        mallopt(M_MMAP_THRESHOLD, Self.largeBlockBytes)
        timer = try loop.timer(slack: period / 10) { [unowned self] in trim() }
        arm()
    }

    private func trim() {
        malloc_trim(0)
        arm()
    }

    private func arm() {
        timer?.arm(at: loop.now.advanced(by: period))
    }
}

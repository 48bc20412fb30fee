internal import CLinux
internal import CSystemd
internal import Glibc
public import System
public import Wire

/// The process's one event loop (sd-event(3)). Everything runs on the thread that calls `run`. Handlers run to
/// completion; of several that are ready at once, those with a lower `priority` number run first. The `owner` is the
/// file that asks for a source, by which a `Watchdog` names one that is stuck.
///
/// The loop waits for timers by the timeout of its sleep, and runs them itself if nothing else is ready. An idle daemon
/// wakes mostly for timers, and sd-event with its timerfd would take a fifth of each such wake-up.
public final class Loop {
    let event: OpaquePointer
    let sources = SourceList()
    /// sd-event's epoll descriptor, which is ready when one of the sources' descriptors is.
    private let descriptor: Int32
    /// Whether sd-event has found nothing to do, and waits for `sd_event_wait`.
    private var isWaiting = false
    private var exitStatus: Int32?

    /// A loop without sources.
    ///
    /// - Throws: `Errno` if the kernel gives no epoll descriptor.
    public init() throws(Errno) {
        var created: OpaquePointer?
        try check(sd_event_new(&created), "create the event loop")
        guard let created else { throw Errno(EINVAL, "create the event loop") }
        event = created
        descriptor = sd_event_get_fd(created)
    }

    deinit {
        sd_event_unref(event)
    }

    /// The boot clock now.
    public var now: Instant {
        var time = timespec()
        clock_gettime(CLOCK_BOOTTIME, &time)
        return Instant(nanoseconds: Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec))
    }

    /// The monotonic clock now, in microseconds: what the service manager wants beside RELOADING=1.
    public var monotonicMicroseconds: UInt64 {
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC, &time)
        return UInt64(time.tv_sec) * 1_000_000 + UInt64(time.tv_nsec) / 1000
    }

    /// Calls `handler` whenever `descriptor` is ready for one of `interest`, until the source is released. The
    /// descriptor is borrowed: release the source before closing it.
    public func watch(
        _ descriptor: Int32, for interest: Readiness, priority: Int64 = 0, owner: String = #fileID,
        _ handler: @escaping (Readiness) -> Void
    ) throws(Errno) -> IOSource {
        try IOSource(self, descriptor, interest, priority, owner: owner, handler)
    }

    /// A timer that is not armed yet. It may fire a millisecond late, and by `slack` more, so that the process need not
    /// wake for it alone if it wakes for something else by then.
    public func timer(
        priority: Int64 = 0, slack: Duration = .zero, owner: String = #fileID, _ handler: @escaping () -> Void
    ) throws(Errno) -> Timer {
        try Timer(self, priority, slack: slack, owner: owner, handler)
    }

    /// Calls `handler` for each arrival of `signal`. The signal's default action is blocked in this thread and in those
    /// that it starts later.
    public func watch(
        signal: Int32, owner: String = #fileID, _ handler: @escaping () -> Void
    ) throws(Errno) -> SignalSource {
        try SignalSource(self, signal, owner: owner, handler)
    }

    /// Calls `handler` with the name of each entry of the folder `path` that is written, moved or removed.
    public func watch(
        folder path: String, owner: String = #fileID, _ handler: @escaping (String) -> Void
    ) throws(Errno) -> FolderSource {
        try FolderSource(self, path, owner: owner, handler)
    }

    /// A call that runs at the loop's next turn after each `schedule`.
    public func deferred(
        priority: Int64 = 0, owner: String = #fileID, _ handler: @escaping () -> Void
    ) throws(Errno) -> Deferred {
        try Deferred(self, priority, owner: owner, handler)
    }

    /// Waits until something is ready and runs its handler. For callers that wait for one thing and do not use `run`.
    public func turn() throws(Errno) {
        if !isWaiting {
            queueDueTimers()
            sources.hasNewDeferredCall = false
            guard try check(sd_event_prepare(event), "run the event loop") == 0 else { return try dispatch() }
            isWaiting = true
        }
        if !sources.hasNewDeferredCall, sleepUntilTimer() {
            sources.timers.popDue(at: now.nanoseconds)?.fire()
            return
        }
        isWaiting = false
        queueDueTimers()
        if try check(sd_event_wait(event, 0), "run the event loop") > 0 { try dispatch() }
    }

    /// Sleeps until a timer is due. Returns false if a descriptor is ready first, or the process was stopped meanwhile.
    private func sleepUntilTimer() -> Bool {
        var ready = epoll_event()
        // All descriptors are level-triggered, so sd-event gets the same event again.
        return epoll_wait(descriptor, &ready, 1, sources.timers.sleepMilliseconds(at: now.nanoseconds)) == 0
    }

    /// Passes the timers that are due to sd-event, which orders them among the other sources that are ready.
    private func queueDueTimers() {
        let now = now.nanoseconds
        while let timer = sources.timers.popDue(at: now) { timer.enqueue() }
    }

    private func dispatch() throws(Errno) {
        try check(sd_event_dispatch(event), "run the event loop")
    }

    /// Runs handlers until `exit` is called. Returns the status that `exit` was given.
    public func run() throws(Errno) -> Int32 {
        while true {
            if let exitStatus { return exitStatus }
            try turn()
        }
    }

    /// Makes `run` return `status` after the handler that runs now.
    public func exit(_ status: Int32) {
        exitStatus = status
    }
}

/// Returns the result of an sd-event call, or throws the error that it stands for.
@discardableResult
func check(_ result: Int32, _ action: @autoclosure () -> String) throws(Errno) -> Int32 {
    guard result >= 0 else { throw Errno(-result, action()) }
    return result
}

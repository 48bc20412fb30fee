internal import CSystemd
internal import Glibc
internal import System
public import Wire

/// A one-shot timer on the boot clock as an event source of a `Loop`.
public final class Timer {
    /// Enabled only while the timer is due and waits for its turn among other sources.
    let source: EventSource
    private let list: SourceList
    private let priority: Int64
    private let slackNanoseconds: Int64
    private let handler: () -> Void
    private var isQueued = false

    init(
        _ loop: Loop, _ priority: Int64, slack: Duration, owner: String, _ handler: @escaping () -> Void
    ) throws(Errno) {
        self.handler = handler
        self.priority = priority
        slackNanoseconds = max(0, slack.nanoseconds)
        list = loop.sources
        source = EventSource(loop, owner: owner)
        let context = Unmanaged.passUnretained(self).toOpaque()
        // A time that has passed, and an accuracy other than 0, which would stand for 250 ms.
        try check(
            sd_event_add_time(
                loop.event, &source.pointer, CLOCK_BOOTTIME, 0, 1,
                { _, _, context in
                    guard let context else { return 0 }
                    Unmanaged<Timer>.fromOpaque(context).takeUnretainedValue().fire()
                    return 0
                }, context),
            "create a timer")
        try source.setPriority(priority)
        sd_event_source_set_enabled(source.pointer, Int32(SD_EVENT_OFF))
    }

    deinit {
        list.timers.remove(Unmanaged.passUnretained(self))
    }

    /// Lets the timer fire once at `instant`, or at once if that has passed. Replaces an earlier instant.
    public func arm(at instant: Instant) {
        dequeue()
        list.timers.insert(
            TimerList.Entry(
                timer: Unmanaged.passUnretained(self), priority: priority, earliest: instant.nanoseconds,
                latest: instant.advanced(byNanoseconds: slackNanoseconds).nanoseconds))
    }

    /// The same, but a millisecond after `now` at the earliest. Sources of a lower priority would never run beside a
    /// timer that is due again whenever its handler ends.
    public func arm(at instant: Instant, yieldingFrom now: Instant) {
        arm(at: max(instant, now.advanced(by: .milliseconds(1))))
    }

    /// Forgets the instant.
    public func disarm() {
        dequeue()
        list.timers.remove(Unmanaged.passUnretained(self))
    }

    /// Runs the handler.
    func fire() {
        isQueued = false
        source.runs &+= 1
        // The handler may release the timer.
        withExtendedLifetime(self) { handler() }
    }

    /// Has sd-event run the handler.
    func enqueue() {
        isQueued = true
        sd_event_source_set_enabled(source.pointer, Int32(SD_EVENT_ONESHOT))
    }

    private func dequeue() {
        guard isQueued else { return }
        isQueued = false
        sd_event_source_set_enabled(source.pointer, Int32(SD_EVENT_OFF))
    }
}

import KubeWatch
import Wire

/// The Kubernetes Events that wait to be written: at most 1,024, sent in bursts of up to 500 and at 50 a second on
/// average. They are only informational, so one that overflows the queue or that the server refuses is dropped.
struct KubernetesEventQueue {
    private static let capacity = 1_024
    private static let burst = 500
    private static let interval = Duration.milliseconds(20)
    /// The most bytes of a message that every version of the Events API accepts.
    private static let messageLimitBytes = 1_024

    private struct QueuedEvent {
        var event: EventRecord
        var isRetry: Bool
    }

    private var waiting: [QueuedEvent] = []
    private var head = 0
    /// A token bucket: each Event sent adds `interval`, and the distance to the present is the remaining burst.
    private var paidUntil: Instant?
    private var pausedUntil: Instant?
    /// The Events that were sent a second time; a third time is not tried.
    private var retried: Set<EventRecord> = []

    private mutating func appendUnlessFull(_ entry: QueuedEvent) {
        guard waiting.count - head < Self.capacity else { return }
        waiting.append(entry)
    }

    /// Queues the Events of this turn, and sends as many as the rate limit allows.
    mutating func enqueueAndSendDueEvents(through outbox: inout Outbox, in turn: inout Turn) {
        for var event in turn.drainKubernetesEvents() {
            event.message = printable(event.message, limit: Self.messageLimitBytes)
            appendUnlessFull(QueuedEvent(event: event, isRetry: false))
        }
        guard head < waiting.count else { return }
        if let pausedUntil, turn.now < pausedUntil { return }
        pausedUntil = nil
        let floor = turn.now.advanced(by: Self.interval * -Self.burst)
        var paid = max(paidUntil ?? floor, floor)
        while head < waiting.count, outbox.hasRoomForEvent, paid.advanced(by: Self.interval) <= turn.now {
            let entry = waiting[head]
            head += 1
            paid = paid.advanced(by: Self.interval)
            if entry.isRetry { retried.insert(entry.event) }
            outbox.send(.event(entry.event), for: .event, in: &turn)
        }
        paidUntil = paid
        if head == waiting.count {
            waiting = []
            head = 0
        }
    }

    mutating func requeueOnceIfServerBusy(_ event: EventRecord, _ outcome: Outcome, in turn: inout Turn) {
        let wasRepeated = retried.remove(event) != nil
        guard case .busy(let after) = outcome, !wasRepeated else { return }
        pausedUntil = turn.now.advanced(by: after ?? .seconds(1))
        appendUnlessFull(QueuedEvent(event: event, isRetry: true))
    }

    /// When to call `enqueueAndSendDueEvents` next.
    var nextDeadline: Instant? {
        guard head < waiting.count else { return nil }
        let payable = paidUntil?.advanced(by: Self.interval)
        guard let payable, let pausedUntil else { return payable ?? pausedUntil }
        return max(payable, pausedUntil)
    }
}

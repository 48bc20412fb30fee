/// Events that wait while another one is handled. Carrying out a directive may cause the next event at once, but a
/// state machine handles one at a time.
///
/// ```
/// mailbox.append(event)
/// while let event = mailbox.begin() {
///     for directive in machine.handle(event) { carryOut(directive) }
///     mailbox.end()
/// }
/// ```
public struct Mailbox<Event> {
    // Inlinable: a generic type from another module would cost more than the handling of many an event.

    /// The most events for which memory is kept. After a larger burst it is given back.
    @usableFromInline static var keptCount: Int { 64 }

    @usableFromInline var waiting: [Event] = []
    @usableFromInline var next = 0
    /// Whether an event is being handled.
    @inlinable public var isBusy: Bool { isBegun }
    @usableFromInline var isBegun = false

    /// A mailbox in which nothing waits.
    @inlinable public init() {}

    /// Adds an event after all that wait.
    @inlinable public mutating func append(_ event: Event) {
        waiting.append(event)
    }

    /// The next event; nil if none waits or one is being handled. Call `end` once it is handled.
    @inlinable public mutating func begin() -> Event? {
        guard !isBegun, next < waiting.count else { return nil }
        isBegun = true
        next += 1
        return waiting[next - 1]
    }

    /// The same as `append` and `begin`, but an event that need not wait is not stored.
    @inlinable public mutating func begin(with event: Event) -> Event? {
        guard !isBegun, waiting.isEmpty else {
            append(event)
            return begin()
        }
        isBegun = true
        return event
    }

    /// Records that the event from `begin` has been handled.
    @inlinable public mutating func end() {
        isBegun = false
        guard next > 0, next == waiting.count else { return }
        waiting.removeAll(keepingCapacity: next <= Self.keptCount)
        next = 0
    }

    /// Drops all waiting events.
    @inlinable public mutating func removeAll() {
        waiting = []
        next = 0
    }
}

public import Wire

/// Keeps track of the machine's links and addresses through rtnetlink (RFC 3549). A dump of the links and then one of
/// the addresses fill a new table, so that nothing stays in it whose removal was missed. After that, notifications
/// change the table, until messages are lost and the dumps start again.
public struct Monitor: Sendable {
    /// What happens to a monitor.
    public enum Event: Hashable, Sendable {
        /// The socket is open and receives the notifications; the first event.
        case started
        /// A datagram from the kernel.
        case received(ArraySlice<UInt8>)
        /// Messages were lost: ENOBUFS, or a datagram that did not fit its buffer.
        case overrun
        /// The instant of the last `Directive.wake` has come; also harmless at any other time.
        case timer
    }

    /// What a monitor asks of its shell.
    public enum Directive: Hashable, Sendable {
        /// Send this to the kernel.
        case request([UInt8])
        /// `interfaces` may have changed. Never before the first dump is complete.
        case changed
        /// A link's frames take another path: announce every address anew, on all links. The kernel reports this for a
        /// bond and the VLANs on it, but not for a bridge that has the bond as a port. Never before the first dump is
        /// complete.
        case notifyPeers
        /// Send `Event.timer` at this instant; replaces the instant asked for before.
        case wake(at: Instant)
        /// Report this error; the monitor recovers by itself.
        case failed(NetLinkError)
    }

    /// How long a dump may take before it is asked for again.
    static let dumpTimeout = Duration.seconds(5)
    /// How long to wait after the kernel refused a dump.
    static let retryDelay = Duration.seconds(1)
    /// How many dumps may follow one another without a pause while the kernel's tables change during them.
    static let repeatsAtOnce = 8
    /// How long to pause after `repeatsAtOnce` dumps.
    static let repeatDelay = Duration.milliseconds(100)

    /// The number of malformed messages, which were dropped.
    public private(set) var malformedMessages: UInt64 = 0
    /// Whether the first dump is complete.
    public private(set) var isComplete = false

    private var table = Table()
    private var dump: Dump?
    private var sequence: UInt32 = 0
    private var repeats = 0
    /// When to start a dump, unless the current one has ended by then.
    private var dumpAt: Instant?

    /// A monitor that knows nothing yet.
    public init() {}

    /// Every interface, ascending by index; empty until `isComplete`.
    public var interfaces: [Interface] { table.interfaces }

    /// Handles an event and returns what to do about it, in order.
    public mutating func handle(_ event: Event, at now: Instant, using rng: inout PRNG) -> [Directive] {
        switch event {
        case .started:
            return startDump(at: now)
        case .received(let datagram):
            return receive(datagram, at: now)
        case .overrun:
            return overrun(at: now)
        case .timer:
            guard let dumpAt else { return [] }
            guard now >= dumpAt else { return [.wake(at: dumpAt)] }
            let unanswered = dump.map { [Directive.failed(.unanswered(request: $0.subject))] } ?? []
            return unanswered + startDump(at: now)
        }
    }

    private mutating func startDump(at now: Instant) -> [Directive] {
        sequence &+= 1
        dump = Dump(sequence: sequence)
        return [.request(Message.linkDump(sequence: sequence).bytes), wake(at: now.advanced(by: Self.dumpTimeout))]
    }

    private mutating func wake(at instant: Instant) -> Directive {
        dumpAt = instant
        return .wake(at: instant)
    }

    /// Starts a new dump. A dump that is under way is first read to its end, because the kernel refuses a second one.
    private mutating func overrun(at now: Instant) -> [Directive] {
        guard dump == nil else {
            dump?.isInterrupted = true
            return []
        }
        return startDump(at: now)
    }

    private mutating func receive(_ datagram: ArraySlice<UInt8>, at now: Instant) -> [Directive] {
        var reader = ByteReader(datagram)
        var directives: [Directive] = []
        var hasChanged = false
        var notifiesPeers = false
        do throws(WireError) {
            while let message = try Message.next(in: &reader) {
                switch message.type {
                case Message.Kind.done, Message.Kind.error:
                    directives += end(message, at: now, &hasChanged)
                case Message.Kind.overrun:
                    directives += overrun(at: now)
                default:
                    guard let change = change(in: message) else { continue }
                    hasChanged = apply(change, of: message) || hasChanged
                    notifiesPeers = notifiesPeers || change.notifiesPeers
                }
            }
        } catch {
            malformedMessages += 1
        }
        guard isComplete else { return directives }
        if hasChanged { directives.append(.changed) }
        if notifiesPeers { directives.append(.notifyPeers) }
        return directives
    }

    /// The change in `message`; nil if there is none, or if the message is malformed.
    private mutating func change(in message: Message) -> Change? {
        do throws(WireError) {
            return try Change(message)
        } catch {
            malformedMessages += 1
            return nil
        }
    }

    /// Applies `change`, which came in `message`, and returns whether that changed `interfaces`: never during a dump.
    private mutating func apply(_ change: Change, of message: Message) -> Bool {
        // If the first dump was refused, there is no table to change until the next one.
        guard dump != nil else { return isComplete && table.apply(change) }
        dump?.apply(change, of: message)
        return false
    }

    /// Handles NLMSG_DONE or NLMSG_ERROR. The first 4 bytes of either may be an error number, which is negative.
    private mutating func end(_ message: Message, at now: Instant, _ hasChanged: inout Bool) -> [Directive] {
        guard let ended = dump, message.sequence == ended.sequence else { return [] }
        var reader = ByteReader(message.payload)
        let status = Int32(bitPattern: (try? reader.readNative(UInt32.self)) ?? 0)
        guard status >= 0 else {
            dump = nil
            return [
                .failed(.refused(request: ended.subject, code: -max(status, -Int32.max))),
                wake(at: now.advanced(by: Self.retryDelay)),
            ]
        }
        guard message.type == Message.Kind.done else { return [] }
        guard !ended.isInterrupted, !message.flags.contains(.dumpInterrupted) else {
            return repeatDump(at: now)
        }
        guard ended.phase == .addresses else {
            sequence &+= 1
            dump?.beginAddresses(sequence: sequence)
            return [
                .request(Message.addressDump(sequence: sequence).bytes), wake(at: now.advanced(by: Self.dumpTimeout)),
            ]
        }
        table = ended.table
        dump = nil
        dumpAt = nil
        repeats = 0
        isComplete = true
        hasChanged = true
        return []
    }

    private mutating func repeatDump(at now: Instant) -> [Directive] {
        repeats += 1
        guard repeats >= Self.repeatsAtOnce else { return startDump(at: now) }
        repeats = 0
        dump = nil
        return [wake(at: now.advanced(by: Self.repeatDelay))]
    }
}

import Model
import NetLink
import Reporting
import Wire

/// Moves the open connections of an address from its owner to this node, and helps other nodes to do the same.
struct HandoverController {
    enum Event {
        case fetch(HandoverRequest)
        case received(Message)
        /// The end of a `Directive.list`.
        case listed(Listing, for: String)
        /// The end of a `Directive.connect`.
        case connected(SocketAddress, ConnectOutcome)
        /// The end of a `Directive.redirect` or `expire`.
        case changed(for: String)
        /// The end of a `Directive.check`.
        case checked(areKnown: Bool, for: String)
        /// The end of a `Directive.examine` or `install`.
        case installed(Installation)
        /// See `Takeovers.surroundings(in:)`.
        case surroundings(Takeovers.Surroundings)
        /// The end of a `Directive.holdUnknown`.
        case held
        /// The end of a `Directive.findPods`.
        case foundPods([SocketAddress: Set<String>])
        case timer
    }

    enum Directive: Hashable {
        case send(Message, to: String)
        /// Read the connections to these addresses, which that node has asked for.
        case list(ClosedRange<IPAddress>, for: String)
        /// Find out what stands against installing these connections, and change nothing.
        case examine([TrackedConnection], participants: Set<String>, donor: String)
        /// Make these connections lead through this node.
        case install([TrackedConnection], participants: Set<String>, Installation.Mode)
        /// Try a TCP connection to an endpoint that no EndpointSlice lists.
        case connect(SocketAddress)
        /// Carry out the message of this name.
        case redirect([TrackedConnection], for: String), expire([TrackedConnection], for: String)
        case check([TrackedConnection], for: String)
        /// Add the rules of `Ruleset.hold`, as `install` and `redirect` do too.
        case hold
        /// Remove them.
        case release
        /// Replace the table of `Ruleset.takeover`.
        case holdUnknown(Takeovers.Held)
        /// Find the ports of these addresses that only have pods on nodes without a live daemon.
        case findPods(of: Set<IPAddress>)
        case report(HandoverReport)
        case log(String, MessageID)
        case wake(at: Instant)
    }

    /// How long the rules stay after a change of entries or a `hold` message. Two of those may be lost in a row.
    private static let holdTime = Duration.milliseconds(500)

    private(set) var takeovers: Takeovers
    private var receiver: Receiver
    private var responder: Responder
    private var leftovers = Leftovers()
    private var releaseAt: Instant?
    /// When the rules were last asked for.
    private var heldAt = Instant.zero
    private var wakeAt: Instant?

    /// `number` is random, so that no reply to the previous daemon fits a request of this one.
    init(nodeName: String, number: UInt32, mutations: Mutation = []) {
        takeovers = Takeovers(mutations: mutations)
        receiver = Receiver(nodeName: nodeName, number: number)
        responder = Responder(nodeName: nodeName)
    }

    /// Handles an event and returns what to do about it, in order.
    mutating func handle(_ event: Event, at now: Instant) -> [Directive] {
        var directives: [Directive] = []
        let recipients = responder.recipients
        // A link that flaps in the middle of a handover also loses the messages that renew the rules. An owner that
        // has only just returned is slow to notice that, so it also keeps them until the new one says `end`.
        if takeovers.isInDoubt || !recipients.isEmpty, releaseAt != nil, now < heldAt.advanced(by: HostState.graceTime)
        {
            releaseAt = now.advanced(by: Self.holdTime)
        }
        switch event {
        case .fetch(let request):
            takeovers.add(request, at: now)
            if !request.isFailover { receiver.add(request, at: now) }
        case .surroundings(let new): takeovers.updateSurroundings(new, at: now)
        case .held: takeovers.finishApplying()
        case .foundPods(let nodes): takeovers.recordPortsAwaitingPods(nodes, at: now)
        case .received(let message):
            switch message.body {
            case .page, .done, .busy, .unknown: receiver.receive(message, at: now, &directives)
            case .list, .next, .redirect, .expire, .check, .end: responder.receive(message, at: now, &directives)
            case .hold:
                responder.keep(message.sender, at: now)
                hold(at: now, &directives)
            }
        case .listed(let listing, for: let name):
            responder.finish(for: name, listing: leftovers.remove(from: listing, at: now, &directives), &directives)
        case .connected(let endpoint, let outcome): leftovers.recordProbeResult(outcome, of: endpoint, at: now)
        case .checked(let areKnown, for: let name):
            responder.finish(for: name, with: areKnown ? .done : .unknown, &directives)
        case .changed(for: let name):
            responder.finish(for: name, with: .done, &directives)
            releaseAt = now.advanced(by: Self.holdTime)
        case .installed(let installation):
            receiver.finish(installation, at: now, &directives)
            releaseAt = now.advanced(by: Self.holdTime)
        case .timer:
            wakeAt = nil
        }
        for request in receiver.drainRecovered() { takeovers.finishFetching(request) }
        var changes: [Directive] = []
        for request in takeovers.act(at: now, &changes) { receiver.add(request, at: now) }
        // Before the requests, so that no node adds the rules only after a slow job.
        if receiver.renewHold(at: now, &directives) { hold(at: now, &directives) }
        // After that, so that one table is there before the other goes.
        directives += changes
        receiver.act(at: now, &directives)
        responder.act(at: now)
        if responder.recipients != recipients { directives.append(.report(.donatingTo(responder.recipients))) }
        if let due = releaseAt, due <= now {
            releaseAt = nil
            directives.insert(.release, at: 0)
        }
        let deadlines = [receiver.nextDeadline, responder.nextDeadline, takeovers.nextDeadline, releaseAt]
        if let next = deadlines.compactMap({ $0 }).min(), next != wakeAt {
            wakeAt = next
            directives.append(.wake(at: next))
        }
        return directives
    }

    private mutating func hold(at now: Instant, _ directives: inout [Directive]) {
        directives.append(.hold)
        heldAt = now
        releaseAt = now.advanced(by: Self.holdTime)
    }
}

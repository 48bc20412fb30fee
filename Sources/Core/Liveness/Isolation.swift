import ARP
import Model
import NetLink
import Wire

/// Finds out whether this node is cut off when all others become unreachable at once.
///
/// It sends an ARP request to the gateway of each interface on which addresses are announced. A node that reaches
/// neither the others nor a gateway has no clients any more, while the others serve them. Such a node announces nothing
/// and takes nothing over. A node that reaches a gateway goes on serving. While a router restarts, a reply from any
/// client shows as much.
///
/// Without a gateway that replies, missing replies prove nothing, since all clients may be asleep. Such a node keeps
/// its addresses, but takes no others until some host replies.
package struct Isolation: Sendable {
    /// How often a node that is cut off probes the gateways.
    private static let askPeriod = Duration.seconds(1)
    /// How long a node that was cut off takes no address over: it does not reach all owners yet, so their addresses
    /// seem free.
    private static let holdTime = Duration.seconds(3)

    private enum State: Hashable {
        /// Other nodes are reachable, or none is known.
        case inCompany
        /// No other node is reachable, and it is not known yet whether a gateway is.
        case inDoubt
        /// The same, and another node has been declared unreachable since, although the fault may be this node's.
        case inDoubtAboutPeers
        /// Neither another node nor a gateway is reachable.
        case cutOff
        /// There is no gateway and no client replies, or no request can be sent.
        case unanswered
        /// No other node is reachable, but a gateway or another host is.
        case alone
        /// There is no gateway, and no client is known that a needless failover could harm.
        case aloneUnchecked
    }

    /// What a change means for this node.
    package enum Consequence: Hashable {
        case nothing
        /// This node keeps serving, and may take over.
        case servesOn
        /// This node is cut off.
        case isCutOff
        /// This node may be cut off.
        case isUnanswered
        /// This node is no longer cut off.
        case isBack
    }

    private let mutations: Mutation
    private var state = State.inCompany
    /// The requests that have had no reply yet.
    private var questions: Set<ScopedAddress> = []
    /// When they were sent, and whether a gateway was among their targets.
    private var asked = (at: Instant.zero, hasGateway: true)
    /// The gateways that were probed last.
    private var gateways: [Gateway] = []
    /// The gateways that have replied since the start, and those that did not while another node was reachable. A
    /// missing reply from the latter means nothing.
    private var known: (heard: Set<IPv4Address>, mute: Set<IPv4Address>) = ([], [])
    private var askAt: Instant?
    private var heldUntil: Instant?
    private var informedUntil: Instant?
    private var returnsUntil: Instant?
    /// Whether the gateways are probed again when the hold ends: the last reply may have come between two outages.
    private var needsConfirmation = false
    /// Whether the host of an unreachable owner is up, and it is not known yet whether its daemon still replies.
    package var isAwaitingOwner = false
    /// Whether this node takes no address over. It is set from `shouldBlockTakeover` once in each event.
    package private(set) var takesNothingOver = false

    init(mutations: Mutation = []) { self.mutations = mutations }

    /// Whether no node, gateway or client is known to be reachable.
    package var reachesNobody: Bool { state != .inCompany && state != .alone && !mutations.contains(.trustsItself) }

    /// Whether this node was cut off until just now, so that not all others reach it yet.
    package var isReturning: Bool { returnsUntil != nil }

    /// Whether neither another node nor a gateway is reachable.
    package var isCutOff: Bool { state == .cutOff }

    /// Whether this node was cut off and does not take addresses over yet.
    package var isHolding: Bool { heldUntil != nil }

    /// Whether another node has sent its owner records since this one was cut off.
    package var isInformed: Bool { isHolding && informedUntil != nil }

    /// Whether `gateway` has never replied, although other nodes did.
    func isMute(_ gateway: IPAddress) -> Bool {
        if case .v4(let address) = gateway { known.mute.contains(address) } else { false }
    }

    /// Whether this node is to take nothing over for now.
    package var isHeldBack: Bool { isInDoubtOrCutOff || isHolding || isAwaitingOwner }

    /// Updates `isTakeoverBlocked`. Returns whether it has changed: then that has to be published before anything is
    /// taken over.
    package mutating func takeChange() -> Bool {
        defer { takesNothingOver = isHeldBack }
        return takesNothingOver != isHeldBack
    }

    /// Other nodes are known, and none is reachable any more. Returns whether to probe the gateways now.
    package mutating func loseOthers() -> Bool {
        guard state == .inCompany else { return false }
        state = .inDoubt
        questions = []
        takesNothingOver = true
        return true
    }

    /// Another node's heartbeats have stopped.
    package mutating func losePeer() {
        if state == .inDoubt { state = .inDoubtAboutPeers }
    }

    /// Another node is reachable.
    package mutating func hearSomebody(at now: Instant) -> Consequence { leave(for: .inCompany, at: now) }

    /// Starts a round of probes for the gateways and some clients, the `hosts`. `hasInterfaces` says whether any
    /// interface could lead to one. Without a gateway, the other `nodes` are probed too. Returns the requests to send.
    package mutating func ask(
        _ gateways: [Gateway], hosts: [ScopedAddress] = [], nodes: [ScopedAddress] = [], hasInterfaces: Bool,
        at now: Instant
    ) -> (questions: [ScopedAddress], consequence: Consequence) {
        guard isInDoubtOrCutOff else { return ([], .nothing) }
        asked = (now, true)
        guard hasInterfaces else { return ([], hearNobody(at: now)) }
        let gateways = gateways.filter { !known.mute.contains($0.address) }
        self.gateways = gateways.isEmpty ? self.gateways : gateways
        asked.hasGateway = !gateways.isEmpty
        guard asked.hasGateway || !hosts.isEmpty && !mutations.contains(.trustsItself) else {
            return ([], leave(for: .aloneUnchecked, at: now))
        }
        let first = asked.hasGateway ? gateways.map { ScopedAddress(.v4($0.address), on: $0.interfaceIndex) } : nodes
        questions = Set(first + hosts)
        return (questions.sorted(), .nothing)
    }

    /// The requests for those of the `gateways` that have not replied yet. They are sent while another node is
    /// reachable.
    package func firstQuestions(for gateways: [Gateway]) -> [ScopedAddress] {
        guard state == .inCompany else { return [] }
        return gateways.filter { !known.heard.contains($0.address) }
            .map { ScopedAddress(.v4($0.address), on: $0.interfaceIndex) }
    }

    /// Records whether a gateway ever replies.
    private mutating func note(_ report: ARP.Resolver.Report) {
        switch report {
        case .answered(let request, by: _):
            guard case .v4(let address) = request.address else { return }
            known.heard.insert(address)
            known.mute.remove(address)
        case .ended(let request, answers: let answers):
            // A request from an outage may time out after it.
            guard case .v4(let address) = request.address, answers.isEmpty, state == .inCompany,
                questions.remove(request) == nil, !known.heard.contains(address)
            else { return }
            known.mute.insert(address)
        case .failed: return
        }
    }

    /// Handles a reply or the end of a request, also of one that was sent for another reason.
    package mutating func hear(_ report: ARP.Resolver.Report, at now: Instant) -> Consequence {
        note(report)
        guard isInDoubtOrCutOff else { return .nothing }
        switch report {
        case .answered(let request, by: _):
            guard questions.contains(request) else { return .nothing }
            // The first request was lost, so the link may only now be back, and the heartbeats with it.
            if isInDoubt, !isHolding, asked.at.advanced(by: Resolver.requestInterval) <= now {
                heldUntil = now.advanced(by: Hosts.heartbeatTime)
            }
            return leave(for: .alone, at: now)
        case .failed(let request):
            guard questions.remove(request) != nil, questions.isEmpty else { return .nothing }
            // This says nothing about the gateway, but the carrier may be gone: the kernel reports that up to 1 s late.
            asked.hasGateway = isCutOff
            return hearNobody(at: now)
        case .ended(let request, answers: let answers):
            // The request was open already for another reason, and its reply came before this check began.
            if !answers.isEmpty, questions.contains(request) { askAt = now }
            guard answers.isEmpty, questions.remove(request) != nil, questions.isEmpty else { return .nothing }
            return hearNobody(at: now)
        }
    }

    /// An interface has come back. If no other node was reachable without it, their addresses may seem free.
    package mutating func linkIsBack(at now: Instant) {
        guard state != .inCompany else { return }
        hold(at: now)
        // A switch's port may forward nothing for a while, and earlier replies came by another interface.
        if isAlone { doubt(at: now) }
    }

    private mutating func doubt(at now: Instant) {
        if !mutations.contains(.trustsOldReplies) { (state, questions, askAt) = (.inDoubt, [], now) }
    }

    /// Another node has sent its owner records after this one came back, so the hold may end early.
    package mutating func hearAnswer(at now: Instant) {
        if heldUntil != nil, informedUntil == nil { informedUntil = now.advanced(by: Hosts.heartbeatTime) }
    }

    private mutating func hold(at now: Instant) {
        heldUntil = now.advanced(by: Self.holdTime)
        (informedUntil, needsConfirmation) = (nil, true)
    }

    /// Whether no other node is reachable, and it is not known yet whether a gateway is.
    package var isInDoubt: Bool { state == .inDoubt || state == .inDoubtAboutPeers }

    /// Whether no other node is reachable although, as far as this node can tell, it is not cut off.
    package var isAlone: Bool { state == .alone || state == .aloneUnchecked }

    /// Whether the gateways are being probed to find out if this node is cut off.
    package var isInDoubtOrCutOff: Bool { isInDoubt || state == .cutOff || state == .unanswered }

    private mutating func hearNobody(at now: Instant) -> Consequence {
        let new: State = asked.hasGateway ? .cutOff : .unanswered
        defer { (state, askAt) = (new, now.advanced(by: Self.askPeriod)) }
        guard state != new else { return .nothing }
        if state == .cutOff { return leave(for: new, at: now) }
        return new == .cutOff ? .isCutOff : .isUnanswered
    }

    private mutating func leave(for new: State, at now: Instant) -> Consequence {
        let old = state
        state = new
        askAt = nil
        switch old {
        case .inDoubt: return .servesOn
        case .inDoubtAboutPeers:
            // The outage was brief. The others' next heartbeats may be yet to come.
            if new == .inCompany, !isHolding { heldUntil = now.advanced(by: Hosts.heartbeatTime) }
            return .servesOn
        case .cutOff:
            hold(at: now)
            returnsUntil = heldUntil
            return .isBack
        case .unanswered:
            hold(at: now)
            return .isBack
        case .inCompany, .alone, .aloneUnchecked: return .nothing
        }
    }

    /// The problem for the status line; nil if there is none.
    package var problem: String? {
        if state == .unanswered { return Self.unanswered }
        return isCutOff ? "isolated: \(silence), so this node announces nothing" : nil
    }

    /// The status line's problem when there is no gateway.
    package static let unanswered = "isolated: no other node or client replies, so this node takes over no address"

    /// Why this node considers itself cut off.
    package var silence: String {
        guard !gateways.isEmpty else { return "no other node is reachable, and no interface is up" }
        let names = gateways.map(\.address.description).joined(separator: ", ")
        return "no other node is reachable, and the gateway \(names) does not answer"
    }

    // MARK: Timers

    /// Returns whether the gateways are to be probed again now, and if so schedules the next round.
    package mutating func isToAsk(at now: Instant) -> Bool {
        guard let due = askAt, due <= now else { return false }
        // A reply clears this.
        askAt = now.advanced(by: Self.askPeriod)
        return true
    }

    /// Lets this node take addresses over again once the hold time is over. That is sooner if the gossip reaches every
    /// known node, so that the group `isWhole`.
    package mutating func endHoldIfDue(isWhole: Bool, at now: Instant) {
        let isInformed = isWhole && informedUntil.map { $0 <= now } ?? false
        if let due = heldUntil, due <= now || isInformed {
            if needsConfirmation, isAlone { doubt(at: now) }
            (heldUntil, informedUntil, needsConfirmation) = (nil, nil, false)
        }
        if let due = returnsUntil, due <= now { returnsUntil = nil }
    }

    /// When there is something to do.
    package var nextDeadline: Instant? { [askAt, heldUntil, informedUntil, returnsUntil].compactMap { $0 }.min() }
}

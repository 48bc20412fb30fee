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
package struct IsolationDetector: Sendable {
    /// How often a node that is cut off probes the gateways.
    private static let probePeriod = Duration.seconds(1)
    /// How long a node that was cut off takes no address over: it does not reach all owners yet, so their addresses
    /// seem free.
    private static let holdTime = Duration.seconds(3)

    private enum State: Hashable {
        /// Other nodes are reachable, or none is known.
        case peersReachable
        /// No other node is reachable, and it is not known yet whether a gateway is.
        case checking
        /// The same, and another node has been declared unreachable since, although the fault may be this node's.
        case checkingAfterPeerLoss
        /// Neither another node nor a gateway is reachable.
        case gatewayLost
        /// There is no gateway and no client replies, or no request can be sent.
        case unanswered
        /// No other node is reachable, but a gateway or another host is.
        case alone
        /// There is no gateway, and no client is known that a needless failover could harm.
        case aloneUnchecked
    }

    /// What a change means for this node.
    package enum Transition: Hashable {
        case unchanged
        /// This node keeps serving, and may take over.
        case keepsServing
        /// This node is cut off, and its gateway shows that it has no clients.
        case stopsAnnouncing
        /// This node is cut off, and has no gateway.
        case isUnanswered
        /// This node is no longer cut off.
        case isReconnected
    }

    private let mutations: Mutation
    private var state = State.peersReachable
    /// The requests that have had no reply yet.
    private var openRequests: Set<ScopedAddress> = []
    /// When they were sent, and whether a gateway was among their targets.
    private var lastProbe = (at: Instant.zero, hasGateway: true)
    /// The gateways that were probed last.
    private var gateways: [Gateway] = []
    /// The gateways that have replied since the start, and those that did not while another node was reachable. A
    /// missing reply from the latter means nothing.
    private var known: (responsive: Set<IPv4Address>, unresponsive: Set<IPv4Address>) = ([], [])
    private var nextProbeAt: Instant?
    private var heldUntil: Instant?
    private var earlyHoldEnd: Instant?
    private var returningUntil: Instant?
    /// Whether the gateways are probed again when the hold ends: the last reply may have come between two outages.
    private var needsConfirmation = false
    /// Whether the host of an unreachable owner is up, and it is not known yet whether its daemon still replies.
    package var isAwaitingOwner = false
    /// Whether this node takes no address over. It is set from `shouldBlockTakeover` once in each event.
    package private(set) var isTakeoverBlocked = false

    init(mutations: Mutation = []) { self.mutations = mutations }

    /// Whether no node, gateway or client is known to be reachable.
    package var reachesNobody: Bool {
        state != .peersReachable && state != .alone && !mutations.contains(.trustsItself)
    }

    /// Whether this node was cut off until just now, so that not all others reach it yet.
    package var isReturning: Bool { returningUntil != nil }

    /// Whether the probes have shown that nothing replies.
    var isCutOff: Bool { mustNotAnnounce || state == .unanswered }

    /// Whether even a gateway fails to reply. Without one, all clients may just be asleep.
    package var mustNotAnnounce: Bool { state == .gatewayLost }

    /// Whether this node was cut off and does not take addresses over yet.
    package var isHolding: Bool { heldUntil != nil }

    /// Whether another node has sent its owner records since this one was cut off.
    package var hasOwnerRecords: Bool { isHolding && earlyHoldEnd != nil }

    /// Whether `gateway` has never replied, although other nodes did.
    func isUnresponsiveGateway(_ gateway: IPAddress) -> Bool {
        if case .v4(let address) = gateway { known.unresponsive.contains(address) } else { false }
    }

    /// Whether this node is to take nothing over for now.
    package var shouldBlockTakeover: Bool { isCheckingOrCutOff || isHolding || isAwaitingOwner }

    /// Updates `isTakeoverBlocked`. Returns whether it has changed: then that has to be published before anything is
    /// taken over.
    package mutating func updateTakeoverBlock() -> Bool {
        defer { isTakeoverBlocked = shouldBlockTakeover }
        return isTakeoverBlocked != shouldBlockTakeover
    }

    /// Other nodes are known, and none is reachable any more. Returns whether to probe the gateways now.
    package mutating func beginCheckAndBlockTakeover() -> Bool {
        guard state == .peersReachable else { return false }
        state = .checking
        openRequests = []
        isTakeoverBlocked = true
        return true
    }

    /// Another node's heartbeats have stopped.
    package mutating func recordPeerLossDuringCheck() {
        if state == .checking { state = .checkingAfterPeerLoss }
    }

    /// Another node is reachable.
    package mutating func transitionToPeersReachable(at now: Instant) -> Transition {
        transition(to: .peersReachable, at: now)
    }

    /// Starts a round of probes for the gateways and some clients, the `hosts`. `hasInterfaces` says whether any
    /// interface could lead to one. Without a gateway, the other `nodes` are probed too. Returns the requests to send.
    package mutating func startGatewayProbes(
        _ gateways: [Gateway], hosts: [ScopedAddress] = [], nodes: [ScopedAddress] = [], hasInterfaces: Bool,
        at now: Instant
    ) -> (requests: [ScopedAddress], transition: Transition) {
        guard isCheckingOrCutOff else { return ([], .unchanged) }
        lastProbe = (now, true)
        guard hasInterfaces else { return ([], markIsolatedAndScheduleReprobe(at: now)) }
        let gateways = gateways.filter { !known.unresponsive.contains($0.address) }
        self.gateways = gateways.isEmpty ? self.gateways : gateways
        lastProbe.hasGateway = !gateways.isEmpty
        guard lastProbe.hasGateway || !hosts.isEmpty && !mutations.contains(.trustsItself) else {
            return ([], transition(to: .aloneUnchecked, at: now))
        }
        let first =
            lastProbe.hasGateway ? gateways.map { ScopedAddress(.v4($0.address), on: $0.interfaceIndex) } : nodes
        openRequests = Set(first + hosts)
        return (openRequests.sorted(), .unchanged)
    }

    /// The requests for those of the `gateways` that have not replied yet. They are sent while another node is
    /// reachable.
    package func probesForUnverifiedGateways(among gateways: [Gateway]) -> [ScopedAddress] {
        guard state == .peersReachable else { return [] }
        return gateways.filter { !known.responsive.contains($0.address) }
            .map { ScopedAddress(.v4($0.address), on: $0.interfaceIndex) }
    }

    /// Records whether a gateway ever replies.
    private mutating func recordGatewayResponsiveness(_ report: ARP.Resolver.Report) {
        switch report {
        case .answered(let request, by: _):
            guard case .v4(let address) = request.address else { return }
            known.responsive.insert(address)
            known.unresponsive.remove(address)
        case .ended(let request, answers: let answers):
            // A request from an outage may time out after it.
            guard case .v4(let address) = request.address, answers.isEmpty, state == .peersReachable,
                openRequests.remove(request) == nil, !known.responsive.contains(address)
            else { return }
            known.unresponsive.insert(address)
        case .failed: return
        }
    }

    /// Handles a reply or the end of a request, also of one that was sent for another reason.
    package mutating func updateStateFromGatewayProbe(_ report: ARP.Resolver.Report, at now: Instant) -> Transition {
        recordGatewayResponsiveness(report)
        guard isCheckingOrCutOff else { return .unchanged }
        switch report {
        case .answered(let request, by: _):
            guard openRequests.contains(request) else { return .unchanged }
            // The first request was lost, so the link may only now be back, and the heartbeats with it.
            if isChecking, !isHolding, lastProbe.at.advanced(by: Resolver.requestInterval) <= now {
                heldUntil = now.advanced(by: HostState.heartbeatTime)
            }
            return transition(to: .alone, at: now)
        case .failed(let request):
            guard openRequests.remove(request) != nil, openRequests.isEmpty else { return .unchanged }
            // This says nothing about the gateway, but the carrier may be gone: the kernel reports that up to 1 s late.
            lastProbe.hasGateway = mustNotAnnounce
            return markIsolatedAndScheduleReprobe(at: now)
        case .ended(let request, answers: let answers):
            // The request was open already for another reason, and its reply came before this check began.
            if !answers.isEmpty, openRequests.contains(request) { nextProbeAt = now }
            guard answers.isEmpty, openRequests.remove(request) != nil, openRequests.isEmpty else { return .unchanged }
            return markIsolatedAndScheduleReprobe(at: now)
        }
    }

    /// An interface has come back. If no other node was reachable without it, their addresses may seem free.
    package mutating func holdTakeoversAfterLinkUp(at now: Instant) {
        guard state != .peersReachable else { return }
        startTakeoverHold(at: now)
        // A switch's port may forward nothing for a while, and earlier replies came by another interface.
        if isAlone { restartIsolationCheck(at: now) }
    }

    private mutating func restartIsolationCheck(at now: Instant) {
        if !mutations.contains(.trustsOldReplies) { (state, openRequests, nextProbeAt) = (.checking, [], now) }
    }

    /// Another node has sent its owner records after this one came back, so the hold may end early.
    package mutating func allowEarlyEndOfTakeoverHold(at now: Instant) {
        if heldUntil != nil, earlyHoldEnd == nil { earlyHoldEnd = now.advanced(by: HostState.heartbeatTime) }
    }

    private mutating func startTakeoverHold(at now: Instant) {
        heldUntil = now.advanced(by: Self.holdTime)
        (earlyHoldEnd, needsConfirmation) = (nil, true)
    }

    /// Whether no other node is reachable, and it is not known yet whether a gateway is.
    package var isChecking: Bool { state == .checking || state == .checkingAfterPeerLoss }

    /// Whether no other node is reachable although, as far as this node can tell, it is not cut off.
    package var isAlone: Bool { state == .alone || state == .aloneUnchecked }

    /// Whether the gateways are being probed to find out if this node is cut off.
    package var isCheckingOrCutOff: Bool { isChecking || isCutOff }

    private mutating func markIsolatedAndScheduleReprobe(at now: Instant) -> Transition {
        let new: State = lastProbe.hasGateway ? .gatewayLost : .unanswered
        defer { (state, nextProbeAt) = (new, now.advanced(by: Self.probePeriod)) }
        guard state != new else { return .unchanged }
        if state == .gatewayLost { return transition(to: new, at: now) }
        return new == .gatewayLost ? .stopsAnnouncing : .isUnanswered
    }

    private mutating func transition(to new: State, at now: Instant) -> Transition {
        let old = state
        state = new
        nextProbeAt = nil
        switch old {
        case .checking: return .keepsServing
        case .checkingAfterPeerLoss:
            // The outage was brief. The others' next heartbeats may be yet to come.
            if new == .peersReachable, !isHolding { heldUntil = now.advanced(by: HostState.heartbeatTime) }
            return .keepsServing
        case .gatewayLost, .unanswered:
            startTakeoverHold(at: now)
            if old == .gatewayLost { returningUntil = heldUntil }
            return .isReconnected
        case .peersReachable, .alone, .aloneUnchecked: return .unchanged
        }
    }

    /// The problem for the status line; nil if there is none.
    package var problem: String? {
        if state == .unanswered { return Self.unansweredMessage }
        return mustNotAnnounce ? "isolated: \(cutOffReason), so this node announces nothing" : nil
    }

    /// The status line's problem when there is no gateway.
    package static let unansweredMessage =
        "isolated: no other node or client replies, so this node takes over no address"

    /// Why this node considers itself cut off.
    package var cutOffReason: String {
        guard !gateways.isEmpty else { return "no other node is reachable, and no interface is up" }
        let names = gateways.map(\.address.description).joined(separator: ", ")
        return "no other node is reachable, and the gateway \(names) does not answer"
    }

    // MARK: Timers

    /// Returns whether the gateways are to be probed again now, and if so schedules the next round.
    package mutating func popGatewayProbeTimerIfDue(at now: Instant) -> Bool {
        guard let due = nextProbeAt, due <= now else { return false }
        // A reply clears this.
        nextProbeAt = now.advanced(by: Self.probePeriod)
        return true
    }

    /// Lets this node take addresses over again once the hold time is over. That is sooner if the gossip reaches every
    /// known node, so that the group `isWhole`.
    package mutating func endTakeoverHoldIfDue(isWhole: Bool, at now: Instant) {
        let isInformed = isWhole && earlyHoldEnd.map { $0 <= now } ?? false
        if let due = heldUntil, due <= now || isInformed {
            if needsConfirmation, isAlone { restartIsolationCheck(at: now) }
            (heldUntil, earlyHoldEnd, needsConfirmation) = (nil, nil, false)
        }
        if let due = returningUntil, due <= now { returningUntil = nil }
    }

    /// When there is something to do.
    package var nextDeadline: Instant? {
        [nextProbeAt, heldUntil, earlyHoldEnd, returningUntil].compactMap { $0 }.min()
    }
}

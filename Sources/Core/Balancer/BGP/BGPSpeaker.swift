import BGP

/// This node's part in BGP: its peers, its routes, and the state of its sessions.
struct BGPSpeaker {
    /// The state of a session.
    enum SessionState: Hashable {
        /// BGP has not reported on it yet.
        case connecting
        case up
        /// It is not up, for this reason.
        case down(Cause)
    }

    private enum Phase: Hashable {
        case idle
        case advertising
        case draining
        case ending
        case ended
    }

    var table = RouteTable()
    /// What the previous daemon on this node advertised; nil once this one takes part.
    var inherited: RestartHandover.Routed?
    private(set) var peerings: [Peering] = []
    private var states: [Peering: SessionState] = [:]
    private var phase = Phase.idle

    /// How many of the sessions are up.
    var establishedCount: Int { states.values.count { $0 == .up } }
    /// Whether the sessions have ended, or there are none.
    var hasEnded: Bool { phase == .ended || peerings.isEmpty }

    // MARK: What this node announces

    /// Requests sessions with these peers and no others.
    mutating func requestSessions(withOnly fresh: [Peering], in turn: inout Turn) {
        guard fresh != peerings, phase == .idle || phase == .advertising else { return }
        let known = states
        peerings = fresh
        states = Dictionary(fresh.map { ($0, known[$0] ?? .connecting) }, uniquingKeysWith: { first, _ in first })
        turn.emit(.speak(.with(fresh)))
    }

    /// Advertises the changed routes; the first time, all routes.
    mutating func advertiseRouteChanges(in turn: inout Turn) {
        switch phase {
        case .idle:
            phase = .advertising
            _ = table.drainChanges()
            turn.emit(.speak(.routes(table.routes)))
        case .advertising:
            let changes = table.drainChanges()
            if !changes.isEmpty { turn.emit(.speak(.change(changes))) }
        case .draining, .ending, .ended: break
        }
    }

    /// Asks the peers to prefer the routes of others from now on (RFC 8326).
    mutating func advertiseGracefulShutdown(in turn: inout Turn) {
        guard phase == .advertising else { return }
        phase = .draining
        if !table.routes.isEmpty { turn.emit(.speak(.routes(table.routes.mapValues(\.draining)))) }
    }

    /// Withdraws all routes and ends the sessions.
    mutating func requestSessionShutdown(node: String, in turn: inout Turn) {
        guard phase != .ending, phase != .ended else { return }
        phase = .ending
        if !peerings.isEmpty { turn.emit(.speak(.end(text: "lbd on \(node) has been stopped"))) }
    }

    // MARK: What BGP reports

    /// Handles a report of the BGP sessions.
    mutating func handlePeeringReport(_ report: PeeringReport, in turn: inout Turn) {
        switch report {
        case .ended: phase = .ended
        case .session(let peering, let report): recordAndLogSessionState(report, of: peering, in: &turn)
        }
    }

    private mutating func recordAndLogSessionState(_ report: BGP.Report, of peering: Peering, in turn: inout Turn) {
        guard states[peering] != nil else { return }
        let name = peering.peer.name
        switch report {
        case .up(let negotiation):
            states[peering] = .up
            let families = negotiation.families.compactMap(\.unicast?.rawValue).joined(separator: " and ")
            let offer = families.isEmpty ? "but not for routes of IPv4 or IPv6" : "for routes of \(families)"
            turn.log(.notice, .peeringUp, "the BGP session with \(name) is up, \(offer)", address: peering.peer.address)
        case .down(let cause):
            states[peering] = .down(cause)
            if phase == .ending { return }
            turn.log(
                .warning, .peeringDown, "the BGP session with \(name) is down: \(cause)", address: peering.peer.address)
        case .failed(let cause):
            states[peering] = .down(cause)
            turn.log(
                .warning, .peeringFailed, "no BGP session with \(name): \(cause); trying again",
                address: peering.peer.address)
        case .ended: break
        }
    }

    /// The sessions that are not up although they should be, in the order of the configuration.
    var problems: [String] {
        peerings.compactMap { peering in
            guard case .down(let cause) = states[peering], phase == .advertising else { return nil }
            return "no BGP session with \(peering.peer.name): \(cause)"
        }
    }
}

extension Peer {
    /// The router as messages name it.
    var name: String { peerASN.map { "\(address) (AS \($0))" } ?? "\(address)" }
}

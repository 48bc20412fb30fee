import BGP

/// This node's part in BGP: its peers, its routes, and the state of its sessions.
struct Speaker {
    /// The state of a session.
    enum SessionState: Hashable {
        /// BGP has not reported on it yet.
        case begun
        case up
        /// It is not up, for this reason.
        case down(Cause)
    }

    private enum Phase: Hashable {
        case silent
        case speaking
        case draining
        case ending
        case ended
    }

    var table = RouteTable()
    /// What the previous daemon on this node advertised; nil once this one takes part.
    var inherited: RestartHandover.Routed?
    private(set) var peerings: [Peering] = []
    private var states: [Peering: SessionState] = [:]
    private var phase = Phase.silent

    /// How many of the sessions are up.
    var upCount: Int { states.values.count { $0 == .up } }
    /// Whether the sessions have ended, or there are none.
    var hasEnded: Bool { phase == .ended || peerings.isEmpty }

    // MARK: What this node announces

    /// Requests sessions with these peers and no others.
    mutating func speak(with fresh: [Peering], in turn: inout Turn) {
        guard fresh != peerings, phase == .silent || phase == .speaking else { return }
        let known = states
        peerings = fresh
        states = Dictionary(fresh.map { ($0, known[$0] ?? .begun) }, uniquingKeysWith: { first, _ in first })
        turn.emit(.speak(.with(fresh)))
    }

    /// Advertises the changed routes; the first time, all routes.
    mutating func tell(in turn: inout Turn) {
        switch phase {
        case .silent:
            phase = .speaking
            _ = table.takeChanges()
            turn.emit(.speak(.routes(table.routes)))
        case .speaking:
            let changes = table.takeChanges()
            if !changes.isEmpty { turn.emit(.speak(.change(changes))) }
        case .draining, .ending, .ended:
            break
        }
    }

    /// Asks the peers to prefer the routes of others from now on (RFC 8326).
    mutating func drain(in turn: inout Turn) {
        guard phase == .speaking else { return }
        phase = .draining
        if !table.routes.isEmpty { turn.emit(.speak(.routes(table.routes.mapValues(\.draining)))) }
    }

    /// Withdraws all routes and ends the sessions.
    mutating func end(node: String, in turn: inout Turn) {
        guard phase != .ending, phase != .ended else { return }
        phase = .ending
        if !peerings.isEmpty { turn.emit(.speak(.end(text: "lbd on \(node) has been stopped"))) }
    }

    // MARK: What BGP reports

    /// Handles a report of the BGP sessions.
    mutating func note(_ report: PeeringReport, in turn: inout Turn) {
        switch report {
        case .ended: phase = .ended
        case .session(let peering, let report): note(report, of: peering, in: &turn)
        }
    }

    private mutating func note(_ report: BGP.Report, of peering: Peering, in turn: inout Turn) {
        guard states[peering] != nil else { return }
        let name = peering.peer.name
        switch report {
        case .up(let negotiation):
            states[peering] = .up
            let families = negotiation.families.compactMap(\.unicast?.rawValue).joined(separator: " and ")
            let offer = families.isEmpty ? "but not for routes of IPv4 or IPv6" : "for routes of \(families)"
            turn.record(
                .notice, .peeringUp, "the BGP session with \(name) is up, \(offer)", address: peering.peer.address)
        case .down(let cause):
            states[peering] = .down(cause)
            if phase == .ending { return }
            turn.record(
                .warning, .peeringDown, "the BGP session with \(name) is down: \(cause)", address: peering.peer.address)
        case .failed(let cause):
            states[peering] = .down(cause)
            turn.record(
                .warning, .peeringFailed, "no BGP session with \(name): \(cause); trying again",
                address: peering.peer.address)
        case .ended:
            break
        }
    }

    /// The sessions that are not up although they should be, in the order of the configuration.
    var problems: [String] {
        peerings.compactMap { peering in
            guard case .down(let cause) = states[peering], phase == .speaking else { return nil }
            return "no BGP session with \(peering.peer.name): \(cause)"
        }
    }
}

extension Peer {
    /// The router as messages name it.
    var name: String { peerASN.map { "\(address) (AS \($0))" } ?? "\(address)" }
}

import Wire

/// The daemon's life cycle, which determines the data by which it decides about the addresses of Services.
package enum Knowledge: Sendable {
    /// The API server's lists are not complete, and the daemon keeps what the previous one handed over. If the server
    /// stays unreachable, the saved state is used from `offlineAt`.
    case starting(offlineAt: Instant?)
    /// The daemon serves from the state that the previous one saved: see `OfflineStart`. Once the server responds, that
    /// lasts `until` the lists should be complete.
    case offline(until: Instant?)
    /// All lists were complete once.
    case current
    /// Another host has this node's name, so this one takes no part.
    case aside
    /// The daemon hands its addresses over, using the state that it was in when it was asked to stop.
    indirect case leaving(Departure, from: Knowledge)
    /// The process ends. Later events are ignored.
    case over

    /// The state before `leaving`; otherwise the current one.
    private var basis: Knowledge { if case .leaving(_, from: let before) = self { before } else { self } }

    package var isCurrent: Bool { if case .current = basis { true } else { false } }
    package var isOffline: Bool { if case .offline = basis { true } else { false } }
    package var isAside: Bool { if case .aside = basis { true } else { false } }
    package var isOver: Bool { if case .over = self { true } else { false } }
    package var isLeaving: Bool { departure != nil || isOver }
    /// Whether this node takes part in the elections.
    package var takesPart: Bool { isCurrent || isOffline }
    package var phase: DaemonPhase { isLeaving ? .leaving : isCurrent ? .current : isAside ? .aside : .starting }

    /// The progress of the graceful shutdown; nil while there is none.
    package var departure: Departure? { if case .leaving(let departure, from: _) = self { departure } else { nil } }

    /// Begins the graceful shutdown, or stores its progress.
    mutating func leave(_ departure: Departure) { self = .leaving(departure, from: basis) }

    /// Switches between `starting` and `offline` once the API server has been unreachable (`isSilent`), or reachable,
    /// for long enough. Returns whether it switched.
    mutating func followServer(isSilent: Bool, at now: Instant) -> Bool {
        let wasOffline = isOffline
        switch self {
        case .starting(let due?) where isSilent && due <= now: self = .offline(until: nil)
        case .offline(let due?) where !isSilent && due <= now: self = .starting(offlineAt: nil)
        case .starting(let due):
            self = .starting(offlineAt: isSilent ? due ?? now.advanced(by: OfflineStart.patience) : nil)
        case .offline(let due): self = .offline(until: isSilent ? nil : due ?? now.advanced(by: OfflineStart.listLimit))
        case .current, .aside, .leaving, .over: break
        }
        return isOffline != wasOffline
    }

    /// When `updateOfflineMode` may have something to do.
    var serverDeadline: Instant? {
        switch basis {
        case .starting(let due), .offline(let due): due
        case .current, .aside, .leaving, .over: nil
        }
    }
}

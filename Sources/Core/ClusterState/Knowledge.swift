import Wire

/// The daemon's life cycle: what it goes by when it decides about the addresses of Services.
package enum Knowledge: Sendable {
    /// The lists of the API server are not complete. It keeps what the previous daemon handed over. If the server stays
    /// silent, memory counts from `offlineAt`.
    case starting(offlineAt: Instant?)
    /// It serves what the previous daemon knew last: see `OfflineStart`. Once the server answers, that lasts `until`
    /// the lists should be complete.
    case offline(until: Instant?)
    /// All lists were complete once.
    case current
    /// Another host has this node's name, so this one takes no part.
    case aside
    /// It hands its addresses over, by what it knew when it was told to stop.
    indirect case leaving(Departure, from: Knowledge)
    /// The process ends. Later events are ignored.
    case over

    /// What it knows, whether it is leaving or not.
    private var basis: Knowledge { if case .leaving(_, from: let before) = self { before } else { self } }

    package var isCurrent: Bool { if case .current = basis { true } else { false } }
    package var isOffline: Bool { if case .offline = basis { true } else { false } }
    package var isAside: Bool { if case .aside = basis { true } else { false } }
    package var isOver: Bool { if case .over = self { true } else { false } }
    package var isLeaving: Bool { departure != nil || isOver }
    /// Whether this node takes part in the elections.
    package var takesPart: Bool { isCurrent || isOffline }
    package var phase: DaemonPhase { isLeaving ? .leaving : isCurrent ? .current : isAside ? .aside : .starting }

    /// How far the departure has come; nil while there is none.
    package var departure: Departure? { if case .leaving(let departure, from: _) = self { departure } else { nil } }

    /// Begins or continues the departure.
    mutating func leave(_ departure: Departure) { self = .leaving(departure, from: basis) }

    /// Goes from `starting` to `offline` or back, once the API server has been silent, or not, for long enough. Returns
    /// whether it did.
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

    /// When `followServer` may have something to do.
    var serverDeadline: Instant? {
        switch basis {
        case .starting(let due), .offline(let due): due
        case .current, .aside, .leaving, .over: nil
        }
    }
}

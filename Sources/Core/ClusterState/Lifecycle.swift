import Wire

/// The daemon's life cycle, which determines the data by which it decides about the addresses of Services.
package enum Lifecycle: Sendable {
    /// The API server's lists are not complete, and the daemon keeps what the previous one handed over. If the server
    /// stays unreachable, the saved state is used from `offlineAt`.
    case starting(offlineAt: Instant?)
    /// The daemon serves from the state that the previous one saved: see `OfflineStart`. Once the server responds, that
    /// lasts `until` the lists should be complete.
    case offline(until: Instant?)
    /// All lists were complete once.
    case current
    /// Another host has this node's name, so this one takes no part.
    case duplicateName
    /// The daemon hands its addresses over, using the state that it was in when it was asked to stop.
    indirect case leaving(GracefulShutdown, from: Lifecycle)
    /// The process ends. Later events are ignored.
    case ended

    /// The state before `leaving`; otherwise the current one.
    private var stateBeforeLeaving: Lifecycle { if case .leaving(_, from: let before) = self { before } else { self } }

    /// Whether the state is `current`, or was when the daemon began to leave.
    package var isCurrent: Bool { if case .current = stateBeforeLeaving { true } else { false } }
    /// The same for `offline`.
    package var isOffline: Bool { if case .offline = stateBeforeLeaving { true } else { false } }
    /// The same for `duplicateName`.
    package var hasDuplicateName: Bool { if case .duplicateName = stateBeforeLeaving { true } else { false } }
    /// Whether the state is `ended`.
    package var hasEnded: Bool { if case .ended = self { true } else { false } }
    /// Whether the daemon is handing its addresses over, or has ended.
    package var isLeaving: Bool { shutdown != nil || hasEnded }
    /// Whether this node takes part in the elections.
    package var isParticipating: Bool { isCurrent || isOffline }
    /// The state as the features and the status see it.
    package var phase: DaemonPhase {
        isLeaving ? .leaving : isCurrent ? .current : hasDuplicateName ? .duplicateName : .starting
    }

    /// The progress of the graceful shutdown; nil while there is none.
    package var shutdown: GracefulShutdown? {
        if case .leaving(let departure, from: _) = self { departure } else { nil }
    }

    /// Begins the graceful shutdown, or stores its progress.
    mutating func setLeaving(_ departure: GracefulShutdown) { self = .leaving(departure, from: stateBeforeLeaving) }

    /// Switches between `starting` and `offline` once the API server has been unreachable (`isSilent`), or reachable,
    /// for long enough. Returns whether it switched.
    mutating func enterOrLeaveOfflineIfDue(isUnreachable isSilent: Bool, at now: Instant) -> Bool {
        let wasOffline = isOffline
        switch self {
        case .starting(let due?) where isSilent && due <= now: self = .offline(until: nil)
        case .offline(let due?) where !isSilent && due <= now: self = .starting(offlineAt: nil)
        case .starting(let due):
            self = .starting(offlineAt: isSilent ? due ?? now.advanced(by: OfflineStart.serverTimeout) : nil)
        case .offline(let due):
            self = .offline(until: isSilent ? nil : due ?? now.advanced(by: OfflineStart.listTimeout))
        case .current, .duplicateName, .leaving, .ended: break
        }
        return isOffline != wasOffline
    }

    /// When `enterOrLeaveOfflineIfDue` may have something to do.
    var offlineModeDeadline: Instant? {
        switch stateBeforeLeaving {
        case .starting(let due), .offline(let due): due
        case .current, .duplicateName, .leaving, .ended: nil
        }
    }
}

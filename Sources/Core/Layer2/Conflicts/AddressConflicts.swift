import Allocation
import Wire

/// Tracks other hosts that use the addresses that this node announces, or is about to: from the first probe to the
/// defence (RFC 5227). The leader has probed an address before assigning it: see `ConflictDetection`.
struct AddressConflicts {
    /// How long after a probe that has shown nothing the next one follows.
    private static let failedPause = Duration.seconds(1)
    /// How long after another host was found at an address it is probed again.
    private static let usedPause = Duration.seconds(10)
    /// The same for an address that was withdrawn.
    private static let withdrawnPause = Duration.seconds(300)
    /// How often an address may be defended: DEFEND_INTERVAL (section 1.1).
    private static let defendInterval = Duration.seconds(10)
    /// How long another host's last claim is reported.
    private static let claimLifetime = Duration.seconds(3_600)
    /// How long a node needs at most to find out whether another host uses the address that it has taken.
    private static let probeDuration = Duration.seconds(8)
    /// How long an address may be without an owner until another host may have taken it.
    private static let vacancyLimit = Duration.seconds(5)

    /// Most addresses have no state: no host was seen there, and there is no reason to probe.
    private enum State: Hashable {
        /// Another node announces the address, or did `until` lately. That is as good as a probe.
        case ownedElsewhere(since: Instant, until: Instant?)
        /// A probe is in flight (section 2.1). The previous one found `user`.
        case probing(user: MACAddress?)
        /// A probe has found `user`, or had no result. The next one may be sent at `until`; nil means now.
        case waiting(user: MACAddress?, until: Instant?)
        /// A probe has found no host.
        case free
        /// This node announces the address, and so does `user`, or another node's lbd (section 2.4).
        case contested(user: MACAddress?, defendedAt: Instant?, until: Instant)
        /// No node announces the address, and this one probes it now and then (section 2.4 (b)).
        case withdrawn(probeAt: Instant)

        var deadline: Instant? {
            switch self {
            case .waiting(_, let until): until
            case .contested(_, _, let due), .withdrawn(let due): due
            case .ownedElsewhere, .probing, .free: nil
            }
        }
    }

    var nodeMACAddresses = NodeMACAddresses()
    private var states: [IPAddress: State] = [:]
    private(set) var watchedInterfaces: Set<UInt32> = []

    /// Requests reports of other hosts' claims on these `interfaces`.
    mutating func watchForClaims(on interfaces: Set<UInt32>, in turn: inout Turn) {
        guard interfaces != watchedInterfaces else { return }
        watchedInterfaces = interfaces
        turn.emit(.network(.watch(on: interfaces.sorted())))
    }

    /// The other host at `address`.
    func conflictingHost(of address: IPAddress) -> MACAddress? {
        switch states[address] {
        case .probing(let user), .waiting(let user, _), .contested(let user, _, _): user
        case .ownedElsewhere, .free, .withdrawn, nil: nil
        }
    }

    /// Drops the state of an address that this node has released, or that no Service needs.
    mutating func forget(_ address: IPAddress) { states[address] = nil }

    // MARK: Before this node announces

    /// Records whether `address` belongs to another node that is alive.
    mutating func trackRemoteOwner(of address: IPAddress, isElsewhere: Bool, at now: Instant) {
        if case .ownedElsewhere(let since, until: nil) = states[address] {
            states[address] = .ownedElsewhere(since: since, until: isElsewhere ? nil : now)
        } else if isElsewhere {
            states[address] = .ownedElsewhere(since: now, until: nil)
        }
    }

    /// Whether no other host uses `address`: a probe has shown it, or another node had it until now for long enough.
    func isFree(_ address: IPAddress, at now: Instant) -> Bool {
        guard case .ownedElsewhere(let since, let until) = states[address] else { return states[address] == .free }
        let end = until ?? now
        return since.duration(to: end) >= Self.probeDuration && end.duration(to: now) <= Self.vacancyLimit
    }

    /// Sends `probe`, unless one is in flight or the last one is too recent.
    mutating func sendProbeIfDue(_ probe: ScopedAddress, in turn: inout Turn) {
        switch states[probe.address] {
        case .probing, .waiting(_, until: _?): break
        default:
            states[probe.address] = .probing(user: conflictingHost(of: probe.address))
            turn.emit(.network(.probe(probe)))
        }
    }

    /// Records the result of a probe that `sendProbeIfDue` sent.
    mutating func recordProbeResult(for address: IPAddress, _ finding: ConflictDetection.ProbeResult, at now: Instant) {
        guard case .probing(let before) = states[address] else { return }
        states[address] =
            switch finding {
            case .free: .free
            case .used(by: let mac): .waiting(user: mac, until: now.advanced(by: Self.usedPause))
            case .ours, .unknown: .waiting(user: before, until: now.advanced(by: Self.failedPause))
            }
    }

    // MARK: While this node announces

    /// Records that the host at `mac` announces `address` too. Returns whether that is new.
    mutating func recordConflict(on address: IPAddress, with mac: MACAddress, at now: Instant) -> Bool {
        let old = activeConflict(on: address)
        states[address] = .contested(
            user: mac, defendedAt: old?.defendedAt, until: now.advanced(by: Self.claimLifetime))
        return old?.user != mac
    }

    /// Announces `address` once more on these `interfaces`. Returns false instead if that was done just now, in vain.
    @discardableResult
    mutating func defendUnlessRecentlyDefended(_ address: IPAddress, on interfaces: [UInt32], in turn: inout Turn)
        -> Bool
    {
        let old = activeConflict(on: address)
        if let last = old?.defendedAt, last.duration(to: turn.now) < Self.defendInterval { return false }
        states[address] = .contested(
            user: old?.user, defendedAt: turn.now, until: turn.now.advanced(by: Self.claimLifetime))
        for index in interfaces { turn.emit(.network(.defend(ScopedAddress(address, on: index)))) }
        return true
    }

    private func activeConflict(on address: IPAddress) -> (user: MACAddress?, defendedAt: Instant?)? {
        if case .contested(let user, let defendedAt, _) = states[address] { (user, defendedAt) } else { nil }
    }

    /// The lowest address that another host announces too.
    var firstConflict: (address: IPAddress, macAddress: MACAddress)? {
        states.keys.compactMap { address in activeConflict(on: address)?.user.map { (address, $0) } }.min {
            $0.0 < $1.0
        }
    }

    // MARK: After a withdrawal

    /// Starts or stops the periodic probes by which this node finds out when a withdrawn `address` is free again.
    mutating func updateReprobeTimer(for address: IPAddress, isWithdrawn: Bool, at now: Instant) {
        if case .withdrawn = states[address] {
            if !isWithdrawn { forget(address) }
        } else if isWithdrawn {
            states[address] = .withdrawn(probeAt: now.advanced(by: Self.withdrawnPause))
        }
    }

    // MARK: Timers

    /// Ends the waits that are over, forgets old claims, and probes withdrawn addresses in their `networks`.
    mutating func expireStatesAndReprobe(on networks: LocalNetworks, in turn: inout Turn) {
        let due = states.filter { $0.value.deadline.map { $0 <= turn.now } ?? false }
        for (address, state) in due.sorted(by: { $0.key < $1.key }) {
            switch state {
            case .waiting(let user, _):
                states[address] = .waiting(user: user, until: nil)
                turn.markAddressToReconcile(address)
            case .withdrawn:
                states[address] = .withdrawn(probeAt: turn.now.advanced(by: Self.withdrawnPause))
                if let probe = networks.scopedToInterfaceInSubnet(address) { turn.emit(.network(.probe(probe))) }
            default: forget(address)
            }
        }
    }

    var nextDeadline: Instant? { states.values.lazy.compactMap(\.deadline).min() }
}

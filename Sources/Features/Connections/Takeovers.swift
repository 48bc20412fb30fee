import Model
import Wire

/// The addresses that this node has taken from an owner that could not hand its connections over.
///
/// That owner may be back in a moment. So the kernel drops the segments of unknown connections, which their pods would
/// reset, and the connections are fetched when the owner returns. After the grace time those that send are reset,
/// unless a new connection would have no pod to go to. The idle ones are still fetched.
///
/// A node that reaches nobody protects its own addresses in the same way. Another node may have taken them, and clients
/// of that node may be misled to this one in the moment of its return.
struct Takeovers {
    /// The destinations whose unknown segments are dropped.
    struct Held: Hashable, Sendable {
        var addresses: Set<IPAddress> = []
        var ports: Set<SocketAddress> = []
    }

    /// What the Balancer knows.
    struct Surroundings: Hashable {
        /// The other nodes that can take part in a handover now.
        var participants: Set<String> = []
        /// The addresses that this node announces; at least those that were taken over, or all if it `isInDoubt`.
        var owned: Set<IPAddress> = []
        /// Whether this node is cut off, or may be.
        var isInDoubt = false
        /// The nodes whose hosts are unreachable.
        var unreachable: Set<String> = []
    }

    /// How often the pods are looked for, and a fetch that has failed is repeated.
    private static let period = Duration.seconds(1)
    /// Linux gives up a connection after retransmitting for about so long.
    private static let limit = Duration.seconds(900)

    private struct Takeover {
        /// The nodes that may have connections of the address, or pods of those.
        var unreachableNodes: Set<String>
        /// Those of them that are back.
        var returned: Set<String> = []
        /// Those that have handed their connections over since the last one returned.
        var fetched: Set<String> = []
        var since: Instant
        /// Until when unknown segments are dropped.
        var endsAt: Instant
        /// Whether a node has returned after the clients had stopped waiting.
        var isLate = false

        /// Whether some clients of `address` still wait. `podless` are the addresses of the `waiting` ports.
        func holds(_ address: IPAddress, podless: Set<IPAddress>, at now: Instant) -> Bool {
            now < endsAt || podless.contains(address)
        }
    }

    private let mutations: Mutation
    private var byAddress: [IPAddress: Takeover] = [:]
    /// The ports that have had no reachable pod, and until when their clients wait.
    private var waiting: [SocketAddress: Instant] = [:]
    private var surroundings = Surroundings()
    /// The nodes that have been participants since the oldest takeover began.
    private var formerParticipants: Set<String> = []
    /// The addresses for which the Balancer waits.
    private var requested: [IPAddress] = []
    /// What the kernel has, or is being given.
    private var held = Held()
    private var isApplying = false
    /// Whether there was an event since the last pass over the addresses.
    private var hasChanged: Bool = false
    private var reviewAt: Instant?
    private(set) var nextDeadline: Instant?

    init(mutations: Mutation = []) { self.mutations = mutations }

    var isInDoubt: Bool { surroundings.isInDoubt }

    /// The `Surroundings` in this `view`; nil if they do not matter or have not changed.
    func surroundings(in view: any ClusterView) -> Surroundings? {
        let isInDoubt = view.connectivity != .connected
        guard !byAddress.isEmpty || isInDoubt || surroundings.isInDoubt else { return nil }
        let addresses: [IPAddress] = Array(byAddress.keys) + (isInDoubt ? view.announced : [])
        let new = Surroundings(
            participants: view.participants, owned: Set(addresses.filter(view.owns)), isInDoubt: isInDoubt,
            unreachable: Set(view.hosts.filter { $0.value.reachability == .unreachable }.keys))
        return new == surroundings ? nil : new
    }

    /// This node is about to take these addresses. Only a failover holds their connections.
    mutating func add(_ request: HandoverRequest, at now: Instant) {
        guard !request.absent.isEmpty else { return }
        hasChanged = true
        let isHeld = request.isFailover && !mutations.contains(.hasNoGrace)
        for address in request.addresses {
            let old = byAddress[address]
            let absent = request.absent.union(old.map { $0.unreachableNodes.subtracting($0.fetched) } ?? [])
            let endsAt = isHeld ? now.advanced(by: HostState.graceTime) : old?.endsAt ?? now
            // Those that are back already wait for the next review, in case one of them takes the address too.
            let returned = absent.intersection(request.participants).subtracting([request.donor])
            byAddress[address] = Takeover(unreachableNodes: absent, returned: returned, since: now, endsAt: endsAt)
        }
        if request.isFailover { requested += request.addresses }
        surroundings.participants = request.participants
        surroundings.owned.subtract(request.addresses)
    }

    mutating func updateSurroundings(_ new: Surroundings, at now: Instant) {
        // The connections to the pods of a node that fails later have to wait for that node too.
        for (address, takeover) in byAddress
        where !takeover.unreachableNodes.isEmpty && !new.unreachable.isSubset(of: takeover.unreachableNodes) {
            byAddress[address]?.unreachableNodes.formUnion(new.unreachable)
        }
        let exposed =
            !new.isInDoubt ? [] : surroundings.isInDoubt ? new.owned.subtracting(surroundings.owned) : new.owned
        for address in exposed where byAddress[address] == nil {
            byAddress[address] = Takeover(unreachableNodes: [], since: now, endsAt: now)
        }
        if !byAddress.isEmpty { formerParticipants.formUnion(surroundings.participants) }
        (surroundings, hasChanged) = (new, true)
    }

    /// The end of a `Directive.holdUnknown`.
    mutating func finishApplying() { (isApplying, hasChanged) = (false, true) }

    /// The previous owner has handed over the connections of this `request`.
    mutating func finishFetching(_ request: HandoverRequest) {
        for address in request.addresses where byAddress[address]?.returned.contains(request.donor) == true {
            byAddress[address]?.fetched.insert(request.donor)
            hasChanged = true
        }
    }

    /// The end of a `Directive.findPods`: the ports whose pods are all on these nodes without a live daemon.
    mutating func recordPortsAwaitingPods(_ nodes: [SocketAddress: Set<String>], at now: Instant) {
        for (port, nodes) in nodes where byAddress[port.address] != nil && nodes.isSubset(of: surroundings.unreachable)
        {
            waiting[port] = now.advanced(by: HostState.graceTime)
            hasChanged = true
        }
    }

    /// Does what is due. Returns the handovers to begin.
    mutating func act(at now: Instant, _ directives: inout [HandoverController.Directive]) -> [HandoverRequest] {
        // With thousands of addresses, a pass for each message of a handover would delay the heartbeats.
        guard hasChanged || surroundings.isInDoubt || nextDeadline.map({ $0 <= now }) == true else { return [] }
        hasChanged = false
        let isDue = reviewAt.map { $0 <= now } ?? false
        if surroundings.isInDoubt {
            for address in byAddress.keys { byAddress[address]?.endsAt = now.advanced(by: HostState.graceTime) }
        }
        forget(at: now)
        let podless = Set<IPAddress>(waiting.keys.map(\.address))
        let isHolding: Bool = byAddress.contains { $1.holds($0, podless: podless, at: now) }
        let taken: Set<IPAddress> =
            isDue ? addresses { !$1.unreachableNodes.isEmpty && $1.holds($0, podless: podless, at: now) } : []
        let requests = drainDueRequests(isRepeating: isDue, podless: podless, at: now)
        let isFetching = byAddress.contains {
            !$1.returned.isSubset(of: $1.fetched) && surroundings.owned.contains($0)
        }
        if !isHolding, !isFetching {
            reviewAt = nil
        } else if isDue || reviewAt == nil {
            reviewAt = now.advanced(by: Self.period)
            if !taken.isEmpty { directives.append(.findPods(of: taken)) }
        }
        apply(at: now, &directives)
        let ends = byAddress.values.lazy.map { now < $0.endsAt ? $0.endsAt : $0.since.advanced(by: Self.limit) }
        nextDeadline = [reviewAt, ends.min(), waiting.values.min()].compactMap { $0 }.min()
        return requests
    }

    private func addresses(where isIncluded: (IPAddress, Takeover) -> Bool) -> Set<IPAddress> {
        Set(byAddress.compactMap { isIncluded($0, $1) ? $0 : nil })
    }

    private mutating func drainDueRequests(isRepeating: Bool, podless: Set<IPAddress>, at now: Instant)
        -> [HandoverRequest]
    {
        var wanted: [String: [IPAddress]] = [:]
        let missing = formerParticipants.subtracting(surroundings.participants)
        for (address, var takeover) in byAddress {
            let isQuiet: Bool =
                takeover.returned.isEmpty && takeover.unreachableNodes.isDisjoint(with: surroundings.participants)
            guard !isQuiet, surroundings.owned.contains(address) else { continue }
            let returned = takeover.unreachableNodes.intersection(surroundings.participants)
            guard returned != takeover.returned || isRepeating else { continue }
            // A fetch leaves out the pods of a node that is missing just now, so it is repeated when that node is back.
            // The old owner itself can cause this: it returns with the gossip that all others are dead.
            if !returned.isEmpty { takeover.unreachableNodes.formUnion(missing) }
            // The connections to the pods of a node that has only now returned could not move before.
            let hasNews = !returned.isSubset(of: takeover.returned)
            if hasNews { takeover.fetched = [] }
            // The bypass may still be resetting connections to that node's pods, so these wait for the next review.
            if hasNews, !takeover.holds(address, podless: podless, at: now) {
                (takeover.isLate, takeover.endsAt) = (true, now.advanced(by: HostState.graceTime))
            }
            takeover.returned = returned
            byAddress[address] = takeover
            for donor in returned.subtracting(takeover.fetched) where hasNews && !takeover.isLate || isRepeating {
                wanted[donor, default: []].append(address)
            }
        }
        return wanted.sorted { $0.key < $1.key }.flatMap { donor, all in
            [false, true].compactMap { isLate in
                let addresses = all.filter { byAddress[$0]?.isLate == isLate }.sorted()
                var request = HandoverRequest(
                    addresses: addresses, donor: donor, isOptional: false, participants: surroundings.participants,
                    absent: [donor])
                request.isLate = isLate
                return addresses.isEmpty ? nil : request
            }
        }
    }

    private mutating func forget(at now: Instant) {
        waiting = waiting.filter { now < $0.value }
        let podless = Set<IPAddress>(waiting.keys.map(\.address))
        let over: Set<IPAddress> = addresses { address, takeover in
            let isAwaited = !takeover.unreachableNodes.isEmpty && !mutations.contains(.forgetsLateOwners)
            let isComplete = !takeover.fetched.isEmpty && takeover.fetched == takeover.unreachableNodes
            return !(isAwaited || takeover.holds(address, podless: podless, at: now)) || isComplete
                || takeover.since.advanced(by: Self.limit) <= now
        }
        for address in over { byAddress[address] = nil }
        if byAddress.isEmpty { formerParticipants = [] }
        waiting = waiting.filter { byAddress[$0.key.address] != nil }
    }

    /// Changes the kernel's table, one change at a time.
    private mutating func apply(at now: Instant, _ directives: inout [HandoverController.Directive]) {
        guard !isApplying else { return }
        let wanted = Held(addresses: addresses { now < $1.endsAt }, ports: Set(waiting.keys))
        if wanted != held {
            (held, isApplying) = (wanted, true)
            directives.append(.holdUnknown(wanted))
        } else if !requested.isEmpty {
            directives.append(.report(.held(requested)))
            requested = []
        }
    }
}

extension ClusterView {
    /// The other nodes whose daemons have run and are not heard now.
    var nodesMissingDaemon: Set<String> { Set(hosts.filter(\.value.isDaemonMissing).keys) }
}

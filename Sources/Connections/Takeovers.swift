import Model
import Wire

/// The addresses that this node has taken from an owner that could not hand its connections over.
///
/// That owner may be back in a moment. So the kernel drops the segments of unknown connections, which their pods would
/// reset, and the connections are fetched when the owner returns. After the grace time they are reset, unless a new
/// connection would have no pod to go to.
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
        /// The addresses that this node announces; at least those that were taken over, or all if it `isCutOff`.
        var owned: Set<IPAddress> = []
        /// Whether this node reaches nobody.
        var isCutOff = false
        /// The nodes whose hosts are unreachable.
        var unreachable: Set<String> = []
    }

    /// How often the pods are looked for, and a fetch that has failed is repeated.
    private static let period = Duration.seconds(1)
    /// Linux gives up a connection after retransmitting for about so long.
    private static let limit = Duration.seconds(900)

    private struct Takeover {
        /// The nodes that may have connections of the address, or pods of those.
        var absent: Set<String>
        /// Those of them that are back.
        var returned: Set<String> = []
        /// Those that have handed their connections over since the last one returned.
        var fetched: Set<String> = []
        var since: Instant
        var endsAt: Instant
    }

    private let mutations: Mutation
    private var byAddress: [IPAddress: Takeover] = [:]
    /// The ports that have had no reachable pod, and until when their clients wait.
    private var waiting: [SocketAddress: Instant] = [:]
    private var surroundings = Surroundings()
    /// The addresses for which the Balancer waits.
    private var requested: [IPAddress] = []
    /// What the kernel has, or is being given.
    private var held = Held()
    private var isApplying = false
    private var reviewAt: Instant?
    private(set) var nextDeadline: Instant?

    init(mutations: Mutation = []) { self.mutations = mutations }

    var isCutOff: Bool { surroundings.isCutOff }

    /// The `Surroundings` in this `view`; nil if they do not matter or have not changed.
    func surroundings(in view: any ClusterView) -> Surroundings? {
        guard !byAddress.isEmpty || view.isCutOff || surroundings.isCutOff else { return nil }
        let addresses = (view.isCutOff ? view.announced : []).union(byAddress.keys)
        let new = Surroundings(
            participants: view.participants, owned: addresses.filter(view.owns), isCutOff: view.isCutOff,
            unreachable: Set(view.hosts.filter { $0.value.reachability == .unreachable }.keys))
        return new == surroundings ? nil : new
    }

    /// This node is about to take these addresses.
    mutating func add(_ request: HandoverRequest, at now: Instant) {
        let endsAt = now.advanced(by: mutations.contains(.hasNoGrace) ? .zero : HostState.graceTime)
        for address in request.addresses {
            let absent = request.absent.union(byAddress[address]?.absent ?? [])
            byAddress[address] = Takeover(absent: absent, since: now, endsAt: endsAt)
        }
        requested += request.addresses
        surroundings.participants = request.participants
        surroundings.owned.subtract(request.addresses)
    }

    mutating func follow(_ new: Surroundings, at now: Instant) {
        for address in new.owned where new.isCutOff && !surroundings.isCutOff && byAddress[address] == nil {
            byAddress[address] = Takeover(absent: [], since: now, endsAt: now)
        }
        surroundings = new
    }

    /// The end of a `Directive.holdUnknown`.
    mutating func finishApplying() { isApplying = false }

    /// The `donor` has handed over the connections of these addresses. Returns whether all were waiting for that.
    mutating func finishFetching(_ addresses: [IPAddress], from donor: String) -> Bool {
        let awaited = addresses.filter { byAddress[$0]?.returned.contains(donor) == true }
        for address in awaited { byAddress[address]?.fetched.insert(donor) }
        return awaited.count == addresses.count
    }

    /// The end of a `Directive.findPods`: the ports whose pods are all on these silent nodes.
    mutating func note(_ nodes: [SocketAddress: Set<String>], at now: Instant) {
        for (port, nodes) in nodes where byAddress[port.address] != nil && nodes.isSubset(of: surroundings.unreachable)
        {
            waiting[port] = now.advanced(by: HostState.graceTime)
        }
    }

    /// Does what is due. Returns the handovers to begin.
    mutating func act(at now: Instant, _ directives: inout [Instance.Directive]) -> [HandoverRequest] {
        let isDue = reviewAt.map { $0 <= now } ?? false
        if surroundings.isCutOff {
            for address in byAddress.keys { byAddress[address]?.endsAt = now.advanced(by: HostState.graceTime) }
        }
        let requests = takeRequests(isRepeating: isDue)
        forget(at: now)
        if byAddress.isEmpty {
            reviewAt = nil
        } else if isDue || reviewAt == nil {
            reviewAt = now.advanced(by: Self.period)
            let taken = Set(byAddress.filter { !$0.value.absent.isEmpty }.keys)
            if isDue, !taken.isEmpty { directives.append(.findPods(of: taken)) }
        }
        apply(at: now, &directives)
        let ends = byAddress.values.lazy.map(\.endsAt).filter { now < $0 }
        nextDeadline = [reviewAt, ends.min(), waiting.values.min()].compactMap { $0 }.min()
        return requests
    }

    private mutating func takeRequests(isRepeating: Bool) -> [HandoverRequest] {
        var wanted: [String: [IPAddress]] = [:]
        for (address, var takeover) in byAddress where surroundings.owned.contains(address) {
            let returned = takeover.absent.intersection(surroundings.participants)
            // The connections to the pods of a node that has only now returned could not move before.
            let hasNews = !returned.isSubset(of: takeover.returned)
            if hasNews { takeover.fetched = [] }
            takeover.returned = returned
            byAddress[address] = takeover
            for donor in returned.subtracting(takeover.fetched) where hasNews || isRepeating {
                wanted[donor, default: []].append(address)
            }
        }
        return wanted.sorted { $0.key < $1.key }.map { donor, addresses in
            HandoverRequest(
                addresses: addresses.sorted(), donor: donor, isOptional: false,
                participants: surroundings.participants, absent: [donor])
        }
    }

    private mutating func forget(at now: Instant) {
        let patient = Set(waiting.lazy.filter { now < $0.value }.map(\.key.address))
        byAddress = byAddress.filter { address, takeover in
            let isComplete = !takeover.fetched.isEmpty && takeover.fetched == takeover.absent
            return (now < takeover.endsAt || patient.contains(address)) && !isComplete
                && now < takeover.since.advanced(by: Self.limit)
        }
        waiting = waiting.filter { now < $0.value && byAddress[$0.key.address] != nil }
    }

    /// Changes the kernel's table, one change at a time.
    private mutating func apply(at now: Instant, _ directives: inout [Instance.Directive]) {
        guard !isApplying else { return }
        let wanted = Held(addresses: Set(byAddress.filter { now < $0.value.endsAt }.keys), ports: Set(waiting.keys))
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
    var silentNodes: Set<String> { Set(hosts.filter(\.value.isDaemonMissing).keys) }
}

import KubeWatch
import Wire

@testable import Balancer
@testable import Layer2
@testable import Membership

/// What the rules about the right owner need to know of the past.
struct History {
    /// The node that took an address last.
    struct Tenure {
        var owner: Int
        var since: Instant
        var epoch: UInt64?
        var releasedAt: Instant?
    }

    var tenures: [IPAddress: Tenure] = [:]
    /// When each address changed hands in the last minute, without a fault to explain that.
    var moves: [IPAddress: [Instant]] = [:]
    /// When a daemon last started, ended, froze or went on, or its link or a health check changed.
    var disturbedAt = Instant.zero
    /// When each Service or its endpoints last changed.
    var changedAt: [ObjectKey: Instant] = [:]
    /// When the last `APIOutage` of each node ended.
    var recoveredAt: [Int: Instant] = [:]
}

/// The rules about which node announces an address, and how often that changes.
extension World {
    /// Each rollout may cause a move, and each outage of the API server two.
    private static let movesPerMinute = 5
    /// How long a fault of a node or the network explains moves after it.
    private static let aftermath = Duration.seconds(15)
    /// How long news and a handover take at most.
    private static let slack = Duration.seconds(2)
    /// How long a node with working watches may hear nothing: it renews its own Lease every 10 s.
    private static let newsPeriod = Duration.seconds(12)

    /// Since when no fault of a node or the network explains a move; nil if one does now.
    private var calmSince: Instant? {
        guard losses.isEmpty, weather.isGood || isPeaceful else { return nil }
        var last = max(history.disturbedAt, losslessSince)
        for first in daemons.indices {
            for second in daemons.indices { last = max(last, gossipPlane.clearSince(between: first, and: second)) }
            for second in 0...daemons.count { last = max(last, lan.clearSince(between: first, and: second)) }
        }
        let since = last.advanced(by: Self.aftermath)
        return since <= now ? since : nil
    }

    /// The same if all daemons run, and the API server is prompt for those that reach it.
    private var orderlySince: Instant? {
        let areAllUp = daemons.allSatisfy { $0.isAwake && $0.isLinkUp && !$0.isLeaving && $0.unreachableUntil <= now }
        let isPrompt = isPeaceful || !weather.hasAPIFaults && !weather.hasChurn
        return areAllUp && isPrompt && !scenario.hasShares && !scenario.hasMetalLB ? calmSince : nil
    }

    // MARK: Moves

    /// Checks the move when `daemon` begins to announce `address`.
    mutating func checkMove(of address: IPAddress, to daemon: Daemon) {
        let tenure = History.Tenure(owner: daemon.index, since: now, epoch: daemon.epoch(of: address))
        guard let last = history.tenures.updateValue(tenure, forKey: address), last.owner != daemon.index,
            calmSince != nil, !scenario.hasShares
        else { return }
        let old = daemons[last.owner]
        if !isForcedOut(old, of: address) {
            let moves = (history.moves[address] ?? []).filter { $0.duration(to: now) < .seconds(60) } + [now]
            history.moves[address] = moves
            checker.require(
                moves.count <= Self.movesPerMinute, "\(address) has changed hands \(moves.count) times in a minute",
                at: now)
        }
        guard orderlySince != nil, let outage = apiOutages[daemon.index] else { return }
        let hasMissedIt = outage.since.advanced(by: Self.slack) < last.since
        // Two nodes whose views differ may claim a free address at once. Neither takes it from the other.
        let isTie = tenure.epoch != nil && tenure.epoch == last.epoch
        checker.require(
            isTie || !hasMissedIt || currentSince(old).map { $0 > last.since } ?? true,
            "\(daemon.name) has a stale view and takes \(address) from \(old.name), which has a current one", at: now)
        // A node does not know at once that it is stale.
        let limit = ViewFreshness.watchTimeout + Self.slack
        let areAllStale = daemons.indices.allSatisfy {
            apiOutages[$0].map { $0.since.duration(to: now) > limit } == true
        }
        checker.require(!areAllStale, "\(address) moves to \(daemon.name) while all views are stale", at: now)
    }

    mutating func recordRelease(of address: IPAddress, by daemon: Daemon) {
        guard history.tenures[address]?.owner == daemon.index else { return }
        history.tenures[address]?.releasedAt = now
        // A node that takes an address back at once has never released it.
        let others = daemons.filter { $0.claims.keys.contains { $0.address == address } }
        if let other = others.max(by: { $0.epoch(of: address) ?? 0 < $1.epoch(of: address) ?? 0 }) {
            checkMove(of: address, to: other)
        }
    }

    /// Whether the cluster leaves `daemon` no choice but to give `address` up, as a rollout with `Local` may for each
    /// pod.
    private func isForcedOut(_ daemon: Daemon, of address: IPAddress) -> Bool {
        server.nodes[ObjectKey(namespace: "", name: daemon.name)]?.isNetworkUnavailable == true
            || server.services.contains { key, service in
                service.isTrafficLocal && service.ingressAddresses.contains(address) && !isReady(key, on: daemon)
            }
    }

    // MARK: Owners

    /// Checks the owner of each address that only one Service has.
    mutating func checkFitness() {
        guard let orderlySince else { return }
        let services = server.services.values.filter(\.isLoadBalancer).sorted { $0.metadata.key < $1.metadata.key }
        for service in services {
            guard let address = service.ingressAddresses.first, let tenure = history.tenures[address],
                services.count(where: { $0.ingressAddresses.contains(address) }) == 1
            else { continue }
            let since = max(orderlySince, history.changedAt[service.metadata.key] ?? .zero)
            if let problem = problem(at: address, tenure, of: service, unchangedSince: since) {
                checker.require(false, "\(address): \(daemons[tenure.owner].name) \(problem)", at: now)
            }
        }
    }

    private func problem(
        at address: IPAddress, _ tenure: History.Tenure, of service: Service, unchangedSince: Instant
    ) -> String? {
        let (key, owner) = (service.metadata.key, daemons[tenure.owner])
        func isOver(_ time: Duration, since instants: Instant...) -> Bool {
            instants.allSatisfy { $0.duration(to: now) > time + Self.slack }
        }
        if let releasedAt = tenure.releasedAt {
            let isVain = unchangedSince.advanced(by: Self.slack) < releasedAt && isOver(.zero, since: releasedAt)
            return isVain && isReady(key, on: owner) ? "has a ready endpoint and has given way to nobody" : nil
        }
        // The others wait for news from the API server before they hold their view against a new owner.
        let settledSince = max(unchangedSince, tenure.since.advanced(by: Self.newsPeriod))
        // No other node may announce an address that is configured on the owner's interface.
        guard !owner.interfaceAddresses.contains(where: { $0.address == address }) else { return nil }
        // Nor would another node do better than the one with all the pods.
        guard daemons.contains(where: { $0 !== owner && isReady(key, on: $0) }) else { return nil }
        for other in daemons where other.index != owner.index && !other.isWithdrawn {
            guard let currentSince = currentSince(other), isOver(.zero, since: settledSince, currentSince) else {
                continue
            }
            let hasPod = isReady(key, on: other)
            if let outage = apiOutages[owner.index], let orderlySince,
                hasPod || !service.isTrafficLocal
            {
                let time = ViewFreshness.outdatedTimeout + (outage.isSilent ? ViewFreshness.watchTimeout : .zero)
                if isOver(time, since: outage.since, currentSince, orderlySince) {
                    return "has a stale view and does not give way to \(other.name)"
                }
            }
            guard hasPod, !isReady(key, on: owner), !scenario.hasAffinity else { continue }
            if service.isTrafficLocal { return "has no ready endpoint for local traffic, and \(other.name) has" }
            // The address stays on a wired node. It waits for the first node with a pod, which may be stale, or have
            // given it up because its replies were lost.
            let recoveredAt = history.recoveredAt.values.max() ?? .zero
            let backOffEnd = daemons.compactMap { $0.balancer?.layer2.ownership.backOffUntil[address] }.max() ?? .zero
            if apiOutages.isEmpty, owner.isWireless || !other.isWireless,
                isOver(Handovers.podStableTime, since: settledSince, recoveredAt, backOffEnd)
            {
                return "has no ready endpoint, and the address does not follow the pod to \(other.name)"
            }
        }
        return nil
    }

    /// Since when a node has reached the API server; nil if it does not, or has no healthy kube-proxy.
    private func currentSince(_ daemon: Daemon) -> Instant? {
        guard reachesAPI(daemon.index), kubeProxies.isEmpty || kubeProxies[daemon.index] else { return nil }
        return history.recoveredAt[daemon.index] ?? .zero
    }

    private func isReady(_ service: ObjectKey, on daemon: Daemon) -> Bool {
        server.slices[service]?.endpoints.contains { $0.nodeName == daemon.name && $0.isServing && !$0.isDraining }
            ?? false
    }
}

extension Daemon {
    /// The epoch at which it has taken `address`; nil if its owner record names another node.
    func epoch(of address: IPAddress) -> UInt64? {
        balancer?.layer2.ownership.records[address].flatMap { $0.owner == name ? $0.epoch : nil }
    }
}

import Foundation
import KubeWatch
import Wire

@testable import Balancer

/// A digest of all that happens in a run, for `scripts/same-runs` and `scripts/check-traces`. When the run is over, it
/// is added to the file that `SIM_TRACE` names. Without a file it takes only counts and times, since the rest is slow.
final class Trace {
    private static let file = ProcessInfo.processInfo.environment["SIM_TRACE"]
    /// What a daemon shows is mixed in after so long, and at one in so many changes of a view.
    private static let sampling = (period: Duration.seconds(10), changes: 16)

    private let seed: UInt64
    private let file: String?
    private var state = Digest()
    private var nextSamples: [Int: Instant] = [:]
    private var viewChanges = 0

    init(seed: UInt64, file: String? = Trace.file) {
        self.seed = seed
        self.file = file
    }

    deinit {
        guard let file, let stream = fopen(file, "a") else { return }
        fputs("\(seed) \(String(digest, radix: 16))\n", stream)
        fclose(stream)
    }

    var digest: UInt64 { state.value }

    func mix(_ word: UInt64) { state.mix(word: word) }

    /// Mixes in what one of a node's state machines has returned for an event, and passes it on.
    func mixing<Directive>(_ directives: [Directive], of node: Int, at now: Instant) -> [Directive] {
        mix(UInt64(node) << 32 | UInt64(directives.count))
        mix(UInt64(bitPattern: now.nanoseconds))
        if file != nil { for directive in directives { state.mix(directive) } }
        return directives
    }

    /// Mixes in which parts of the view an event has changed, and now and then all that can be read from the Balancer.
    func mix(_ changes: Set<ViewPart>, of daemon: Daemon, at now: Instant) {
        guard file != nil else { return }
        var isDue = nextSamples[daemon.index, default: .zero] <= now
        if !changes.isEmpty {
            state.mix(changes)
            viewChanges += 1
            isDue = isDue || viewChanges.isMultiple(of: Self.sampling.changes)
        }
        guard isDue, let balancer = daemon.balancer else { return }
        nextSamples[daemon.index] = now.advanced(by: Self.sampling.period)
        state.mix((balancer.overview(at: now), balancer.poolStatuses, balancer.shortage, balancer.saved))
        state.mix((balancer.ownAddress, balancer.hasRefusedPools, Set(balancer.podNetworks)))
        mix(balancer.view)
    }

    private func mix(_ view: any ClusterView) {
        state.mix((view.nodeName, view.phase, view.isUpToDate, view.isRefused, view.isOutdated, view.confirmedAt))
        state.mix((view.servicesListedAt, view.leases, view.hasPools, view.isLeader, view.leader))
        state.mix((view.services.count, Set(view.services.map(\.metadata.key)), view.announced))
        state.mix((view.routing, view.routes, view.forbiddenRoutes))
        state.mix((view.nodes, view.nodeObjects, view.liveNodes, view.hosts, view.participants))
        state.mix((view.isUnplugged, view.connectivity, view.gossipPort, view.hasKubeProxy, view.isKubeProxyHealthy))
        state.mix((view.interfaces, view.networks, view.gateways))
        for (_, service) in view.routing.services.sorted(by: { $0.key < $1.key }) {
            state.mix((view.addresses(of: service), view.exclusiveSince(service)))
            for address in service.ingressAddresses {
                state.mix((view.isLayer2(address), view.owns(address), view.isShared(address)))
                state.mix((view.isServiceAddress(address), view.interface(near: address)))
            }
        }
        let annotations = Set(view.routing.services.values.flatMap(\.annotations.keys))
        state.mix(Set(view.services(annotatedWith: Array(annotations)).map(\.metadata.key)))
    }
}

extension World {
    /// The `directives`, once they are in the trace.
    func traced<Directive>(_ directives: [Directive], of daemon: Daemon) -> [Directive] {
        trace.mixing(directives, of: daemon.index, at: now)
    }
}

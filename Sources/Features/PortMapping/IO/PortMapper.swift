import EventLoop
import FeatureAPI
import KubeWatch
import Model
import Reporting
import System
import Wire

/// The feature that has the router forward ports from the Internet: the timer and the worker of a `ForwardScheduler`.
/// When it stops, the forwards stay until the next owner renews them or they expire.
package final class PortMapper: Feature {
    /// The parts of the view that can change which node asks for which forward.
    static let parts: Set<ViewPart> = [
        .phase, .leadership, .liveNodes, .services, .announced, .owned, .lease(Ledger.leaseName),
    ]
    /// Collects changes, and lets a failover finish first.
    static let delay = Duration.milliseconds(300)
    /// How often it checks which node has the router as its client at a shared address, since nothing reports that.
    private static let sharePeriod = Duration.seconds(5)

    private unowned let host: any FeatureHost
    private let isAllowed: Bool
    private var instance: ForwardScheduler
    /// Whether the Lease has entries. Without any, a node with the setting off has no timer.
    private var hasEntries = false
    private let worker: Worker
    private var timer: Timer?
    private var wakeAt: Instant?
    private var listeners: [ScopedAddress: RestartListener] = [:]

    /// Sends nothing until a Service asks for a forward. Unless it `isAllowed`, it only removes those of earlier times.
    package init(host: any FeatureHost, isAllowed: Bool) throws(Errno) {
        (self.host, self.isAllowed) = (host, isAllowed)
        instance = ForwardScheduler(
            node: host.view.nodeName, saved: SavedForwards(table: host.savedTable(SavedForwards.key)))
        worker = try Worker(loop: host.loop)
        timer = try host.loop.timer { [unowned self] in
            wakeAt = nil
            handle(.look)
        }
        if isAllowed { host.reportToBalancer(.forwarded([])) }
        update([.phase])
    }

    /// Looks at the cluster soon.
    package func update(_ changes: Set<ViewPart>) {
        if changes.contains(.lease(Ledger.leaseName)) {
            let lease = host.view.leases[Ledger.leaseName]
            hasEntries = !Entry.decode(lease?.addresses).isEmpty
            host.reportToBalancer(.forwarded(Entry.forwardedPorts(in: lease)))
        }
        guard isAllowed || !instance.ledger.isEmpty || hasEntries else { return }
        guard !changes.isDisjoint(with: Self.parts) else { return }
        wake(at: host.loop.now.advanced(by: Self.delay))
    }

    /// Adds the forwards of all nodes.
    package var statusPart: @Sendable (inout NodeStatus) -> Void {
        Situation.statusPart(host.view, instance.ledger, isAllowed: isAllowed)
    }

    private func wake(at instant: Instant) {
        guard instant <= wakeAt ?? instant else { return }
        wakeAt = instant
        timer?.arm(at: instant)
    }

    private func handle(_ event: ForwardScheduler.Event) {
        for directive in instance.handle(event, in: readSituation(), at: host.loop.now) {
            switch directive {
            case .wake(at: let instant): wake(at: instant)
            case .store(let text): host.reportToBalancer(.store(text, inLease: Ledger.leaseName))
            case .listServices: host.reportToBalancer(.listServices)
            case .save(let saved): host.save(saved.table, as: SavedForwards.key)
            case .tell(let news, let service, let text): logAndRecordEvent(news, service, text)
            case .dismiss(let text): host.report.dismiss(text)
            case .run(let round):
                let path = host.view.path(from: round.address)
                if let path { listen(to: path.gateway) }
                worker.run {
                    round.run(over: GatewayLink(for: round, path: path))
                } completion: { [weak self] in
                    self?.handle(.finished($0))
                }
            }
        }
        if instance.isIdle { listeners = [:] }
    }

    private func readSituation() -> Situation {
        let view = host.view
        var situation = Situation(view, isAllowed: isAllowed)
        // With `lbd.io/share`, the router's packets need not go to the owner.
        situation.receives = { [host] address in
            guard view.phase == .starting || view.phase == .current else { return false }
            guard view.isShared(address), let path = view.path(from: address) else { return view.owns(address) }
            return host.isShareNode(for: path.gateway.address, at: address) ?? view.owns(address)
        }
        let addresses = (situation.sources ?? []).flatMap(\.addresses) + instance.ledger.entries.map(\.address)
        if addresses.contains(where: view.isShared) { wake(at: host.loop.now.advanced(by: Self.sharePeriod)) }
        return situation
    }

    private func listen(to gateway: ScopedAddress) {
        guard listeners[gateway] == nil else { return }
        listeners = listeners.filter { former, _ in
            former.interfaceIndex != gateway.interfaceIndex || former.address.family != gateway.address.family
        }
        // Without it, the next renewal restores the forwards.
        listeners[gateway] = try? RestartListener(gateway, loop: host.loop) { [unowned self] in handle(.routerChanged) }
    }

    private func logAndRecordEvent(_ news: ForwardScheduler.News, _ service: String, _ text: String) {
        switch news {
        case .opened: host.report.notifyAndKeep(text, .portForwarded)
        case .removed: host.report.notifyAndKeep(text, .portForwardRemoved)
        case .failed: host.report.warn(text, .portForwardFailed)
        }
        guard let key = ObjectKey(service) else { return }
        if news == .failed {
            host.reportToBalancer(.warning(about: key, reason: news.rawValue, message: text))
        } else {
            host.reportToBalancer(.notice(about: key, reason: news.rawValue, message: text))
        }
    }
}

extension ClusterView {
    fileprivate func path(from address: IPAddress) -> GatewayLink.Path? {
        GatewayLink.Path(on: interface(near: address), among: interfaces, to: address)
    }
}

import ARP
import EventLoop
import FeatureAPI
import KubeWatch
import Model
import NetLink
import Reporting
import System
import Wire

/// The feature that has the router forward ports from the Internet: it has the timer and the worker of an `Instance`.
package final class PortMapper: Feature {
    static let stateKey = "forwards"
    /// The parts of the view that can change which node is responsible for an address.
    static let parts: Set<ViewPart> = [.phase, .leadership, .liveNodes, .announced, .owned, .lease(Ledger.leaseName)]
    /// Collects changes, and lets a failover finish first.
    private static let delay = Duration.milliseconds(300)
    /// How often it checks which node has the router as its client at a shared address, since nothing reports that.
    private static let sharePeriod = Duration.seconds(5)

    private unowned let host: any FeatureHost
    private var instance: Instance
    private let worker: Worker
    private var timer: Timer?
    private var wakeAt: Instant?
    private var listeners: [ScopedAddress: RestartListener] = [:]

    /// Sends nothing until a Service asks for a forward.
    package init(host: any FeatureHost) throws(Errno) {
        self.host = host
        let saved = Entry.decode(host.savedTable(Self.stateKey)["open"]?.first)
        instance = Instance(node: host.view.nodeName, saved: saved)
        worker = try Worker(loop: host.loop)
        timer = try host.loop.timer { [unowned self] in
            wakeAt = nil
            handle(.look)
        }
        update([.phase])
    }

    /// Looks at the cluster soon.
    package func update(_ changes: Set<ViewPart>) {
        guard changes.contains(.services) || !changes.isDisjoint(with: Self.parts) else { return }
        wake(at: host.loop.now.advanced(by: Self.delay))
    }

    /// Adds the forwards of all nodes.
    package var statusPart: @Sendable (inout NodeStatus) -> Void {
        Situation.statusPart(host.view, instance.ledger, isAllowed: true)
    }

    /// Leaves the forwards to the next owner, or to expire.
    package func stop(isRestart: Bool) {}

    private func wake(at instant: Instant) {
        guard instant <= wakeAt ?? instant else { return }
        wakeAt = instant
        timer?.arm(at: instant)
    }

    private func handle(_ event: Instance.Event) {
        for directive in instance.handle(event, in: readSituation(), at: host.loop.now) {
            switch directive {
            case .wake(at: let instant): wake(at: instant)
            case .store(let text): host.tell(.store(text, inLease: Ledger.leaseName))
            case .save(let open): host.save(open.isEmpty ? [:] : ["open": [Entry.encode(open)]], as: Self.stateKey)
            case .tell(let news, let service, let text): tell(news, service, text)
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
        let (view, situation) = (host.view, host.situation)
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

    private func tell(_ news: Instance.News, _ service: String, _ text: String) {
        switch news {
        case .opened: host.report.notifyAndKeep(text, .portForwarded)
        case .removed: host.report.notifyAndKeep(text, .portForwardRemoved)
        case .failed: host.report.warn(text, .portForwardFailed)
        }
        guard let key = ObjectKey(service) else { return }
        if news == .failed {
            host.tell(.warning(about: key, reason: news.rawValue, message: text))
        } else {
            host.tell(.notice(about: key, reason: news.rawValue, message: text))
        }
    }
}

extension FeatureHost {
    /// With `lbd.io/share`, the router's packets need not go to the owner.
    var situation: Situation {
        let view = view
        var situation = Situation(view)
        situation.receives = { address in
            guard view.phase == .starting || view.phase == .current else { return false }
            guard view.isShared(address), let path = view.path(from: address) else { return view.owns(address) }
            return self.carries(path.gateway.address, at: address) ?? view.owns(address)
        }
        return situation
    }
}

extension ClusterView {
    fileprivate func path(from address: IPAddress) -> GatewayLink.Path? {
        guard let index = interface(near: address), let station = interfaces[index],
            let gateway = try? Routes.gateway(address.family, on: index)
        else { return nil }
        return GatewayLink.Path(gateway: ScopedAddress(gateway, on: index), station: station)
    }
}

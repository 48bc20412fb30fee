import ARP
import EventLoop
import FeatureAPI
import Model
import Reporting
import System
import Wire

/// The feature that gives Services names in `.local`: it has the sockets and timers of `Names`.
/// It sends no goodbye when it stops: the names stay valid, and the other nodes answer for them.
package final class NamePublisher: Feature {
    private static let stateKey = "names"

    private unowned let host: any FeatureHost
    private var names: Names
    private let worker: Worker
    private var timer: Timer?
    private var sockets: [Channel: ChannelSocket] = [:]
    /// Why a socket is missing.
    private var failure: String?
    private var listenTimer: Timer?
    private var backoff = Backoff(first: .seconds(1), longest: .seconds(30))
    /// How many datagrams were malformed.
    package private(set) var droppedCount: UInt64 = 0

    /// Listens on the interfaces that lbd uses. `leaseNamespace` is for messages.
    package init(host: any FeatureHost, leaseNamespace: String) throws(Errno) {
        self.host = host
        names = Names(saved: host.savedTable(Self.stateKey), leaseNamespace: leaseNamespace)
        worker = try Worker(loop: host.loop)
        timer = try host.loop.timer { [unowned self] in handle(.timer(self.host.view, today: WallClock.now / 86_400)) }
        listenTimer = try host.loop.timer { [unowned self] in listen() }
        update([.networks])
    }

    /// Updates the names, and the sockets if the networks have changed.
    package func update(_ changes: Set<ViewPart>) {
        if changes.contains(.networks) { listenTimer?.arm(at: host.loop.now) }
        handle(.changed(changes))
    }

    /// Adds the names to the status of each Service.
    package var statusPart: @Sendable (inout NodeStatus) -> Void {
        { [names, failure, now = host.loop.now] status in
            for index in status.services.indices { names.describe(&status.services[index]) }
            let notes = (failure.map { [$0] } ?? []) + names.notes(at: now)
            if !notes.isEmpty { status.notes = (status.notes ?? []) + notes }
        }
    }

    /// Has one socket for each family in which an interface has an address.
    private func listen() {
        var channels: [Channel: [Prefix]] = [:]
        for (index, interface) in host.view.interfaces {
            for prefix in interface.addresses {
                channels[Channel(interfaceIndex: index, family: prefix.address.family), default: []].append(prefix)
            }
        }
        sockets = sockets.filter { channels[$0.key] != nil }
        failure = nil
        for channel in channels.keys where sockets[channel] == nil {
            do throws(Errno) {
                sockets[channel] = try ChannelSocket(channel, loop: host.loop) { [unowned self] bytes, source in
                    guard let message = try? Message(bytes) else {
                        droppedCount += 1
                        return
                    }
                    handle(.received(message, from: source, on: channel))
                }
            } catch {
                failure =
                    "this node cannot publish .local names: \(error); `sudo ss -lunp 'sport = 5353'` shows who has "
                    + "the port, and Avahi shares it only with disallow-other-stacks=no"
            }
        }
        if failure == nil { backoff.reset() } else { listenTimer?.arm(at: host.loop.now.advanced(by: backoff.next())) }
        handle(.listening(channels.filter { sockets[$0.key] != nil }))
    }

    private func handle(_ event: Names.Event) {
        for directive in names.handle(event, at: host.loop.now) {
            switch directive {
            case .wake(at: let instant): timer?.arm(at: instant)
            case .watchRoutes: host.watchRoutes()
            case .assign(let assignment):
                worker.run(assignment.run) { [weak self] result in
                    if let self { handle(.assigned(result, host.view)) }
                }
            case .send(let message, to: let target, on: let channel): sockets[channel]?.send(message, to: target)
            case .save(let table): host.save(table, as: Self.stateKey)
            case .store(let text): host.reportToBalancer(.store(text, inLease: ReservationStore.leaseName))
            case .logTaken(let text): host.report.notify(text, .localNameTaken)
            }
        }
    }
}

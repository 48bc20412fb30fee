import Balancer
import EventLoop
import FeatureAPI
import Reporting
import System

/// The feature that gives Services names in `.local`: it carries out the directives of `Names` with Avahi.
package final class NamePublisher: Feature {
    private static let stateKey = "names"

    private unowned let host: any FeatureHost
    private var names: Names
    private var timer: Timer?
    private var avahi: Avahi?

    /// Looks for Avahi, and publishes the saved names once it is found.
    package init(host: any FeatureHost) throws(Errno) {
        self.host = host
        names = Names(saved: host.savedTable(Self.stateKey))
        timer = try host.loop.timer { [unowned self] in handle(.timer(self.host.view)) }
        avahi = try Avahi(loop: host.loop) { [unowned self] in handle(.responder($0)) }
    }

    package func update(_ changes: Set<ClusterView.Part>) { handle(.changed(changes)) }

    package var statusPart: @Sendable (inout NodeStatus) -> Void {
        { [names] status in
            for index in status.services.indices { names.describe(&status.services[index]) }
            if !names.notes.isEmpty { status.notes = (status.notes ?? []) + names.notes }
        }
    }

    /// Avahi withdraws the names by itself when the connection closes.
    package func stop(isRestart: Bool) {}

    private func handle(_ event: Names.Event) {
        for directive in names.handle(event, at: host.loop.now) {
            switch directive {
            case .wake(at: let instant): timer?.arm(at: instant)
            case .watchIngresses: host.watchIngresses()
            case .publish(let records): avahi?.publish(records)
            case .save(let table): host.save(table, as: Self.stateKey)
            case .logTaken(let text): host.report.notify(text, .localNameTaken)
            }
        }
    }
}

import EventLoop
import FeatureAPI
import KubeWatch
import Model
import Reporting
import System
import Wire

/// The feature that has the only pods of a lost node replaced: it carries out the directives of `LostNodeDetector`.
package final class Rescheduler: Feature {
    private unowned let host: any FeatureHost
    private let worker: Worker
    private var instance = LostNodeDetector()
    private var events = Mailbox<LostNodeDetector.Event>()
    private var timer: Timer?

    /// Sends nothing until a node is unreachable.
    package init(host: any FeatureHost) throws(Errno) {
        self.host = host
        worker = try Worker(loop: host.loop)
        timer = try host.loop.timer { [unowned self] in handle(.changed) }
    }

    /// How often each action has succeeded.
    package var counts: [String: UInt64] { instance.counts }

    /// Handles changes of the nodes and the leader.
    package func update(_ changes: Set<ViewPart>) {
        if !changes.isDisjoint(with: Situation.parts) { handle(.changed) }
    }

    /// Adds the unreachable and the tainted nodes, and what has become of their pods.
    package var statusPart: @Sendable (inout NodeStatus) -> Void {
        { [instance, situation = Situation(host.view)] status in
            let entries = instance.statuses(in: situation)
            status.rescheduling = entries.isEmpty ? nil : entries
        }
    }

    private func handle(_ event: LostNodeDetector.Event) {
        events.append(event)
        while let event = events.begin() {
            let directives = instance.handle(event, in: Situation(host.view), at: host.loop.now)
            for directive in directives { carryOut(directive) }
            events.end()
        }
    }

    private func carryOut(_ directive: LostNodeDetector.Directive) {
        switch directive {
        case .wake(at: let instant): timer?.arm(at: instant)
        case .call(let step):
            host.call(step.call) { [weak self] reply in
                self?.worker.run({ step.read(reply) }, completion: { [weak self] in self?.handle(.answered(step, $0)) })
            }
        case .readNameServers:
            worker.run(
                { NameServers { try? File.read($0, limit: NameServers.fileLimit) } },
                completion: { [weak self] in self?.handle(.read($0)) })
        case .tell(let report): host.reportToBalancer(report)
        case .log(let text, let id): host.report.notifyAndKeep(text, id)
        }
    }
}

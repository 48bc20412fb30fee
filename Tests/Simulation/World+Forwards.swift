import KubeWatch
import Wire

@testable import Balancer
@testable import PortMapping

/// What a daemon's `PortMapper` holds.
final class MapperShell {
    /// A round, and the replies that it has had; nil for none.
    struct Talk {
        var round: Round
        var replies: [[UInt8]?] = []
    }

    let isAllowed: Bool
    var instance: PortMapping.ForwardScheduler
    var wakeAt: Instant?

    init(node: String, isAllowed: Bool, saved: SavedForwards) {
        (self.isAllowed, instance) = (isAllowed, PortMapping.ForwardScheduler(node: node, saved: saved))
    }
}

/// Port forwarding: each daemon's feature, wired as `PortMapper` wires it, and its exchanges with the `NATRouter`.
extension World {
    enum ForwardStep {
        /// A round goes on.
        case talk(Int, process: Int, MapperShell.Talk)
        /// `sentAt` is nil once the round has given up waiting.
        case arrive(Int, process: Int, MapperShell.Talk, NATRouter.Request, sentAt: Instant?)
        case trouble
        case churn
        case delete(ObjectKey)
    }

    private static let replyLimit = Duration.milliseconds(3_750)

    mutating func startMapper(of daemon: Daemon) {
        guard natRouter != nil else { return }
        daemon.mapper = MapperShell(node: daemon.name, isAllowed: allowsForwards, saved: daemon.savedForwards)
        if allowsForwards { deliver(.feature(.forwarded([])), to: daemon) }
    }

    mutating func updateMapper(_ changes: Set<ViewPart>, of daemon: Daemon) {
        guard !changes.isEmpty, daemon.mapper != nil, daemon.isAlive else { return }
        if changes.contains(.lease(Ledger.leaseName)), !scenario.mutations.hidesForwards {
            let ports = Entry.forwardedPorts(in: daemon.balancer?.api.featureLeases.byName[Ledger.leaseName])
            deliver(.feature(.forwarded(ports)), to: daemon)
        }
        if !changes.isDisjoint(with: PortMapper.parts) {
            wakeMapper(of: daemon, at: now.advanced(by: PortMapper.delay))
        }
    }

    private mutating func wakeMapper(of daemon: Daemon, at instant: Instant) {
        guard let shell = daemon.mapper, instant <= shell.wakeAt ?? instant else { return }
        shell.wakeAt = instant
        wake(.mapper, of: daemon, at: instant)
    }

    mutating func fireMapperTimer(of daemon: Daemon) {
        daemon.mapper?.wakeAt = nil
        map(.look, by: daemon)
    }

    private func situation(of daemon: Daemon, isAllowed: Bool) -> Situation? {
        guard let view = daemon.balancer?.view else { return nil }
        var situation = Situation(view, isAllowed: isAllowed)
        if view.phase == .leaving || view.phase == .duplicateName { situation.receives = { _ in false } }
        if scenario.mutations.trustsServiceWatch { situation.listedAt = now }
        return situation
    }

    private mutating func map(_ event: PortMapping.ForwardScheduler.Event, by daemon: Daemon) {
        guard let shell = daemon.mapper,
            let directives = situation(of: daemon, isAllowed: shell.isAllowed)
                .map({ shell.instance.handle(event, in: $0, at: now) })
        else { return }
        for directive in traced(directives, of: daemon) {
            switch directive {
            case .wake(at: let instant): wakeMapper(of: daemon, at: instant)
            case .store(let text):
                Log.line("\(daemon.name) writes \(Entry.decode(text).map(\.summary))", at: now)
                deliver(.feature(.store(text, inLease: Ledger.leaseName)), to: daemon)
            case .listServices: deliver(.feature(.listServices), to: daemon)
            case .save(let saved): daemon.savedForwards = saved
            case .tell(_, _, let text): Log.line("\(daemon.name): \(text)", at: now)
            case .dismiss: break
            case .run(let round):
                let talk = ForwardStep.talk(daemon.index, process: daemon.process, MapperShell.Talk(round: round))
                // Meanwhile it probes for another host at the address.
                schedule.add(.forwards(talk), at: now.advanced(by: .milliseconds(round.isAnnounced ? 0 : 750)))
            }
        }
    }

    mutating func perform(_ step: ForwardStep) {
        switch step {
        case .talk(let index, let process, let talk):
            if daemons[index].process == process { goOn(with: talk, by: daemons[index]) }
        case .arrive(let index, let process, let talk, let request, let sentAt):
            guard let router = natRouter else { return }
            let isAwaited = { (instant: Instant) in sentAt.map { $0.duration(to: instant) < Self.replyLimit } ?? false }
            if now < router.hungUntil {
                let isLate = !isAwaited(router.hungUntil)
                if isLate, let sentAt { endWait(of: index, process: process, talk, reply: nil, sentAt: sentAt) }
                let later = ForwardStep.arrive(index, process: process, talk, request, sentAt: isLate ? nil : sentAt)
                return schedule.add(.forwards(later), at: router.hungUntil)
            }
            let reply = natRouter?.answer(request, of: talk.round, at: now)
            if let forwards = natRouter?.forwards(at: now), forwards != router.forwards(at: now) {
                let shown = forwards.map { "\($0.port) \($0.target)" }
                Log.line("after a request of \(daemons[index].name), the router has \(shown)", at: now)
            }
            checkForwards()
            guard let sentAt else { return }
            let isHeard = receivesFromRouter(daemons[index], at: talk.round.address) && !chance(router.lossPercent)
            endWait(of: index, process: process, talk, reply: isHeard ? .some(reply) : nil, sentAt: sentAt)
        case .trouble: injectRouterFault()
        case .churn: churnForwards()
        case .delete(let key): for event in server.deleteService(key) { publish(event) }
        }
    }

    mutating func goOn(with talk: MapperShell.Talk, by daemon: Daemon) {
        guard let router = natRouter, daemon.isAlive else { return }
        guard daemon.frozenUntil == nil else { return daemon.inbox.append(.forwards(talk)) }
        let link = Replay(talk.replies, source: talk.round.address)
        let result = talk.round.run(over: link)
        guard let request = link.next else { return map(.finished(result), by: daemon) }
        guard reaches(daemon), router.deafUntil <= now, !chance(router.lossPercent) else {
            return endWait(of: daemon.index, process: daemon.process, talk, reply: nil, sentAt: now)
        }
        let step = ForwardStep.arrive(daemon.index, process: daemon.process, talk, request, sentAt: now)
        schedule.add(.forwards(step), at: now.advanced(by: .milliseconds(1)))
    }

    /// The round goes on with `reply`, or without one when it has waited in vain.
    private mutating func endWait(
        of index: Int, process: Int, _ talk: MapperShell.Talk, reply: [UInt8]??, sentAt: Instant
    ) {
        var talk = talk
        talk.replies.append(reply ?? nil)
        let at = reply == nil ? sentAt.advanced(by: Self.replyLimit) : now.advanced(by: .milliseconds(1))
        schedule.add(.forwards(.talk(index, process: process, talk)), at: at)
    }

    private func reaches(_ daemon: Daemon) -> Bool {
        daemon.isLinkUp && lan.carries(from: daemon.index, to: daemons.count, at: now)
    }

    /// Whether the router's packets for `address` come to the daemon.
    private func receivesFromRouter(_ daemon: Daemon, at address: IPAddress) -> Bool {
        let owners = daemons.filter { $0.isAwake && $0.isLinkUp && $0.claims.keys.contains { $0.address == address } }
        return daemon.isLinkUp && lan.carries(from: daemons.count, to: daemon.index, at: now)
            && (owners.isEmpty || owners.contains { $0 === daemon })
    }
}

extension Entry {
    fileprivate var summary: String {
        "\(forward.port) \(forward.target) \(node) \(scope.methods)\(method == nil ? "" : " granted")"
            + (isClosing == true ? " closing" : "")
    }
}

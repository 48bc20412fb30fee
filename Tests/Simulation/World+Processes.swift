import ARP
import Heartbeat
import KubeWatch
import SWIM
import Wire

@testable import Allocation
@testable import Apps
@testable import Balancer
@testable import ClusterState
@testable import Discovery
@testable import Layer2

/// The daemons' processes, wired as the Shell wires them.
extension World {
    mutating func start(_ index: Int) {
        let daemon = daemons[index]
        guard !daemon.isAlive, mayStart(index) else { return }
        daemon.process += 1
        daemon.awakeSince = now
        history.disturbedAt = now
        let instance = UInt64.random(in: 0...(.max), using: &rng)
        var settings = Settings(
            nodeName: daemon.name, installationID: "i\(index)", instance: instance,
            allocation: scenario.hasMetalLB ? .auto : .always,
            hostAddresses: scenario.hasHostAddress ? [HostAddress([Self.hostAddress])] : [],
            hasCluster: scenario.hasCluster, probes: scenario.probes)
        settings.beatsAlways = scenario.hasCluster
        settings.followsPods = scenario.hasCluster
        settings.election.failsBack = scenario.failsBack
        daemon.balancer = Balancer.LoadBalancer(
            settings, timing: scenario.timing, mutations: scenario.mutations.balancer)
        // Low limits make small clusters defer work, as those with thousands of addresses do.
        if instance.isMultiple(of: 2) { daemon.balancer?.layer2.announcer.backlog.pacer.limit = 1 }
        if instance.isMultiple(of: 3) { daemon.balancer?.allocation.allocator.pacer.limit = 2 }
        daemon.isAlive = true
        startHeartbeats(of: daemon, instance: instance)
        startMover(of: daemon, instance: instance)
        daemon.memberDiscovery = MemberDiscovery(
            node: daemon.name, port: Daemon.port, families: [.ipv4], remembered: daemon.remembered, at: now)
        daemon.hasInherited = daemon.handover != nil
        respond(to: .clients(daemon.keptClients), by: daemon)
        deliver(.started(saved: daemon.saved, handover: daemon.handover), to: daemon)
        daemon.handover = nil
        startBypass(of: daemon)
        startMapper(of: daemon)
        startReporter(of: daemon)
        deliver(.links(daemon.links), to: daemon)
        reportKubeProxyHealth(to: daemon)
        reportHostCheck(to: daemon)
        guard scenario.hasCluster else { return }
        if let pools = daemon.filePools { deliver(.pools(pools, from: .file), to: daemon) }
        connect(daemon)
    }

    /// The process is gone, by its own will or not; what it had sent is still on its way.
    mutating func end(_ index: Int, startsAgainWithin pause: Duration) {
        history.disturbedAt = now
        // The work in progress is lost.
        daemons[index].balancer = nil
        daemons[index].isAlive = false
        daemons[index].gossip = nil
        daemons[index].failureDetector = nil
        endBypass(of: daemons[index])
        closeStreams(of: daemons[index])
        daemons[index].speaker = nil
        let old = daemons[index]
        daemons[index] = Daemon(after: old)
        for claim in old.claims.keys.sorted() { recordRelease(of: claim.address, by: old) }
        checker.updateContested(among: daemons)
        plan(.start(index), within: pause)
    }

    mutating func freeze(_ index: Int, for pause: Duration) {
        guard daemons[index].isAwake else { return }
        Log.line("\(daemons[index].name) is frozen for \(pause)", at: now)
        (daemons[index].frozenAt, daemons[index].frozenUntil) = (now, now.advanced(by: pause))
        history.disturbedAt = now
        recordAway(of: daemons[index])
        schedule.add(.thaw(index), at: now.advanced(by: pause))
    }

    /// A frozen process goes on: its timers first, the Balancer's before all, then what waited, and only then what had
    /// not left it yet.
    mutating func thaw(_ daemon: Daemon) {
        guard let until = daemon.frozenUntil, until <= now else { return }
        Log.line("\(daemon.name) goes on", at: now)
        daemon.frozenUntil = nil
        daemon.awakeSince = now
        history.disturbedAt = now
        recordReturn(of: daemon)
        let (inbox, unflushed) = (daemon.inbox, daemon.unflushed)
        daemon.inbox = []
        daemon.unflushed = []
        let timers = Daemon.Clock.allCases.filter(daemon.missedTimers.contains)
        daemon.missedTimers = []
        for clock in timers where daemon.isAlive && clock != .bypass { fireTimer(clock, of: daemon) }
        for input in inbox where daemon.isAlive {
            switch input {
            case .balancer(let event): deliver(event, to: daemon)
            case .gossip(let event): deliverStreamEvent(event, to: daemon)
            case .frame(let bytes): handleFrame(bytes, by: daemon)
            case .routing(let event): handleBGPEvent(event, by: daemon)
            case .dhcp(let event): lease(event, by: daemon)
            case .bypass(let completion): complete(completion, of: daemon)
            case .mover(let event): move(event, by: daemon)
            case .forwards(let talk): goOn(with: talk, by: daemon)
            }
        }
        readSocket(of: daemon)
        // The bypass's timer has a lower priority than the sockets.
        if timers.contains(.bypass) { fireBypassTimer(of: daemon) }
        for outgoing in unflushed where daemon.isAlive { flush(outgoing, of: daemon) }
    }

    mutating func setLink(_ isUp: Bool, of daemon: Daemon) {
        guard isOn(daemon.index) else { return }
        if !isUp { recordLinkDown(of: daemon.index) }
        daemon.isLinkUp = isUp
        daemon.linkUpSince = now
        history.disturbedAt = now
        if isUp { recordReturn(of: daemon) } else { recordAway(of: daemon) }
        if daemon.isAlive { deliver(.links(daemon.links), to: daemon) }
    }

    // MARK: Timers

    mutating func wake(_ clock: Daemon.Clock, of daemon: Daemon, at instant: Instant) {
        daemon.wakeGenerations[clock.rawValue] += 1
        let generation = daemon.wakeGenerations[clock.rawValue]
        schedule.add(
            .timer(daemon.index, process: daemon.process, clock, generation: generation), at: max(instant, now))
    }

    mutating func fireTimer(_ clock: Daemon.Clock, of daemon: Daemon) {
        guard daemon.frozenUntil == nil else {
            daemon.missedTimers.insert(clock)
            return
        }
        switch clock {
        case .balancer:
            deliver(.timer, to: daemon)
        case .beats:
            // A heartbeat that waits in the socket must not count as missed.
            readSocket(of: daemon)
            handleHeartbeatEvent(.timer, by: daemon)
        case .gossip:
            readSocket(of: daemon)
            gossip(.timer, by: daemon)
        case .announcer:
            respond(to: .timer, by: daemon)
        case .resolver:
            resolve(.timer, by: daemon)
        case .prober:
            probe(.timer, by: daemon)
        case .speaker:
            handleBGPEvent(.timer, by: daemon)
        case .dhcp:
            lease(.timer, by: daemon)
        case .bypass:
            fireBypassTimer(of: daemon)
        case .mover:
            fireMoverTimer(of: daemon)
        case .mapper:
            fireMapperTimer(of: daemon)
        }
    }

    // MARK: The Balancer

    mutating func deliver(_ event: Balancer.Event, to daemon: Daemon) {
        guard daemon.isAlive else { return }
        guard daemon.frozenUntil == nil else {
            daemon.inbox.append(.balancer(event))
            return
        }
        daemon.trackKnownState(event)
        switch event {
        case .change(let change):
            if let event = daemon.memberDiscovery.recordPeerAddresses(fromClusterChange: change), daemon.gossip != nil {
                gossip(event, by: daemon)
            }
        default: break
        }
        daemon.events.append(event)
        var changes: Set<ViewPart> = []
        while let event = daemon.events.begin() {
            changes.formUnion(handle(event, of: daemon))
            daemon.events.end()
        }
        updateBypass(changes, of: daemon)
        updateMover(changes, of: daemon)
        updateMapper(changes, of: daemon)
        if !changes.isDisjoint(with: ReviewSchedule.parts) { daemon.reporter?.schedule.markOutdated(at: now) }
        if changes.contains(.hosts) { updateConnectivity(of: daemon) }
        daemon.rescheduler?.update(changes, at: now)
        // First the Balancer, so that the group hears of this node when its network is known.
        if case .links = event { linksChanged(of: daemon) }
    }

    /// Returns what has changed in the `ClusterView`.
    private mutating func handle(_ event: Balancer.Event, of daemon: Daemon) -> Set<ViewPart> {
        let before = checksViews ? daemon.balancer?.view : nil
        var changes: Set<ViewPart> = []
        guard let directives = daemon.balancer?.handle(event, at: now, using: &rng, changes: &changes) else {
            return []
        }
        if let before, let after = daemon.balancer {
            checker.checkChanges(changes, from: before, to: after.view, at: now)
            checker.checkHosts(of: after, at: now)
        }
        trace.mix(changes, of: daemon, at: now)
        if changes.contains(.hosts) { logHosts(of: daemon) }
        let hadBegun = daemon.hasBegun
        for directive in traced(directives, of: daemon) { carryOut(directive, of: daemon) }
        daemon.hasBegun = daemon.balancer?.state.lifecycle.isCurrent ?? false
        let hasTaken = directives.contains { if case .network(.take) = $0 { true } else { false } }
        if hasTaken || event.mayEndClaims || daemon.hasBegun != hadBegun { checker.checkClaims(of: daemon, at: now) }
        // Most events lead to nothing, and this takes longer than they do.
        if !directives.isEmpty { checker.checkState(of: daemon, at: now) }
        return changes
    }

    private func logHosts(of daemon: Daemon) {
        func text() -> String {
            let hosts = daemon.balancer?.view.hosts ?? [:]
            return hosts.map { "\($0) \($1.daemon) \($1.reachability)" }.sorted().joined(separator: ", ")
        }
        Log.line("\(daemon.name) judges: \(text())", at: now)
    }

    private mutating func carryOut(_ directive: Balancer.Directive, of daemon: Daemon) {
        switch directive {
        case .write(let id, let write):
            daemon.underWay.insert(id)
            let outgoing = Daemon.Outgoing(connection: daemon.connection, id: id, write: write)
            plan(.flush(daemon.index, process: daemon.process, outgoing), within: .milliseconds(2))
        case .dropConnections:
            dropConnection(of: daemon)
        case .wake(let at):
            wake(.balancer, of: daemon, at: at)
        case .network(let directive): carryOut(directive, of: daemon)
        case .post(let bytes, to: let audience): post(bytes, from: daemon, to: audience)
        case .gossip(let event): handOver(event, to: daemon)
        case .withdraw(let isWithdrawn): withdraw(isWithdrawn, daemon)
        case .heartbeat(let event): handleHeartbeatEvent(event, by: daemon)
        case .beat(on: let interfaces): daemon.memberDiscovery.heartbeatInterfaces = Set(interfaces)
        case .mirror:
            daemon.filePools = daemon.balancer?.allocation.allocator.pools
            // The file does not have the leased addresses.
            if scenario.hasDHCP, let name = daemon.filePools?.pools.first?.name {
                daemon.filePools = Pools(pools: [Pool(name: name, ranges: [], isLeased: true)])
            }
        case .fetchConnections(let request): fetchConnections(request, by: daemon)
        case .save(let saved): daemon.saved = saved
        case .bequeath(let handover):
            daemon.handover = handover
            saveBypassHandover(of: daemon)
            daemon.keptClients = daemon.announcer.clients(at: now)
        case .exit:
            stopReporter(of: daemon)
            end(daemon.index, startsAgainWithin: .seconds(5))
        case .record(let record): Log.line("\(daemon.name): \(record.message)", at: now)
        case .moved(let move): Log.line("\(daemon.name) sees: \(move.description)", at: now)
        case .speak(let speaking): applyBGPDirective(speaking, by: daemon)
        case .dhcp(let event): lease(event, by: daemon)
        case .status: daemon.reporter?.schedule.markOutdated(at: now)
        case .createSecret: break
        }
    }

    private mutating func carryOut(_ directive: NetworkDirective, of daemon: Daemon) {
        switch directive {
        case .take(let claim):
            checker.require(daemon.claims[claim] == nil, "takes what it has", at: now)
            daemon.claims[claim] = now
            checkMove(of: claim.address, to: daemon)
            checker.updateContested(among: daemons)
            if case .v4(let address) = claim.address {
                respond(to: .take(.v4(address), on: claim.interfaceIndex), by: daemon)
            }
        case .release(let claim):
            checker.require(daemon.claims.removeValue(forKey: claim) != nil, "releases what it has not", at: now)
            recordRelease(of: claim.address, by: daemon)
            checker.updateContested(among: daemons)
            if case .v4(let address) = claim.address {
                respond(to: .release(.v4(address), on: claim.interfaceIndex), by: daemon)
            }
        case .announceAll: respond(to: .announceAll, by: daemon)
        case .answer(let isOn):
            daemon.isMuted = !isOn
            respond(to: .muted(!isOn), by: daemon)
            Log.line("\(daemon.name) \(isOn ? "answers again" : "is to hear the others first")", at: now)
        case .findGateways(on: let interfaces):
            deliver(.gateways(gateways(on: interfaces), hosts: hostsToAsk(by: daemon)), to: daemon)
        case .ask(let question): resolve(.ask(question), by: daemon)
        case .connect(let address):
            let outcome = connect(to: address, from: daemon)
            let end = now.advanced(by: outcome == .failed ? Self.connectTimeout : delay() + delay())
            schedule.add(
                .tell(daemon.index, process: daemon.process, stream: nil, .connected(address, outcome)), at: end)
        case .probePod(let address):
            let outcome = probePod(at: address, from: daemon)
            let time = outcome == .queued || outcome == .failed ? PodProbeOutcome.timeout : delay() + delay()
            schedule.add(
                .tell(daemon.index, process: daemon.process, stream: nil, .podProbed(address, outcome)),
                at: now.advanced(by: time))
        case .probe(let probe): self.probe(.probe(probe), by: daemon)
        case .watch(on: let interfaces): probe(.watch(interfaces.isEmpty ? [] : Self.watched), by: daemon)
        case .defend(let claim): respond(to: .defend(claim.address, on: claim.interfaceIndex), by: daemon)
        case .share(let address, let share): respond(to: .carriers(of: address, share), by: daemon)
        case .proxy(let address, let proxy): respond(to: .proxy(address, proxy), by: daemon)
        case .answerWaiting, .listen, .checkKernel: break
        }
    }
}

extension Balancer.Event {
    /// Whether a claim that was right before may be wrong after it.
    fileprivate var mayEndClaims: Bool {
        if case .links = self { true } else { subject?.kind == .service }
    }
}

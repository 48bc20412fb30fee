import Model
import Wire

@testable import Balancer
@testable import KubeWatch
@testable import Rescheduling

/// What a daemon's `Rescheduler` holds.
final class ReschedulerShell {
    var instance = Rescheduling.LostNodeDetector()
    var wakeAt: Instant? = .zero
    var pending: [(at: Instant, event: Rescheduling.LostNodeDetector.Event)] = []

    func update(_ changes: Set<ViewPart>, at now: Instant) {
        if !changes.isDisjoint(with: Situation.parts) { wakeAt = now }
    }
}

/// A world in which rescheduling is on. Each node has a kubelet, and the only pod of a Service of its own name.
struct ReschedulingRun {
    /// A planted bug: evidence that the daemons do not get.
    enum Blindness { case replies, renewals, ownIsolation, majority, records }

    private static let tick = Duration.milliseconds(50)

    var world: World
    var deployments: Deployments
    var blindness: Blindness?
    var stoppedKubelets: Set<Int> = []
    private(set) var evictedAt: [Int: Instant] = [:]
    private(set) var taintCount = 0
    private var firstActor: Int?
    private var renewedAt: [Instant] = []

    init(seed: UInt64, nodeCounts: ClosedRange<Int>) {
        var scenario = Scenario()
        (scenario.weather, scenario.nodeCounts) = (.fair, nodeCounts)
        world = World(seed: seed, scenario)
        deployments = Deployments(nodes: world.daemons.map(\.name), seed: seed)
        for daemon in world.daemons {
            renewedAt.append(world.now.advanced(by: world.duration(within: .seconds(10))))
            let metadata = ObjectMeta(key: ObjectKey(namespace: "apps", name: daemon.name))
            _ = world.server.put(Service(metadata: metadata, isLoadBalancer: false, selector: ["app": daemon.name]))
            _ = world.server.put(deployments.slice(of: daemon.name))
        }
        pass(.seconds(20))
    }

    var leader: Int { world.daemons.firstIndex { $0.holdsLease } ?? 0 }
    var tainted: [String] { world.server.nodes.filter(\.value.isTainted).map(\.key.name) }

    var records: [Replacements.Record] {
        Replacements(world.server.leases.first { $0.key.name == Replacements.leaseName }?.value.addresses).records
    }

    /// The nodes lose the LAN and the API server.
    mutating func unplug(_ indices: [Int], for time: Duration) {
        for index in indices { world.isolate(index, until: world.now.advanced(by: time)) }
        world.cutOff(indices, for: time)
    }

    mutating func pass(_ time: Duration) {
        for _ in 0..<Int(time / Self.tick) {
            world.pass(Self.tick)
            for daemon in world.daemons {
                // With a kubelet's largest jitter.
                let isDue = renewedAt[daemon.index].duration(to: world.now) >= .milliseconds(10_400)
                if isDue, reachesAPI(daemon), !stoppedKubelets.contains(daemon.index) {
                    renewedAt[daemon.index] = world.now
                }
                if daemon.isAwake { serve(daemon) }
            }
            runPods()
        }
    }

    private mutating func runPods() {
        let names = world.daemons.map(\.name)
        let working = world.daemons.filter { reachesAPI($0) && !stoppedKubelets.contains($0.index) }.map(\.name)
        let (before, tainted) = (names.map(deployments.slice), tainted)
        deployments.work(untainted: names.filter { !tainted.contains($0) }, working: Set(working), at: world.now)
        for slice in names.map(deployments.slice) where !before.contains(slice) {
            world.publish(world.server.put(slice))
        }
    }

    private func reachesAPI(_ daemon: Daemon) -> Bool { daemon.unreachableUntil <= world.now }
    private func index(of node: String) -> Int { world.daemons.firstIndex { $0.name == node } ?? 0 }

    private mutating func serve(_ daemon: Daemon) {
        let (shell, now) = (daemon.rescheduler ?? ReschedulerShell(), world.now)
        daemon.rescheduler = shell
        var events = shell.pending.filter { $0.at <= now }.map(\.event)
        shell.pending.removeAll { $0.at <= now }
        if let due = shell.wakeAt, due <= now { (shell.wakeAt, events) = (nil, events + [.changed]) }
        for event in events {
            guard var situation = daemon.balancer.map({ Situation($0.view) }) else { return }
            if blindness == .ownIsolation { situation.isConnected = true }
            if blindness == .records, daemon.index != firstActor ?? daemon.index { situation.stored = [:] }
            for name in situation.hosts.keys {
                if blindness == .ownIsolation { situation.hosts[name]?.isCertain = true }
                if blindness == .replies { situation.hosts[name]?.reachability = .unreachable }
            }
            for number in 0..<9 where blindness == .majority {
                situation.nodes["\(number)"] = Node(metadata: ObjectMeta(key: ObjectKey(namespace: "", name: "extra")))
            }
            for directive in world.traced(shell.instance.handle(event, in: situation, at: now), of: daemon) {
                switch directive {
                case .wake(at: let instant): shell.wakeAt = instant
                case .call(let step):
                    if case .evict = step { firstActor = firstActor ?? daemon.index }
                    let reply = reachesAPI(daemon) ? reply(to: step) : nil
                    let end = now.advanced(by: reply == nil ? .seconds(5) : Self.tick)
                    shell.pending.append((end, .answered(step, step.read(reply))))
                case .readNameServers: shell.pending.append((now, .read(NameServers([]))))
                case .tell(let report): world.deliver(.feature(report), to: daemon)
                case .log(let text, _): Log.line("\(daemon.name): \(text)", at: now)
                }
            }
        }
    }

    private mutating func reply(to step: Step) -> Reply {
        func list(_ isListed: (Deployments.Pod) -> Bool) -> String {
            #"{"items":[\#(deployments.pods.filter(isListed).map(\.json).joined(separator: ","))]}"#
        }
        let conflict = Reply(status: 409, body: [], problem: "conflict", dateSeconds: nil)
        var body = "{}"
        switch step {
        case .permission, .images: break
        case .lease(let node):
            let time = blindness == .renewals ? 0 : renewedAt[index(of: node)].nanoseconds
            body = #"{"spec":{"renewTime":"\#(time)","leaseDurationSeconds":40}}"#
        case .taint(var node, let isSet):
            guard world.server.nodes[node.metadata.key]?.metadata == node.metadata else { return conflict }
            node.taints = isSet ? [.unreachable] : []
            taintCount += isSet ? 1 : 0
            world.publish(world.server.put(node))
        case .pods(let node), .neighbours(let node, _): body = list { $0.node == node }
        case .pendingPods: body = list { $0.state != .running }
        case .owner(let owner, _):
            body =
                #"{"metadata":{"namespace":"apps","name":"o","uid":"\#(owner.uid)","#
                + #"\#(Deployments.owner("Deployment", of: owner.name))},"spec":{"template":{"spec":{}}}}"#
        case .evict(let candidate, _):
            let asked = JSONValue(parsing: step.call.body?.bytes ?? [])?["deleteOptions"]?["preconditions"]
            guard let place = deployments.pods.firstIndex(where: { $0.name == candidate.pod.metadata.name }),
                case let pod = deployments.pods[place], asked?["resourceVersion"]?.string ?? pod.version == pod.version
            else { return conflict }
            let (now, isTainted) = (world.now, tainted.contains(pod.node))
            let isHarmless = isTainted || pod.state == .lacksImage
            world.checker.require(isHarmless, "an eviction from \(pod.node), which has no taint", at: now)
            if isTainted { evictedAt[index(of: pod.node)] = now }
            deployments.pods[place].isTerminating = true
        }
        return Reply(status: 200, body: Array(body.utf8), problem: "", dateSeconds: nil)
    }
}

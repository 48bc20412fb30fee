import KubeWatch
import Reporting
import Wire

@testable import Balancer
@testable import Notifications

/// What happens in a home in some minutes, and what the owner's phone may say about it.
enum Story: CaseIterable {
    // Each of these gives one alarm and one end.
    /// A node loses its power or its cable. In some runs it has the only API server.
    case powerCut, cable
    /// The same, and an app does not start when its node is back.
    case crashLoopAfterBoot
    /// The pods of a node are killed with its pod network, hang with its card, or hang with its container runtime.
    case killedPods, deadCard, hungRuntime
    /// The only API server stops, and all pods go on.
    case stoppedAPIServer
    /// A pod is ready for 5 s of every 27.
    case flappingPod
    /// A node receives, but cannot send.
    case muteNode
    /// Two nodes of four or five lose their uplink.
    case deadUplink
    /// A node dies while the router is off.
    case deathWithoutRouter
    /// After a power cut of the house, the server stays off.
    case serverStaysOff
    /// A node shuts down and stays off for more than ten minutes.
    case overdueMaintenance
    /// k3s is stopped on an agent. Its pods and kube-proxy's rules stay, and the pod network is lost.
    case stoppedAgent
    /// Only the kubelet of a worker is stopped.
    case stoppedKubelet
    /// After a power cut of the house, an app does not start.
    case appStaysDead

    /// The same, and the server returns late. Its alarm cannot name the app, so a second one does.
    case appStaysDeadAfterLateServer

    /// All nodes lose their power, or their switch. That gives one message afterwards.
    case wholeHouse, wholeSwitch

    // These give no message.
    case drainAndReboot, reboot, slowNewApp, unmonitoredApp

    /// How far a time in a message may be from the truth.
    private static let toleranceSeconds = 6

    /// Of two nodes without a router, the one that lives cannot tell that it is not cut off.
    private var nodeCounts: ClosedRange<Int> {
        self == .deadUplink ? 4...5 : self == .deathWithoutRouter ? 3...4 : 2...4
    }

    private var expectedStates: [Notifications.Notification.State] {
        switch self {
        case .wholeHouse, .wholeSwitch: [.resolved]
        case .drainAndReboot, .reboot, .slowNewApp, .unmonitoredApp: []
        case .appStaysDeadAfterLateServer: [.down, .down, .resolved]
        default: [.down, .resolved]
        }
    }

    /// Runs it. Returns what lbd has said wrongly, or has failed to say.
    func falsehood(seed: UInt64, _ mutations: Mutations = .nothing) -> String? {
        var world = Self.world(seed: seed, mutations, nodeCounts: nodeCounts)
        guard let pod = world.replicas.first(where: { $0.service == ShortOutage.single }) else { return "no pod" }
        Log.line("\(self), with the only pod of an app on pi\(pod.node + 1)", at: world.now)
        var start = world.now
        happen(to: pod, in: &world, start: &start)
        let faultEnd = world.now
        world.pass(.seconds(150))
        if let violation = world.checker.violation { return violation }
        let (phone, texts) = (world.oracle.phone, world.oracle.phone.map(\.notification.message))
        guard phone.map(\.notification.state) == expectedStates else { return "the phone got \(texts)" }
        if let long = texts.first(where: { $0.split(separator: " ").count > 40 }) { return "too long: \(long)" }
        let isNamed = phone.contains { $0.notification.title == "App\(pod.service) is down" }
        if [.appStaysDead, .appStaysDeadAfterLateServer].contains(self), !isNamed { return "no app in \(texts)" }
        for daemon in world.daemons {
            guard let status = world.status(of: daemon), status.incidents != nil || status.headline?.state != .up
            else { continue }
            return "\(daemon.name) still says \(status.headline?.text ?? ""), \(status.incidents?.map(\.text) ?? [])"
        }
        guard let last = phone.last else { return nil }
        let lastLoss = world.oracle.outages.values.map(\.upperBound).max() ?? .zero
        return phone.lazy.compactMap { wrongTime(in: $0, start: start, ends: [faultEnd, lastLoss]) }.first
            ?? (Set(phone.flatMap(\.incidents).map(\.id)).count > last.incidents.count ? "the id has changed" : nil)
    }

    /// An incident ends with its last lost request, or when Kubernetes works again after the fault's end.
    private func wrongTime(in delivery: Oracle.Delivery, start: Instant, ends: [Instant]) -> String? {
        let text = delivery.notification.message
        guard delivery.isClockSet else { return text.contains("clock") ? nil : "a wrong clock is not marked: \(text)" }
        let (trueStart, trueEnd) = (Oracle.epoch + start.seconds, Oracle.epoch + (ends.max() ?? .zero).seconds)
        let first = delivery.incidents.min { $0.start < $1.start }
        if let first, first.startUnknown != true,
            [first.start, first.causeStart ?? first.start].contains(where: {
                abs($0 - trueStart) > Self.toleranceSeconds
            })
        {
            return "it began at \(start.seconds): \(text)"
        }
        guard let last = delivery.incidents.max(by: { $0.end ?? 0 < $1.end ?? 0 }), let end = last.end else {
            return nil
        }
        let isRight =
            (last.endedUnseen == true || end >= trueEnd - Self.toleranceSeconds)
            && end <= trueEnd + Self.toleranceSeconds
        return isRight ? nil : "it ended at \(trueEnd - Oracle.epoch), not at \(end - Oracle.epoch): \(text)"
    }

    /// A cluster at rest. In some runs one node's clock is never right.
    private static func world(seed: UInt64, _ mutations: Mutations, nodeCounts: ClosedRange<Int>) -> World {
        var scenario = Scenario()
        (scenario.hasPods, scenario.hasOpenConnections, scenario.hasSlowKubernetes) = (true, true, true)
        (scenario.nodeCounts, scenario.weather, scenario.probes) = (nodeCounts, .fair, false)
        scenario.mutations = mutations
        var world = World(seed: seed, scenario)
        world.changeNode(0) { $0.labels["node-role.kubernetes.io/control-plane"] = "true" }
        if seed % 4 == 3 {
            (world.daemons[1].host.clockErrorSeconds, world.daemons[1].host.clockIsSetAt) = (-9_000, nil)
        }
        world.pass(.seconds(4))
        for number in 0..<World.podServiceCount { world.change(World.key(of: number)) { $0.isLoadBalancer = true } }
        world.pass(.seconds(66) + world.duration(within: .seconds(10)))
        return world
    }
}

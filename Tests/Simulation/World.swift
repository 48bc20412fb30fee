import ARP
import KubeWatch
import NetLink
import SWIM
import Wire

@testable import Balancer
@testable import PortMapping

/// Several nodes with their daemons, and all that may go wrong between them, from one seed. They meet on three planes:
/// the API server (`World+Connections`), the gossip (`World+Gossip`) and the LAN with a client on it (`World+LAN`).
struct World {
    /// What may happen. Indirect, since the largest cases would be copied along with each timer.
    indirect enum Happening {
        /// A watch event or a write's outcome arrives.
        case tell(Int, process: Int, stream: (Kind, Int)?, Balancer.Event)
        /// An object version that was delivered before arrives again, as when a list overtakes a watch.
        case tellAgain(Int, process: Int, stream: (Kind, Int), Balancer.Event)
        case flush(Int, process: Int, Daemon.Outgoing)
        case arrive(Int, process: Int, Daemon.Outgoing, isAnswered: Bool)
        case answer(Int, process: Int, WriteID, Outcome)
        case timeOut(Int, process: Int, Daemon.Outgoing)
        case timer(Int, process: Int, Daemon.Clock, generation: Int)
        case list(Int, process: Int, connection: Int, Kind)
        /// A datagram comes to the gossip's port, from the daemon of that index, which sent it then.
        case datagram(Int, [SWIM.Message], from: Int, at: Instant)
        /// What was sent on a connection between two members of the group arrives.
        case request(stream: Int, SWIM.Event)
        case reply(stream: Int, SWIM.Event)
        case resend(stream: Int, SWIM.Event, isRequest: Bool, pause: Duration)
        case streamEnds(Int)
        /// A frame comes to a node, or to the clients (nil).
        case frame(Int?, EthernetFrame)
        /// The clients ask who has an address.
        case ask
        /// The timer of a host that takes addresses.
        case competingHostTimer(Int)
        case start(Int)
        case thaw(Int)
        case link(Int, isUp: Bool)
        /// Something is about to go wrong.
        case trouble
        case fault(Fault, Int)
        case churn
        case metalLB(MetalLBStep)
        case backup(BackupStep)
        case resources(ResourceStep)
        /// Between the daemons and the router.
        case routing(Routing)
        /// Between the daemons and the router's DHCP server.
        case dhcp(DHCPStep)
        /// A node's kube-proxy dies, or is there again.
        case kubeProxy(Int, isHealthy: Bool)
        /// The check of a node's host address fails, or passes again.
        case hostCheck(Int, passes: Bool)
        case pods(PodStep)
        case bypass(Int, process: Int, BypassShell.Completion)
        /// The kernel has done its part of a handover.
        case mover(Int, process: Int, MoverShell.Event)
        case forwards(ForwardStep)
        case rollout(RolloutStep)
        case restart(RestartStep)
        case reports(ReportStep)
    }

    /// More steps than any run takes: a base, and an allowance per second.
    private static let maximumSteps = (least: 5_000_000, perSecond: 2_000)

    let scenario: Scenario
    var weather: Weather
    var rng: PRNG
    var now = Instant.zero
    var schedule = Schedule()
    var server = APIServer()
    var daemons: [Daemon]
    var gossipPlane: Plane
    /// The clients are its last host.
    var lan: Plane
    /// The one-way losses, in the tests that have them; and when the last of them ended.
    var losses = Losses() { didSet { if losses.isEmpty { losslessSince = now } } }
    private(set) var losslessSince = Instant.zero
    /// Whether an access point replies to ARP for the nodes that are off the LAN.
    var hasProxyARP = false
    /// Whether no TCP probe of a host gets a reply.
    var dropsTCPProbes = false
    var streams: [Int: GossipStream] = [:]
    var lastStream = 0
    var clients: [Client]
    /// The first client, which accepts every announcement.
    var client: Client {
        get { clients[0] }
        set { clients[0] = newValue }
    }
    /// Whether the clients have stopped sending requests.
    var areClientsQuiet = false
    /// For the other clients' frames and the messages about them, so that the rest of a run is the same without them.
    var clientRNG = PRNG(seed: 0)
    /// A host that takes addresses of the pool while the daemons run; nil while there is none.
    var competingHost: CompetingHost?
    /// The router, where addresses are announced to one; and the connections with it.
    var router: Router?
    var routerStreams: [Int: RouterStream] = [:]
    /// nil unless the pool's addresses are leased.
    var dhcpServer: DHCPServer?
    /// nil unless Services ask for port forwards.
    var natRouter: NATRouter?
    /// The setting `portForwarding` of the daemons that start next.
    var allowsForwards = true
    /// Whether each node's kube-proxy is healthy; empty where there is none.
    var kubeProxies: [Bool] = []
    /// Whether the check of the host address passes on each node; empty where there is none.
    var hostChecks: [Bool] = []
    /// The nodes' hosts and pods; empty unless the scenario has pods.
    var machines: [Machine] = []
    var replicas: [Replica] = []
    /// The node that runs the API server; nil if that runs elsewhere.
    var controlPlane: Int?
    var requests = Requests()
    var connections: [OpenConnection] = []
    /// Those on which the client sends nothing until a fault has passed.
    var idleConnections: [OpenConnection] = []
    var proxy: Proxy?
    /// The nodes that have lost the API server, and until when each Service's pods are being replaced.
    var apiOutages: [Int: APIOutage] = [:]
    var rolloutEnds: [ObjectKey: Instant] = [:]
    var lastPod: UInt32 = 0
    var history = History()
    var checker = Checker()
    var oracle = Oracle()
    var isPeaceful = false
    var lastService = 0
    var poolName = "home"
    /// The router's port forwards when etcd was last restored.
    var forwardsAtRestore: [Forward] = []
    /// Whether the leader was frozen then. It goes on from the lost state, so its next writes are late ones.
    var wasLeaderFrozenAtRestore = false
    /// What was served when all daemons began to restart, except for the Services that were told to move since.
    var servedBeforeRestart: [ObjectKey: [IPAddress]] = [:]
    var metalLB = MetalLBState.absent
    /// The last backup of the API server's objects.
    var backup: APIServer?
    /// What is sent, where that is counted.
    var traffic: Traffic?
    let trace: Trace
    /// Whether each event's changes of the `ClusterView` are checked. That is slow, so only some seeds do it.
    let checksViews: Bool
    private(set) var stepCount = 0

    init(seed: UInt64, _ scenario: Scenario = Scenario()) {
        self.scenario = scenario
        rng = PRNG(seed: seed)
        trace = Trace(seed: seed)
        checksViews = seed % 16 == 1
        weather = scenario.weather ?? Weather(using: &rng)
        daemons = (0..<Int.random(in: scenario.nodeCounts, using: &rng)).map(Daemon.init)
        clients = (0..<Client.Kind.allCases.count * (scenario.hasShares ? 4 : 1)).map(Client.init)
        gossipPlane = Plane(count: daemons.count)
        lan = Plane(count: daemons.count + 1)
        for daemon in daemons {
            let key = ObjectKey(namespace: "", name: daemon.name)
            _ = server.put(Node(metadata: ObjectMeta(key: key), internalAddresses: [daemon.address]))
            daemon.isWireless = chance(weather.wirelessPercent)
        }
        _ = server.put(scenario.hasResources ? allResources : pools(rangeCount: 1))
        if scenario.hasResources { plan(.resources(.comes), within: .seconds(8)) }
        for _ in 0..<Int.random(in: 1...6, using: &rng) where !scenario.hasOpenConnections { createService() }
        for index in daemons.indices { plan(.start(index), within: .seconds(3)) }
        if !weather.faults.isEmpty { plan(.trouble, within: .seconds(8)) }
        if weather.hasChurn { plan(.churn, within: .seconds(5)) }
        plan(.ask, within: .seconds(1))
        planRestore(seed: seed)
        planRestart(seed: seed)
        if scenario.hasMetalLB { plan(.metalLB(.starts), within: .seconds(10)) }
        if scenario.hasRouter {
            router = Router(nodes: daemons.count)
            plan(.routing(.start), within: .seconds(3))
        }
        if scenario.hasDHCP { dhcpServer = DHCPServer() }
        startKubeProxies()
        startHostChecks()
        startPods()
        startRollouts()
        startForwards()
        startReports()
    }

    /// The address ranges that the ConfigMap has had by now; they only grow.
    func pools(rangeCount: Int) -> Pools {
        if scenario.hasDHCP { return Pools(pools: [Pool(name: poolName, ranges: [], isLeased: true)]) }
        let ranges = (0..<rangeCount).compactMap { index in
            Prefix("192.168.1.\(128 + 16 * index)/28")?.range
        }
        guard scenario.hasRouter else { return Pools(pools: [Pool(name: poolName, ranges: ranges)]) }
        let pool = Pool(name: poolName, announcementProtocol: .bgp, ranges: ranges, advertisements: [Advertisement()])
        return Pools(pools: [pool], peers: [Self.peer])
    }

    // MARK: Time

    /// Runs to the end. What was found wrong is in `checker`.
    mutating func run() {
        pass(scenario.turmoil)
        endFaults()
        pass(scenario.peace - .seconds(10))
        // After slow writes a new leader waits 35 s, and then it still has to probe addresses.
        let isLeaderLate = scenario.hasCluster && !daemons.contains { $0.isLeader }
        pass(.seconds(isLeaderLate ? 25 : 10))
        checkRestart()
        if scenario.hasCluster { checker.checkConvergence(of: daemons, server, isRouted: scenario.hasRouter, at: now) }
        checkHostAddress()
        checkRoutes()
        checkLeases()
        checkOpenForwards()
        checkTables()
        checkFitness()
        if !scenario.hasShares { checker.checkARPCache(of: client, against: daemons, at: now) }
    }

    /// Lets time pass, unless a rule is broken.
    mutating func pass(_ duration: Duration) {
        let end = now.advanced(by: duration)
        pass(until: end) { _ in false }
        now = max(now, end)
    }

    /// Lets time pass until the condition holds, or until `end`.
    mutating func pass(until end: Instant, or isSo: (World) -> Bool) {
        while checker.violation == nil, let next = schedule.nextInstant, next <= end {
            guard let (at, happening) = schedule.next() else { return }
            now = at
            stepCount += 1
            let mostSteps = Self.maximumSteps.least + Self.maximumSteps.perSecond * Int(now.nanoseconds / 1_000_000_000)
            checker.require(stepCount < mostSteps, "there is no end to it", at: now)
            happen(happening)
            // The reports change nothing that the other rules are about.
            if case .reports = happening { continue }
            trace.mix(UInt64(bitPattern: now.nanoseconds))
            trace.mix(UInt64(server.revision))
            check()
            if isSo(self) { return }
        }
    }

    /// The rules that hold after each event.
    private mutating func check() {
        if let duplicate = checker.firstDuplicate {
            if !scenario.hasLateWrites, !wasLeaderFrozenAtRestore {
                checker.require(false, duplicate, at: now)
            } else if isPeaceful {
                let hasLeader = daemons.contains { $0.isLeader }
                checker.checkRepair(of: server, hasLeader: hasLeader, at: now)
            }
        }
        if !checker.contested.isEmpty, weather.isGood { checkOwners() }
        sendSegments()
    }

    // MARK: Chance

    mutating func chance(_ percent: Int) -> Bool {
        percent > 0 && !isPeaceful && Int.random(in: 0..<100, using: &rng) < percent
    }

    /// The same for faults of the API server and the path to it.
    mutating func apiChance(_ percent: Int) -> Bool {
        weather.hasAPIFaults && chance(percent)
    }

    mutating func duration(within limit: Duration) -> Duration {
        .nanoseconds(Int64.random(in: 1...max(1, limit.nanoseconds), using: &rng))
    }

    mutating func plan(_ happening: Happening, within limit: Duration) {
        schedule.add(happening, at: now.advanced(by: duration(within: limit)))
    }

    // MARK: What happens

    private mutating func happen(_ happening: Happening) {
        switch happening {
        case .tell(let index, let process, let stream, let event):
            guard daemons[index].process == process else { return }
            if let (kind, number) = stream, daemons[index].streams[kind] != number { return }
            deliver(event, to: daemons[index])
        case .tellAgain(let index, let process, let (kind, number), let event):
            // Not after the object's deletion: a watch goes on where the list before it ended.
            guard let key = event.subject?.key, daemons[index].known[kind]?.contains(key) ?? false else { return }
            happen(.tell(index, process: process, stream: (kind, number), event))
        case .flush(let index, let process, let outgoing):
            if daemons[index].process == process { flush(outgoing, of: daemons[index]) }
        case .arrive(let index, let process, let outgoing, let isAnswered):
            arrive(outgoing, of: index, process: process, isAnswered: isAnswered)
        case .answer(let index, let process, let id, let outcome):
            guard daemons[index].process == process, daemons[index].underWay.remove(id) != nil else { return }
            deliver(.wrote(id, outcome), to: daemons[index])
        case .timeOut(let index, let process, let outgoing):
            guard daemons[index].process == process, daemons[index].underWay.contains(outgoing.id) else { return }
            guard apiOutages[index]?.isSilent == true else { return dropConnection(of: daemons[index]) }
            // The worst case: nothing shows that the watches are dead.
            happen(.answer(index, process: process, outgoing.id, .unanswered(reason: "timed out")))
        case .timer(let index, let process, let clock, let generation):
            let daemon = daemons[index]
            guard daemon.process == process, daemon.wakeGenerations[clock.rawValue] == generation else { return }
            fireTimer(clock, of: daemon)
        case .list(let index, let process, let connection, let kind):
            guard daemons[index].process == process, daemons[index].connection == connection else { return }
            list(kind, for: daemons[index])
        case .datagram(let index, let messages, from: let sender, at: let sentAt):
            let source = daemons[sender].gossipAddress
            receive(Daemon.Datagram(messages: messages, source: source, sentAt: sentAt), at: daemons[index])
        case .request(let stream, let event): request(event, on: stream)
        case .reply(let stream, let event): reply(event, on: stream)
        case .resend(let stream, let event, let isRequest, let pause):
            send(event, on: stream, isRequest: isRequest, pause: pause)
        case .streamEnds(let stream): endStream(stream)
        case .frame(let index?, let frame): receive(frame, at: daemons[index])
        case .frame(nil, let frame): receiveAtClients(frame)
        case .ask: sendClientRequests()
        case .competingHostTimer(let generation): fireCompetingHostTimer(generation)
        case .routing(let routing): happen(routing)
        case .dhcp(let step): perform(step)
        case .kubeProxy(let index, let isHealthy): setKubeProxy(index, isHealthy: isHealthy)
        case .hostCheck(let index, let passes): setHostCheck(index, passes: passes)
        case .pods(let step): perform(step)
        case .bypass(let index, let process, let completion):
            if daemons[index].process == process { complete(completion, of: daemons[index]) }
        case .mover(let index, let process, let event):
            if daemons[index].process == process { move(event, by: daemons[index]) }
        case .forwards(let step): perform(step)
        case .rollout(let step): perform(step)
        case .restart(let step): perform(step)
        case .reports(let step): perform(step)
        case .start(let index): start(index)
        case .thaw(let index): thaw(daemons[index])
        case .link(let index, let isUp): setLink(isUp, of: daemons[index])
        case .trouble: planFault()
        case .fault(let fault, let index): make(fault, of: index)
        case .churn: churn()
        case .metalLB(let step): perform(step)
        case .backup(let step): perform(step)
        case .resources(let step): perform(step)
        }
    }
}

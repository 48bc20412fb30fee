import ARP
import Liveness
import Model
import NetLink
import Reporting
import TestClock
import TestStatus
import Wire

@testable import Bypass
@testable import KubeWatch

/// pi1 with the real verdicts about hosts, the real resolver's timing, and a Service `web` with a pod on each node.
struct Rig: Clocked {
    static let pod = socket("10.42.2.5:8080")

    static let (cable, radio) = (MACAddress("02:00:00:00:00:01") ?? .zero, MACAddress("02:00:00:00:00:02") ?? .zero)

    var now = Instant.zero
    var wakeAt: Instant? {
        get { ([timer, hosts.nextDeadline] + replies.map(\.at)).compactMap { $0 }.min() }
        set {}
    }
    var instance = BypassController(nodeName: "pi1", at: .zero)
    var surroundings = Surroundings.home { didSet { judgeHosts() } }
    /// What the other nodes' daemons show.
    var daemons = ["pi2": NodeEvidence(.alive), "pi3": NodeEvidence(.alive)] { didSet { judgeHosts() } }
    /// pi1's address.
    var network = "192.168.1.11/24" { didSet { judgeHosts() } }
    var isCutOff = false {
        didSet {
            if isCutOff {
                _ = hosts.isolation.beginCheckAndBlockTakeover()
            } else {
                _ = hosts.isolation.transitionToPeersReachable(at: now)
            }
            judgeHosts()
        }
    }
    var ports = [
        ServicePort(
            namespace: "default", name: "web", transport: .tcp,
            frontends: [.init(address: socket("10.43.0.9:80"), scope: .cluster)],
            endpoints: (1...3).map { .init(address: socket("10.42.\($0).5:8080"), node: "pi\($0)") })
    ] { didSet { send(.routingChanged) } }
    /// Whether pi2's kernel replies.
    var isHostUp = true
    /// The interfaces by which it replies to ARP. IP only works with the cable.
    var links = [Self.cable]
    /// How a connection to a pod of pi2 ends, and to one of pi1.
    var podResult = ConnectOutcome.accepted
    var ownPodResult = ConnectOutcome.accepted
    var kernelProblem: String?
    private(set) var directives: [BypassController.Directive] = []
    private(set) var plan: Plan?
    private var isStarted = false
    private var timer: Instant?
    private(set) var probes: [HostMonitor.Directive] = []
    private var hosts = HostMonitor(nodeName: "pi1")
    private var replies: [(at: Instant, deliver: (inout Rig) -> Void)] = []

    init(mayHaveBooted: Bool = false, _ change: (inout Rig) -> Void = { _ in }) {
        surroundings.mayHaveBooted = mayHaveBooted
        change(&self)
        isStarted = true
        judgeHosts()
        pass(.milliseconds(mayHaveBooted ? 100 : 300))
        if !mayHaveBooted { (directives, probes) = ([], []) }
    }

    /// The pods that the table has for a destination; nil if it is left to kube-proxy.
    func living(_ address: String = "10.43.0.9:80", _ transport: Destination.Transport = .tcp) -> [String]? {
        plan?.table.routes[Destination(transport: transport, address: socket(address))]?.living.map(
            \.address.description)
    }

    var failure: Failure? { instance.failures["pi2"] }
    var lines: [String] { directives.compactMap { if case .log(let text, _) = $0 { text } else { nil } } }
    var reasons: [String] { directives.compactMap { if case .warn(_, let reason, _) = $0 { reason } else { nil } } }
    var questionCount: Int { probes.count { if case .resolve = $0 { true } else { false } } }
    var hasReset: Bool {
        directives.contains { if case .apply(let all) = $0 { all["pi2"]?.isOverdue == true } else { false } }
    }
    var planCount: Int { directives.count { if case .apply = $0 { true } else { false } } }

    func status() throws -> NodeStatus {
        var status = try NodeStatus(json: NodeStatus.busyJSON)
        instance.report.describe(&status, at: now)
        return status
    }

    mutating func cutPower() {
        (isHostUp, podResult) = (false, .failed)
        setDaemon(.dead)
        pass(.milliseconds(100))
    }

    /// Changes what the daemon of pi2 shows. It is `suspected` by the gossip, and `silent` by its heartbeats.
    mutating func setDaemon(_ status: NodeEvidence.Status, isShuttingDown: Bool = false, isUnplugged: Bool = false) {
        var evidence = NodeEvidence(status)
        (evidence.process, evidence.hasMissedHeartbeats) = (daemons["pi2"]?.process, status == .dead)
        evidence.attributes = NodeAttributes(
            isUnplugged ? "192.168.1.112/24,wireless" : "192.168.1.12/24,192.168.1.112/24")
        evidence.attributes?.isShuttingDown = isShuttingDown
        daemons["pi2"] = evidence
    }

    private mutating func judgeHosts() {
        guard isStarted else { return }
        var evidence: [String: NodeEvidence] = [:]
        for (name, addresses) in surroundings.nodes where name != surroundings.nodeName {
            evidence[name] = daemons[name] ?? NodeEvidence()
            evidence[name]?.addresses = addresses
        }
        let interface = Interface(
            index: 2, name: "eth0", macAddress: MACAddress(rawValue: 9), isUp: true,
            addresses: [Prefix(network)].compactMap { $0 })
        hosts.updateEvidence(
            evidence, in: .init(LocalNetworks([Model.Link(interface)]), addresses: [], port: 7946), at: now)
        probeHosts()
    }

    private mutating func probeHosts() {
        let endpoints = ports.flatMap(\.endpoints).map {
            EndpointSlice.Endpoint(nodeName: $0.node, address: $0.address.address.description)
        }
        var slice = EndpointSlice(metadata: ObjectMeta(key: key("web")), serviceName: "web", endpoints: endpoints)
        slice.ports = [EndpointSlice.Port(name: "", number: 8_080)]
        for directive in hosts.updateStatesAndCollectProbes(at: now, routing: Routing(slices: EndpointSlices([slice])))
        {
            probes.append(directive)
            switch directive {
            case .resolve(let address):
                let answers = isHostUp ? links : []
                for link in answers {
                    after(1) { $0.hosts.recordNeighborProbeResult(.answered(address, by: link), at: $0.now) }
                }
                after(isHostUp ? 100 : 300) {
                    $0.hosts.recordNeighborProbeResult(.ended(address, answers: answers), at: $0.now)
                }
            case .connect(let address):
                let outcome = outcome(at: address)
                after(outcome == .failed ? 500 : 1) {
                    $0.hosts.recordTCPProbeResult(outcome, from: address, at: $0.now)
                }
            case .resynchronize, .probePod: break
            }
        }
        var new = surroundings
        new.hosts = hosts.states
        if new != instance.surroundings { send(.surroundings(new)) }
    }

    private func outcome(at address: SocketAddress) -> ConnectOutcome {
        if address.port == 7946 { return isHostUp && links.contains(Self.cable) ? .refused : .failed }
        return "\(address)".hasPrefix("10.42.1.") ? ownPodResult : podResult
    }

    mutating func pass(_ duration: Duration) {
        pass(duration) { rig in
            // As in the daemon, the verdicts' timer comes first.
            if let due = rig.hosts.nextDeadline, due <= rig.now { return rig.probeHosts() }
            if let index = rig.replies.firstIndex(where: { $0.at <= rig.now }) {
                let deliver = rig.replies.remove(at: index).deliver
                deliver(&rig)
                return rig.probeHosts()
            }
            rig.timer = nil
            rig.send(.timer)
        }
    }

    mutating func send(_ event: BypassController.Event) {
        guard isStarted else { return }
        for directive in instance.handle(event, at: now) {
            directives.append(directive)
            switch directive {
            case .wake(at: let instant): timer = instant
            case .connect(let address):
                let outcome = outcome(at: address)
                after(outcome == .failed ? 500 : 1) { $0.send(.connected(address, outcome)) }
            case .apply(let failures):
                plan = Plan(ports, failures, after: instance.history, surroundings)
                var outcome = plan?.outcome ?? Outcome()
                outcome.problem = kernelProblem
                after(5) { [outcome] in $0.send(.applied(outcome)) }
            case .log, .warn, .justBooted: break
            }
        }
    }

    private mutating func after(_ milliseconds: Int, _ deliver: @escaping (inout Rig) -> Void) {
        replies.append((now.advanced(by: .milliseconds(milliseconds)), deliver))
    }
}

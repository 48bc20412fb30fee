import ARP
import KubeWatch
import Model
import Reporting
import TestClock
import TestStatus
import Wire

@testable import Bypass

/// pi1 with the real resolver's timing, and a Service `web` with a pod on each node.
struct Rig: Clocked {
    static let pod = socket("10.42.2.5:8080")

    static let (cable, radio) = (MACAddress("02:00:00:00:00:01") ?? .zero, MACAddress("02:00:00:00:00:02") ?? .zero)

    var now = Instant.zero
    var wakeAt: Instant? {
        get { ([timer] + replies.map(\.at)).compactMap { $0 }.min() }
        set {}
    }
    var instance = Instance(nodeName: "pi1", at: .zero)
    var surroundings = Surroundings.home { didSet { send(.surroundings(surroundings)) } }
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
    private(set) var directives: [Instance.Directive] = []
    private(set) var plan: Plan?
    private var isStarted = false
    private var timer: Instant?
    private var replies: [(at: Instant, event: Instance.Event)] = []

    init(mayHaveBooted: Bool = false, _ change: (inout Rig) -> Void = { _ in }) {
        surroundings.mayHaveBooted = mayHaveBooted
        change(&self)
        isStarted = true
        send(.surroundings(surroundings))
        pass(.milliseconds(100))
        if !mayHaveBooted { directives = [] }
    }

    /// The pods that the table has for a destination; nil if it is left to kube-proxy.
    func living(_ address: String = "10.43.0.9:80", _ transport: Destination.Transport = .tcp) -> [String]? {
        plan?.table.routes[Destination(transport: transport, address: socket(address))]?.living.map(
            \.address.description)
    }

    var failure: Failure? { instance.failures["pi2"] }
    var lines: [String] { directives.compactMap { if case .log(let text, _) = $0 { text } else { nil } } }
    var reasons: [String] { directives.compactMap { if case .warn(_, let reason, _) = $0 { reason } else { nil } } }
    var questionCount: Int { directives.count { if case .ask = $0 { true } else { false } } }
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
        surroundings.signals["pi2"] = .silent
        pass(.milliseconds(100))
    }

    mutating func pass(_ duration: Duration) {
        pass(duration) { rig in
            if let index = rig.replies.firstIndex(where: { $0.at <= rig.now }) {
                return rig.send(rig.replies.remove(at: index).event)
            }
            rig.timer = nil
            rig.send(.timer)
        }
    }

    mutating func send(_ event: Instance.Event) {
        guard isStarted else { return }
        for directive in instance.handle(event, at: now) {
            directives.append(directive)
            switch directive {
            case .wake(at: let instant): timer = instant
            case .ask(let address) where isHostUp:
                for link in links { reply(.resolved(.answered(address, by: link)), afterMilliseconds: 1) }
                reply(.resolved(.ended(address, answers: links)), afterMilliseconds: 100)
            case .ask(let address): reply(.resolved(.ended(address, answers: [])), afterMilliseconds: 300)
            case .connect(let address):
                let hostResult: ConnectOutcome = isHostUp && links.contains(Self.cable) ? .refused : .failed
                let result =
                    address.port == 7946 ? hostResult : "\(address)".hasPrefix("10.42.1.") ? ownPodResult : podResult
                reply(.connected(address, result), afterMilliseconds: result == .failed ? 500 : 1)
            case .apply(let failures):
                plan = Plan(ports, failures, after: instance.history, surroundings)
                var outcome = plan?.outcome ?? Outcome()
                outcome.problem = kernelProblem
                reply(.applied(outcome), afterMilliseconds: 5)
            case .findPods(on: let node):
                let pods = ports.flatMap(\.endpoints).filter { $0.node == node }.map(\.address)
                reply(.foundPods(Set(pods), on: node), afterMilliseconds: 0)
            case .log, .warn, .justBooted: break
            }
        }
    }

    private mutating func reply(_ event: Instance.Event, afterMilliseconds delay: Int) {
        replies.append((now.advanced(by: .milliseconds(delay)), event))
    }
}

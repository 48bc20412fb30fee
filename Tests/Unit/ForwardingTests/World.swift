import KubeWatch
import Model
import NetLink
import Wire

@testable import Forwarding

/// Two to five nodes with a `DataPathChecker` each, and clients that send through all of them. The seed chooses the
/// pods, their policies, and one fault that comes and goes. Some messages are lost.
struct World {
    enum Fault: Equatable {
        /// These nodes' firewalls drop the overlay.
        case overlay(Set<Int>)
        /// The first node has lost its route to the second.
        case route(Int, Int)
        /// This node has lost its routes, and the others theirs to it, as when its routing daemon dies.
        case routing(Int)
        /// This node has lost rules that nftables never showed.
        case rules(Int)
        /// This node's firewall drops what it should forward. No check can show that.
        case forwarding(Int)
    }

    private enum Habit: CaseIterable {
        case replies, oneWayUDP, hangs
        /// A policy that drops the clients, but not the addresses that they get on other nodes.
        case admitsPodNetwork
        case deniesAll
    }

    private struct Node {
        var instance: Forwarding.DataPathChecker
        /// Of its pod; nil if it has none.
        var habit: Habit?
        /// Whether its firewall keeps the gossip's port from the pod network.
        var guardsGateway: Bool
        var readsAt: Instant
        var attempts: [SocketAddress: ConnectOutcome] = [:]
        var translations: [SocketAddress: Bool] = [:]
        var defect: Defect?
    }

    private static let clusterIP = SocketAddress(Cluster.clusterIP, port: 80)
    /// How long a defect may take to begin, and to end.
    private static let (detection, recovery) = (Duration.seconds(70), Duration.seconds(6))

    private var rng: PRNG
    private var nodes: [Node] = []
    private var now = Instant.zero
    private let fault: Fault
    private let span: Range<Instant>
    /// Whether a node has reported a defect, and had to.
    private(set) var hasFoundFault = false

    init(seed: UInt64, mutation: Forwarding.DataPathChecker.Mutation? = nil) {
        var rng = PRNG(seed: seed)
        let count = Int.random(in: 2...5, using: &rng)
        let order = (0..<count).shuffled(using: &rng)
        let faults: [Fault] = [
            .overlay([order[0]]), .overlay(Set(order.prefix(.random(in: 0...count, using: &rng)))),
            .route(order[0], order[1]), .routing(order[0]), .rules(order[0]), .forwarding(order[0]),
        ]
        fault = faults[.random(in: faults.indices, using: &rng)]
        let start = Instant.zero.advanced(by: .milliseconds(Int.random(in: 5_000...40_000, using: &rng)))
        span = start..<start.advanced(by: .seconds(Bool.random(using: &rng) ? 90 : .random(in: 1...12, using: &rng)))
        for index in 0..<count {
            let hasPod = index == 0 || Int.random(in: 0..<4, using: &rng) > 0
            nodes.append(
                Node(
                    instance: .init(nodeName: "\(index)", mutation: mutation),
                    habit: hasPod ? Habit.allCases.randomElement(using: &rng) : nil,
                    guardsGateway: Int.random(in: 0..<4, using: &rng) == 0,
                    readsAt: now.advanced(by: .milliseconds(Int.random(in: 0..<2_000, using: &rng)))))
        }
        self.rng = rng
        let targets = targets
        for index in nodes.indices { _ = nodes[index].instance.handle(.targets(targets), at: now) }
    }

    /// Returns the first violation.
    mutating func run() -> String? {
        while now < span.upperBound.advanced(by: .seconds(30)) {
            let index = nodes.indices.min { nodes[$0].readsAt < nodes[$1].readsAt } ?? 0
            now = nodes[index].readsAt
            nodes[index].readsAt = now.advanced(by: .milliseconds(Int.random(in: 2_000...2_500, using: &rng)))
            for directive in nodes[index].instance.handle(.read(read(on: index)), at: now) {
                carryOut(directive, on: index)
            }
            if let violation = violation(on: index) { return "node \(index) \(violation), at \(now) with \(fault)" }
        }
        return nil
    }

    private mutating func violation(on node: Int) -> String? {
        let defect = nodes[node].defect
        let mayReport = span.lowerBound <= now && now < span.upperBound.advanced(by: Self.recovery)
        let far = pods.filter { $0 != node && !connects(node, $0, fault) }
        // A node that does better for a pod on a third.
        let betters = far.filter { pod in nodes.indices.contains { $0 != pod && connects($0, pod, fault) } }
        let hasLostRoute = far.contains { !hasRoute(node, $0, fault) }
        let due: Defect? =
            fault == .rules(node) ? .noRules : !betters.isEmpty || (hasLostRoute && nodes.count == 2) ? .noRoute : nil
        if let defect, !mayReport || defect != due { return "reports \(defect.rawValue) without cause" }

        // A node behind a firewall and a policy tells no check from a broken path.
        let isProvable =
            due == .noRules || (hasLostRoute && fault != .routing(node)) || betters.contains(where: replies)
        guard due != nil, isProvable, span.contains(now), now > span.lowerBound.advanced(by: Self.detection) else {
            return nil
        }
        hasFoundFault = true
        return defect == nil ? "cannot deliver and reports nothing" : nil
    }

    // MARK: The network

    private var present: Fault? { span.contains(now) ? fault : nil }
    private var pods: [Int] { nodes.indices.filter { nodes[$0].habit != nil } }

    private var targets: Targets {
        var targets = Targets()
        targets.liveNodes = Set(nodes.indices.map { "\($0)" })
        (targets.addresses, targets.clusterIPs) = ([Cluster.address], [Self.clusterIP])
        for node in pods {
            targets.pods[pod(node)] = .init(path: path(node), service: ObjectKey(namespace: "default", name: "\(node)"))
            targets.samples[path(node)] = pod(node)
        }
        return targets
    }

    private func path(_ node: Int) -> Targets.Path { .init(node: "\(node)", family: .ipv4) }
    private func pod(_ node: Int) -> IPAddress { .v4(IPv4Address(rawValue: 0x0AF4_0002 + UInt32(node) << 8)) }
    private func gateway(_ node: Int) -> IPAddress { .v4(IPv4Address(rawValue: 0x0AF4_0000 + UInt32(node) << 8)) }

    private func hasRoute(_ from: Int, _ to: Int, _ fault: Fault?) -> Bool {
        from == to || ![.route(from, to), .routing(from), .routing(to)].contains(fault)
    }

    /// Whether packets get there and back.
    private func connects(_ from: Int, _ to: Int, _ fault: Fault?) -> Bool {
        if from != to, case .overlay(let blocked) = fault { return blocked.isDisjoint(with: [from, to]) }
        return hasRoute(from, to, fault) && hasRoute(to, from, fault)
    }

    /// Whether the node's gateway or its pod replies to a check.
    private func replies(_ node: Int) -> Bool { !nodes[node].guardsGateway || nodes[node].habit != .deniesAll }

    private mutating func read(on node: Int) -> Reading {
        var reading = Reading(hasRules: [.ipv4: false])
        (reading.outcomes, reading.translations) = (nodes[node].attempts, nodes[node].translations)
        (nodes[node].attempts, nodes[node].translations) = ([:], [:])
        for far in pods {
            if hasRoute(node, far, present) {
                reading.routes[path(far)] = NextHop(interfaceIndex: 1, gateway: gateway(far))
            }
            guard Int.random(in: 0..<5, using: &rng) > 0 else { continue }
            let habit = nodes[far].habit
            let target = present == .rules(node) ? Cluster.address : pod(far)
            reading.asked.insert(target)
            if habit != .oneWayUDP { reading.opened.insert(target) }
            let isDenied = habit == .deniesAll || (habit == .admitsPodNetwork && far == node)
            guard target == pod(far), present != .forwarding(node), !(isDenied && far == node) else { continue }
            reading.passed.insert(target)
            if connects(node, far, present), !isDenied, habit != .oneWayUDP, habit != .hangs {
                reading.answered.insert(target)
            }
        }
        return reading
    }

    private mutating func carryOut(_ directive: Forwarding.DataPathChecker.Directive, on node: Int) {
        switch directive {
        case .report(let diagnosis): nodes[node].defect = diagnosis?.defect
        case .reportLostRoutes: break
        case .connect(let end):
            let isRefused = pods.contains {
                let isOpen = end.address == gateway($0) ? !nodes[$0].guardsGateway : nodes[$0].habit != .deniesAll
                return [gateway($0), pod($0)].contains(end.address) && isOpen && connects(node, $0, present)
            }
            nodes[node].attempts[end] = isRefused ? .refused : .failed
        case .trace(let address):
            (nodes[node].attempts[address], nodes[node].translations[address]) = (.failed, present != .rules(node))
        case .post(let message, let name):
            guard Int.random(in: 0..<20, using: &rng) > 0, let peer = Int(name), let read = try? Message(message.bytes)
            else { return }
            _ = nodes[peer].instance.handle(.received(read), at: now)
        case .warn, .deleteUntranslated: break
        }
    }
}

import KubeWatch
import Model
import Reporting
import Wire

/// Decides which nodes are lost. Every node does, so that one can act at once if the leader is among them. The
/// `Evictor` and the `Recovery` of the responsible node do the rest.
struct LostNodeDetector {
    enum Event {
        /// The situation has changed, or the instant of the last `Directive.wake` has come.
        case changed
        /// The end of a `Directive.call`.
        case answered(Step, Step.Answer)
        /// The end of a `Directive.readNameServers`.
        case read(NameServers)
    }

    enum Directive {
        case wake(at: Instant)
        case call(Step)
        case readNameServers
        case tell(FeatureReport)
        case log(String, MessageID)
    }

    /// How often to ask whether rescheduling is on while a node is doubtful: usually, and after no answer.
    private static let (permissionPeriod, permissionRetry) = (Duration.seconds(60), Duration.seconds(2))
    /// How often to look whether this node has become responsible for a taint or a replacement.
    private static let taintPeriod = Duration.seconds(5)

    private var evictor = Evictor()
    private var recovery = Recovery()
    private var suspects: [String: Suspect] = [:]
    private var isEnabled = false
    /// nil while that request is under way.
    private var permissionAt: Instant? = .zero
    /// This node's DNS servers, until its Lease shows them, and when to write that again.
    private var unpublished: (servers: NameServers, at: Instant)?

    /// How often each action has succeeded.
    var counts: [String: UInt64] { evictor.counts.merging(["evict": recovery.count], uniquingKeysWith: +) }

    /// Handles an event and returns what to do about it, in order.
    mutating func handle(_ event: Event, in situation: Situation, at now: Instant) -> [Directive] {
        var directives: [Directive] = []
        switch event {
        case .changed: break
        case .answered(.lease(let node), let answer): suspects[node]?.handleLeaseResponse(answer, at: now)
        case .answered(.permission, .failed(let status, _)):
            isEnabled = false
            permissionAt = now.advanced(by: [403, 404].contains(status) ? Self.permissionPeriod : Self.permissionRetry)
        case .answered(.permission, _):
            (isEnabled, permissionAt) = (true, now.advanced(by: Self.permissionPeriod))
            directives = [.readNameServers]
        case .read(let servers):
            let isDependent = !servers.backingServices(among: situation.routing.services.values).isEmpty
            unpublished = (isDependent ? servers : NameServers([]), now)
        case .answered(.evict(let candidate, version: "v1"), .failed(status: 400, _)):
            directives = [.call(.evict(candidate, version: "v1beta1"))]
        case .answered(let step, let answer) where step.isOfRecovery:
            directives = recovery.finish(step, answer, situation, at: now)
        case .answered(let step, let answer): directives = evictor.finish(step, answer, &suspects, situation, at: now)
        }
        directives += observe(situation, at: now) + publishNameServers(situation, at: now)
        directives += evictor.act(&suspects, situation, at: now) + recovery.act(situation, at: now)
        guard situation.isConnected else { return directives }
        var deadlines = [evictor.nextDeadline(after: now), recovery.nextDeadline(in: situation)]
        if !suspects.isEmpty { deadlines.append(permissionAt) }
        if isEnabled { deadlines += suspects.values.filter(\.isSilent).map(\.roundAt) }
        if situation.nodes.values.contains(where: \.isTainted) || !situation.replacements.records.isEmpty {
            deadlines.append(now.advanced(by: Self.taintPeriod))
        }
        return directives + (deadlines.compactMap { $0 }.min().map { [.wake(at: $0)] } ?? [])
    }

    private mutating func observe(_ situation: Situation, at now: Instant) -> [Directive] {
        let doubtful = situation.doubtful
        if permissionAt != nil, doubtful.contains(where: { suspects[$0] == nil }) { permissionAt = now }
        suspects = Dictionary(uniqueKeysWithValues: doubtful.map { ($0, suspects[$0] ?? Suspect()) })
        for node in doubtful { suspects[node]?.isTainted = situation.nodes[node]?.isTainted == true }
        for node in doubtful where isEnabled { suspects[node]?.updateHostState(situation.hosts[node]) }
        if !isEnabled || doubt(in: situation) != nil { for node in doubtful { suspects[node]?.restartWait() } }
        guard situation.isConnected, !doubtful.isEmpty else { return [] }
        var directives = doubtful.filter { isEnabled && suspects[$0]?.beginRound(at: now) == true }
            .map { Directive.call(.lease(node: $0)) }
        if let due = permissionAt, due <= now {
            permissionAt = nil
            directives.append(.call(.permission))
        }
        return directives
    }

    /// Tells the responsible node which Services this one needs to resolve a registry's name. That happens while a node
    /// is suspected, so it is up to date and costs nothing while all is well.
    private mutating func publishNameServers(_ situation: Situation, at now: Instant) -> [Directive] {
        if suspects.isEmpty || unpublished?.servers == situation.nameServers(of: situation.nodeName) {
            unpublished = nil
        }
        guard situation.isConnected, let (servers, due) = unpublished, due <= now else { return [] }
        unpublished = (servers, now.advanced(by: Self.permissionRetry))
        let text = servers.addresses.map(\.description).joined(separator: ",")
        return [.tell(.store(text, inLease: Situation.resolverLease(of: situation.nodeName)))]
    }

    /// Why the fault may not be that of the unreachable nodes.
    private func doubt(in situation: Situation) -> String? {
        guard situation.isConnected else { return "this node does not reach the network or the API server" }
        return 2 * suspects.values.count(where: \.isSilent) > situation.nodes.count
            ? "most nodes are unreachable, so the fault may be in the network" : nil
    }

    /// The entries for the status, ascending by node, and then those of replacements that do not start.
    func statuses(in situation: Situation) -> [NodeStatus.Rescheduling] {
        let pods = situation.ledger.entries
        var named: Set<String?> = []
        let failures = situation.replacements.records.compactMap(\.status).filter { named.insert($0.pod).inserted }
        return situation.nodes.sorted { $0.key < $1.key }.flatMap { name, node -> [NodeStatus.Rescheduling] in
            let suspect = suspects[name]
            if node.isTainted {
                let isLeft = situation.isConnected && (suspect?.isAlive != false || !isEnabled)
                return [.init(node: name, state: isLeft ? .leftover : .tainted, reason: evictor.problems[name])]
                    + pods.filter { $0.node == name }
            }
            guard isEnabled, let suspect, suspect.isSilent else { return [] }
            let reason = suspect.objection ?? evictor.problems[name]
            return [.init(node: name, state: .waiting, reason: doubt(in: situation) ?? reason)]
        } + failures
    }
}

import KubeWatch
import Model
import Reporting
import Wire

/// Taints lost nodes, evicts their pods, and removes the taints. It sends one request at a time, and checks the
/// evidence again before each.
struct Evictor {
    typealias Directive = LostNodeDetector.Directive

    /// The most evictions in `rateWindow`.
    static let rateLimit = 20
    private static let rateWindow = Duration.seconds(60)
    /// When the pods that stay are looked at again, and a refused request is repeated.
    private static let reviewPeriod = Duration.seconds(30)
    /// When a request is repeated after a passing failure.
    private static let retryDelay = Duration.seconds(1)
    /// How long to give the watches, also the scheduler's, to show a changed taint.
    private static let watchDelay = Duration.milliseconds(200)

    /// How often each action has succeeded.
    private(set) var counts: [String: UInt64] = ["taint": 0, "untaint": 0, "evict": 0]
    /// By node, why the last request about it has failed.
    private(set) var problems: [String: String] = [:]
    /// nil unless this node is responsible.
    private var ledger: Ledger?
    private var storeAt = Instant.zero
    private var recordAt = Instant.zero
    /// What is still to be read about the pods that may be evicted.
    private var queue: [Step] = []
    /// The pods that raise no objection. Each is evicted as soon as the `survey` shows no problem.
    private var cleared: [Candidate] = []
    private var survey = Survey()
    /// When the next request may be sent; nil while one is under way.
    private var readyAt: Instant? = .zero
    private var evictionTimes: [Instant] = []

    func nextDeadline(after now: Instant) -> Instant? { [readyAt ?? now, storeAt, recordAt].filter { $0 > now }.min() }

    /// Sends the next request, if one is due.
    mutating func act(_ suspects: inout [String: Suspect], _ situation: Situation, at now: Instant) -> [Directive] {
        guard situation.isResponsible else {
            if readyAt != nil { (ledger, queue, cleared, survey, problems) = (nil, [], [], Survey(), [:]) }
            return []
        }
        guard let due = readyAt, due <= now else { return [] }
        ledger = ledger ?? situation.ledger
        ledger?.removeAll { situation.nodes[$0.node]?.isTainted != true }
        var directives: [Directive] = []
        if let step = next(&suspects, situation, at: now, telling: &directives) {
            readyAt = nil
            return directives + [.call(step)]
        }
        guard storeAt <= now, let ledger, ledger != situation.ledger else { return directives }
        storeAt = now.advanced(by: Self.retryDelay * 2)
        return directives + [.tell(.store(ledger.text, inLease: Ledger.leaseName))]
    }

    private mutating func next(
        _ suspects: inout [String: Suspect], _ situation: Situation, at now: Instant,
        telling directives: inout [Directive]
    ) -> Step? {
        for (name, node) in situation.nodes.sorted(by: { $0.key < $1.key }) {
            if node.isTainted, suspects[name]?.isAlive != false { return .taint(node, isSet: false) }
            if !node.isTainted, suspects[name]?.isConfirmed(at: now) == true { return .taint(node, isSet: true) }
        }
        let lost = suspects.lost
        // A Service may have got a living endpoint meanwhile.
        func isNeeded(_ pod: Candidate) -> Bool { lost.contains(pod.node) && situation.isDown(pod.service, lost: lost) }
        queue = queue.filter { $0.candidate.map(isNeeded) ?? !lost.isEmpty }
        cleared = cleared.filter(isNeeded)
        if let node = queue.first?.candidate?.node { problems[node] = nil }
        if !queue.isEmpty { return queue.removeFirst() }
        if cleared.isEmpty {
            survey = Survey()
        } else if let eviction = nextEviction(suspects, situation, at: now, telling: &directives) {
            return eviction
        }
        guard let node = suspects.filter({ $1.isConfirmed(at: now) && $1.reviewAt <= now }).keys.min() else {
            return nil
        }
        suspects[node]?.reviewAt = now.advanced(by: Self.reviewPeriod)
        return .pods(node: node)
    }

    /// Reports the problems of the `cleared` pods, and has the others recorded for `Recovery`. Returns the eviction of
    /// the first one that is recorded.
    private mutating func nextEviction(
        _ suspects: [String: Suspect], _ situation: Situation, at now: Instant, telling directives: inout [Directive]
    ) -> Step? {
        let (down, replacements) = (Survey.Down(situation, lost: suspects.lost), situation.replacements)
        evictionTimes.removeAll { $0.duration(to: now) > Self.rateWindow }
        var unrecorded: [Candidate] = []
        for (index, candidate) in cleared.enumerated() {
            if let problem = survey.replacementProblem(for: candidate.pod, in: situation, down: down) {
                directives += report(candidate, objection: problem)
            } else if evictionTimes.count + unrecorded.count >= Self.rateLimit {
                directives += report(candidate, objection: "lbd evicts at most \(Self.rateLimit) pods a minute")
            } else if suspects[candidate.node]?.isConfirmed(at: now) == true {
                guard replacements.has(candidate) else {
                    unrecorded.append(candidate)
                    continue
                }
                evictionTimes.append(now)
                return .evict(cleared.remove(at: index))
            }
        }
        guard !unrecorded.isEmpty, recordAt <= now else { return nil }
        recordAt = now.advanced(by: Self.retryDelay)
        directives.append(.tell(.store(replacements.adding(unrecorded).text, inLease: Replacements.leaseName)))
        return nil
    }

    /// Handles the response to the request under way.
    mutating func finish(
        _ step: Step, _ answer: Step.Answer, _ suspects: inout [String: Suspect], _ situation: Situation,
        at now: Instant
    ) -> [Directive] {
        readyAt = now
        switch (step, answer) {
        case (.taint(let node, let isSet), .done):
            readyAt = now.advanced(by: Self.watchDelay)
            return report(node, isTainted: isSet)
        case (.taint, .failed(status: 409, _)):
            readyAt = now.advanced(by: Self.watchDelay)
        case (.taint(let node, _), .failed(let status, let problem)):
            return fail("cannot change its taints: \(problem)", status, on: node.name, at: now)
        case (.pods(let node), .pods(let pods)):
            return review(pods, on: node, suspects, situation)
        case (.images, .images(let images)): survey.images = images
        case (.neighbours(let node, _), .pods(let pods)): survey.pods[node] = pods
        case (.pods(let node), .failed(let status, let problem)), (.images(let node), .failed(let status, let problem)),
            (.neighbours(_, let node), .failed(let status, let problem)):
            queue = []
            suspects[node]?.reviewAt = now
            return fail("cannot list the pods and nodes: \(problem)", status, on: node, at: now)
        case (.owner(let owner, of: let candidate), .owner(let workload)) where owner.uid == workload.metadata.uid:
            return evaluateCandidate(candidate, by: workload, isDeployment: owner.kind == "Deployment")
        case (.evict(let candidate, _), .done):
            counts["evict", default: 0] += 1
            return report(candidate, objection: nil)
        case (.evict(let candidate, _), .failed(let status, let problem)),
            (.owner(_, of: let candidate), .failed(let status, let problem)):
            // A refusal, as for a disruption budget, must not use up the rate of the other pods.
            if case .evict = step, status != 0 { _ = evictionTimes.popLast() }
            if status == 0 { suspects[candidate.node]?.reviewAt = now.advanced(by: Self.retryDelay) }
            // Otherwise the pod is gone.
            if status != 404, status != 409 { return report(candidate, objection: problem) }
        default: break
        }
        return []
    }

    /// Finds the `pods` whose Services are down, and queues those that raise no objection themselves.
    private mutating func review(
        _ pods: [AppPod], on node: String, _ suspects: [String: Suspect], _ situation: Situation
    ) -> [Directive] {
        let (lost, services) = (suspects.lost, situation.routing.services)
        let present = situation.routing.slices.byService.filter { _, slices in
            slices.contains { $0.endpoints.contains { $0.nodeName == node } }
        }.keys.sorted().compactMap { services[$0] }
        // DNS and the ingress controller first: the other apps need them.
        func rank(_ pod: AppPod) -> (Int, ObjectKey) {
            (pod.metadata.namespace == "kube-system" ? 0 : 1, pod.metadata.key)
        }
        var (directives, names): ([Directive], Set<String?>) = ([], [])
        for pod in pods.sorted(by: { rank($0) < rank($1) }) where pod.metadata.deletionTimestamp == nil {
            // A pod that the scheduler has put on a node that was already unreachable never becomes an endpoint.
            let own = (pod.isPending ? Array(services.values) : present).filter { $0.selects(pod.metadata) }
            guard let service = own.map(\.metadata.key).filter({ situation.isDown($0, lost: lost) }).min() else {
                continue
            }
            let candidate = Candidate(node: node, pod: pod, service: service, services: own.map(\.metadata.key))
            names.insert(candidate.name)
            let optOut = own.compactMap { $0.annotations.optOut(of: "its Service") }.first
            if let objection = optOut ?? pod.objection {
                directives += report(candidate, objection: objection)
            } else if let owner = pod.metadata.controller {
                queue.append(.owner(owner, of: candidate))
            }
        }
        ledger?.removeAll { $0.node == node && $0.knownState == .stays && !names.contains($0.pod) }
        cleared.removeAll { $0.node == node }
        survey.pods[node] = pods
        if queue.isEmpty {
            problems[node] = nil
        } else {
            let others = situation.nodes.keys.filter { $0 != node }.sorted()
            queue = [.images(lost: node)] + others.map { .neighbours(node: $0, lost: node) } + queue
        }
        return directives
    }

    private mutating func evaluateCandidate(_ candidate: Candidate, by owner: Workload, isDeployment: Bool)
        -> [Directive]
    {
        if let objection = isDeployment ? owner.objectionOfDeployment : owner.objectionOfReplicaSet {
            return report(candidate, objection: objection)
        }
        if !isDeployment, let deployment = owner.metadata.controller {
            queue.insert(.owner(deployment, of: candidate), at: 0)
        } else {
            cleared.append(candidate)
        }
        return []
    }

    // MARK: Reports

    private mutating func report(_ node: Node, isTainted: Bool) -> [Directive] {
        let name = node.name
        problems[name] = nil
        counts[isTainted ? "taint" : "untaint", default: 0] += 1
        let text =
            isTainted
            ? NodeStatus.Rescheduling(node: name, state: .tainted).sentence
            : "node \"\(name)\" is back, so lbd has removed the taint \(Taint.unreachable.key)"
        let event = EventRecord(
            kind: .node, object: node.metadata, level: isTainted ? .warning : .normal,
            reason: isTainted ? "TaintAdded" : "TaintRemoved", message: text)
        return [.log(text, isTainted ? .taintAdded : .taintRemoved), .tell(.event(event))]
    }

    private mutating func report(_ candidate: Candidate, objection: String?) -> [Directive] {
        guard let text = ledger?.recordDecision(candidate, objection: objection) else { return [] }
        let (id, reason): (MessageID, _) = objection == nil ? (.podEvicted, "PodEvicted") : (.podStays, "PodNotEvicted")
        return [.log(text, id), .tell(.warning(about: candidate.service, reason: reason, message: text))]
    }

    private mutating func fail(_ problem: String, _ status: Int, on node: String, at now: Instant) -> [Directive] {
        readyAt = now.advanced(by: (400..<429).contains(status) ? Self.reviewPeriod : Self.retryDelay)
        guard problems.updateValue(problem, forKey: node) != problem else { return [] }
        return [.log("node \"\(node)\": \(problem)", .cannotReschedule)]
    }
}

extension [String: Suspect] {
    fileprivate var lost: Set<String> { Set(filter { $1.state == .lost }.keys) }
}

extension Service {
    fileprivate func selects(_ pod: Metadata) -> Bool {
        metadata.key.namespace == pod.namespace && !selector.isEmpty && selector.allSatisfy { pod.labels?[$0] == $1 }
    }
}

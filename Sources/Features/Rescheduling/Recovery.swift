import KubeWatch
import Reporting
import Wire

/// Tracks the replacements of evicted pods until they have started. If one cannot start while the old node is
/// back, it is evicted too: it has never run, and the scheduler may now choose the node that has the image.
struct Recovery {
    typealias Directive = LostNodeDetector.Directive

    /// The most evictions of one pod's replacements.
    static let evictionLimit = 10
    /// How long a replacement may be in ContainerCreating.
    static let creationLimit = Duration.seconds(120)
    /// The time between two lists of the Pending pods, while an eviction may follow and otherwise. Ten short periods
    /// outlast the usual termination of the old pod, which weighs against its node.
    private static let (shortPeriod, longPeriod) = (Duration.seconds(5), Duration.seconds(15))
    /// How long a record is kept without a Pending pod. The controller manager may have been on the lost node.
    private static let recordRetention = Duration.seconds(60)

    /// How many replacements this node has evicted.
    private(set) var count: UInt64 = 0
    private var isCalling = false
    private var listedAt: Instant?
    /// By record, since when every list has lacked a pod for it.
    private var quietSince: [String: Instant] = [:]
    /// By UID, since when every list has shown a pod in ContainerCreating.
    private var creatingSince: [String: Instant] = [:]
    /// The evictions that wait for the Lease to show their records.
    private var planned: [(record: Replacements.Record, candidate: Candidate)] = []

    /// When the Pending pods are to be listed; nil if this node does not follow any.
    func nextDeadline(in situation: Situation) -> Instant? {
        let records = situation.replacements.records
        guard situation.isResponsible, !isCalling, !records.isEmpty else { return nil }
        let mayEvict = records.contains { record in
            !record.isGivenUp
                && situation.nodes[record.node].map { !$0.isTainted && !situation.isUnreachable($0) } == true
        }
        return listedAt?.advanced(by: mayEvict ? Self.shortPeriod : Self.longPeriod) ?? .zero
    }

    /// Sends the next request, if one is due.
    mutating func act(_ situation: Situation, at now: Instant) -> [Directive] {
        guard let due = nextDeadline(in: situation) else {
            if !isCalling { (quietSince, creatingSince, planned) = ([:], [:], []) }
            return []
        }
        if due <= now {
            (isCalling, planned) = (true, [])
            return [.call(.pendingPods)]
        }
        planned.removeAll { !Self.mayGoBack($0.candidate.pod, to: $0.record.node, situation) }
        guard let index = planned.firstIndex(where: { situation.replacements.records.contains($0.record) }) else {
            return []
        }
        isCalling = true
        return [.call(.evict(planned.remove(at: index).candidate))]
    }

    /// Handles the response to the request under way.
    mutating func finish(_ step: Step, _ answer: Step.Answer, _ situation: Situation, at now: Instant) -> [Directive] {
        isCalling = false
        switch (step, answer) {
        case (.pendingPods, .pods(let pods)): return review(pods, situation, at: now)
        // Rescheduling has been switched off, unless that passes before the records end.
        case (.pendingPods, .failed(status: 403, _)): return review([], situation, at: now)
        case (.pendingPods, _): (listedAt, quietSince) = (now, [:])
        case (.evict(let candidate, _), .done):
            count += 1
            let text =
                "pod \(candidate.name) was evicted from node \"\(candidate.node)\", where it could not start, "
                + "because the node of the pod that it replaces is back"
            return [
                .log(text, .podEvicted), .tell(.warning(about: candidate.service, reason: "PodEvicted", message: text)),
            ]
        case (.evict(let candidate, _), .failed(let status, let problem)) where status != 404 && status != 409:
            return [.log("cannot evict the pod \(candidate.name): \(problem)", .cannotReschedule)]
        default: break
        }
        return []
    }

    /// Brings the records up to date with the Pending `pods`, and plans the evictions.
    private mutating func review(_ pods: [AppPod], _ situation: Situation, at now: Instant) -> [Directive] {
        listedAt = now
        let creating = pods.filter { $0.imageBeingCreated != nil }.map(\.metadata.uid)
        creatingSince = Dictionary(creating.map { ($0, creatingSince[$0] ?? now) }) { $1 }
        var (new, quiet, directives): (_, [String: Instant], [Directive]) = (situation.replacements, [:], [])
        new.records = new.records.compactMap { record in
            var record = record
            let own = pods.filter {
                $0.metadata.controller?.uid == record.owner && $0.metadata.deletionTimestamp == nil
            }
            guard !own.isEmpty else {
                let since = quietSince[record.pod] ?? now
                (quiet[record.pod], record.failure) = (since, nil)
                return since.duration(to: now) < Self.recordRetention ? record : nil
            }
            let free = own.filter { pod in !planned.contains { $0.candidate.pod.metadata.uid == pod.metadata.uid } }
            let stuck = free.first { creatingSince[$0.metadata.uid]?.duration(to: now) ?? .zero >= Self.creationLimit }
            if let pod = free.first(where: { $0.missingImage != nil }) ?? stuck {
                directives += handleFailedStart(of: pod, &record, situation)
            }
            return record
        }
        quietSince = quiet
        guard new != situation.replacements else { return directives }
        return [.tell(.store(new.text, inLease: Replacements.leaseName))] + directives
    }

    /// Records that `pod` cannot start, and plans its eviction or gives up.
    private mutating func handleFailedStart(of pod: AppPod, _ record: inout Replacements.Record, _ situation: Situation)
        -> [Directive]
    {
        guard let service = ObjectKey(record.service), let image = pod.missingImage ?? pod.imageBeingCreated else {
            return []
        }
        let candidate = Candidate(node: pod.spec.nodeName ?? "", pod: pod, service: service, isReplacement: true)
        let wasStuck = record.failure?.isStuck == true
        record.failure = .init(
            pod: candidate.name, node: candidate.node, image: shortened(image, limit: 200),
            isStuck: pod.missingImage == nil ? true : nil)
        if record.evictions >= record.evictionLimit {
            guard !record.isGivenUp else { return [] }
            record.isGivenUp = true
        } else if Self.mayGoBack(pod, to: record.node, situation) {
            record.evictions = max(record.evictions, 0) + 1
            planned.append((record, candidate))
            return []
        } else if wasStuck || pod.missingImage != nil {
            // `kubectl get pods` shows a failed pull, but nothing shows that a pod is stuck.
            return []
        }
        let text = record.status?.sentence ?? ""
        return [
            .log(text, .replacementFailed), .tell(.warning(about: service, reason: "ReplacementFailed", message: text)),
        ]
    }

    /// Whether the scheduler may choose `node` for `pod`, and no node that is unreachable. Kubernetes taints a node
    /// that is not Ready.
    private static func mayGoBack(_ pod: AppPod, to node: String, _ situation: Situation) -> Bool {
        let targets = situation.nodes.values.filter(pod.spec.fits)
        return targets.contains { $0.name == node } && !targets.contains(where: situation.isUnreachable)
    }
}

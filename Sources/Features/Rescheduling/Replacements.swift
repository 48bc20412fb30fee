import FoundationEssentials
import KubeWatch
import Reporting

/// The evicted pods whose replacements have not started yet. Each eviction is stored in a Lease before it is requested,
/// so another node can go on where this one has stopped.
struct Replacements: Equatable {
    struct Record: Codable, Equatable {
        /// The evicted pod and its Service, as `NAMESPACE/NAME`.
        var pod: String
        var service: String
        /// The node that the pod ran on, and that has its image.
        var node: String
        /// The UID of its ReplicaSet.
        var owner: String
        /// How many evictions of a replacement were begun.
        var evictions = 0
        /// The replacement that was last seen unable to start; nil while none is Pending.
        var failure: Failure?
        /// Whether a replacement has failed after the last eviction that is allowed.
        var isGivenUp = false
    }

    struct Failure: Codable, Equatable {
        var pod: String
        var node: String
        var image: String
        /// True if no pull has failed, but the pod has been in ContainerCreating for too long.
        var isStuck: Bool?
    }

    static let leaseName = "lbd-replacements"
    /// The most records. The oldest give way.
    private static let limit = 200

    var records: [Record]

    /// The records in the Lease's `text`; none if that is malformed.
    init(_ text: String?) {
        records = text.flatMap { try? JSONDecoder().decode([Record].self, from: Data($0.utf8)) } ?? []
    }

    var text: String { leaseText(records) }

    func has(_ candidate: Candidate) -> Bool { records.contains { $0.pod == candidate.name } }

    func adding(_ candidates: [Candidate]) -> Replacements {
        let new = candidates.map {
            Record(
                pod: $0.name, service: $0.service.description, node: $0.node,
                owner: $0.pod.metadata.controller?.uid ?? "")
        }
        var all = self
        all.records = (records + new).suffix(Self.limit)
        return all
    }
}

extension Replacements.Record {
    /// How often its replacements may be evicted. One that is only stuck may be in a slow pull, which should finish.
    var evictionLimit: Int { failure?.isStuck == true ? 1 : Recovery.evictionLimit }

    /// The entry for the status; nil unless a replacement cannot start.
    var status: NodeStatus.Rescheduling? {
        guard let failure, let pod = ObjectKey(failure.pod) else { return nil }
        let (problem, remedy) =
            failure.isStuck == true
            ? (
                "has been creating it for over \(Recovery.creationLimit.components.seconds / 60) minutes, and may lack "
                    + "the pause image", "See `kubectl -n \(pod.namespace) describe pod \(pod.name)`"
            ) : ("cannot get the image \(failure.image)", "Make the image available there")
        // The scheduler gives free CPU and memory much more weight than an image, so it may never choose the old node.
        let cure =
            failure.node == node
            ? ""
            : ", or cordon the other nodes and delete the pod, since the scheduler prefers them: `kubectl cordon "
                + "\(failure.node) && kubectl -n \(pod.namespace) delete pod \(pod.name)`, and uncordon them once it runs"
        let progress =
            isGivenUp
            ? "lbd has given up after \(Words.count(evictions, "attempt")). \(remedy)\(cure)"
            : evictions == 0
                ? "lbd evicts it when node \"\(node)\" is back"
                : "lbd evicts it to try another node (attempt \(evictions) of \(max(evictions, evictionLimit)))"
        var entry = NodeStatus.Rescheduling(
            node: node, state: isGivenUp ? .stuck : .failing, pod: failure.pod,
            reason: "node \"\(failure.node)\" \(problem); \(progress)")
        entry.services = [service]
        return entry
    }
}

import FoundationEssentials
import KubeWatch
import Reporting
import Wire

/// What has become of the pods on tainted nodes. A Lease carries it to the status of the other nodes; no decision
/// depends on it.
struct Ledger: Equatable {
    static let leaseName = "lbd-reschedule"
    private static let (entryLimit, serviceLimit) = (100, 5)

    private(set) var entries: [NodeStatus.Rescheduling]

    /// The ledger in the Lease's `text`; empty if that is not one.
    init(_ text: String?) {
        entries = text.flatMap { try? JSONDecoder().decode([NodeStatus.Rescheduling].self, from: Data($0.utf8)) } ?? []
    }

    var text: String { leaseText(entries) }

    /// Records why a pod stays, or with nil that it is evicted. Returns the sentence for that, if it is news.
    mutating func recordDecision(_ candidate: Candidate, objection: String?) -> String? {
        var entry = NodeStatus.Rescheduling(
            node: candidate.node, state: objection == nil ? .evicted : .stays, pod: candidate.name,
            reason: objection.map { shortened($0) })
        guard !entries.contains(where: { $0.sentence == entry.sentence }) else { return nil }
        entry.services = candidate.services.sorted().prefix(Self.serviceLimit).map(\.description)
        entry.hasLocalData = candidate.pod.hasLocalData ? true : nil
        entries.removeAll { $0.pod == entry.pod }
        guard entries.count < Self.entryLimit else { return objection == nil ? entry.sentence : nil }
        entries.append(entry)
        return entry.sentence
    }

    mutating func removeAll(where isOver: (NodeStatus.Rescheduling) -> Bool) { entries.removeAll(where: isOver) }
}

/// The JSON for a Lease. Equal values give the same text.
func leaseText(_ value: some Encodable) -> String {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    return String(decoding: (try? encoder.encode(value)) ?? Data(), as: UTF8.self)
}

import Model
import Reporting
import Wire

/// Makes the status of the daemon's other parts, with only the Services that its argument accepts.
package typealias StatusBuilder = @Sendable (_ isIncluded: (Overview.Service) -> Bool) -> NodeStatus

/// One account that the daemon keeps, and what is to be done about it.
struct Review: Sendable {
    /// The most lines for the journal, and the most nodes in the status line.
    private static let (lineLimit, nodeLimit): (Int, Int) = (10, 3)

    var chronicle: Chronicle
    /// Whether it differs from the last one.
    var hasNews: Bool
    /// Whether there is no incident, and every app is up.
    var isCalm: Bool
    /// Whether some incident is open, also one that people are not shown.
    var hasIncidents: Bool
    /// For the other nodes.
    var report: IncidentReport
    /// The file, if it is to be written.
    var bytes: [UInt8]?
    /// The incidents for the journal. An app's brief outage, as in a rollout, is left out.
    var begun: [Incident]
    var ended: [Incident]
    /// What is down, for the status line.
    var line: String?
    /// How many Services and routes it covers.
    var objectCount: Int

    init(
        after old: Chronicle, of facts: StatusBuilder, in situation: Situation, at moment: Chronicle.Moment,
        isSaveDue: Bool
    ) {
        // Thousands of Services would take megabytes. Of those that look well, the inventory lists only the first, and
        // one more shows it that there are more.
        var wellCount: Int = 0
        var status: NodeStatus = facts { service in
            if service.looksWell { wellCount += 1 }
            return !service.looksWell || wellCount <= Inventory.limit + 1
        }
        var omittedCount: Int = max(0, wellCount - Inventory.limit - 1)
        if omittedCount > 0,
            Faults(status, situation.withOwnBoot(from: status), tracker: old.tracker).mayAffectAnyService
        {
            (status, omittedCount) = (facts { _ in true }, 0)
        }
        chronicle = old
        let over: [Incident] = chronicle.update(&status, in: situation, at: moment)
        objectCount = status.services.count + omittedCount + (status.routes?.count ?? 0)
        let (before, after) = (old.tracker, chronicle.tracker)
        hasNews =
            chronicle.availability != old.availability || after.servers != before.servers
            || after.open.mapValues(\.incident) != before.open.mapValues(\.incident)
        hasIncidents = !after.open.isEmpty
        isCalm =
            !hasIncidents && !status.awaitsOwnPods
            && (status.apps ?? []).allSatisfy { $0.state == .up || $0.suppression == .unmonitored }
        bytes = hasNews || isSaveDue ? chronicle.bytes(seenAt: moment.seconds) : nil
        let down = Set<String>((status.apps ?? []).filter { $0.state == .down }.map(\.name))
        report = IncidentReport(
            from: situation.nodeName, awaitsOwnPods: status.awaitsOwnPods,
            entries: after.reportEntries(down: down, at: moment.seconds))
        let failed: [Incident] = (status.incidents ?? []).filter {
            NodeCondition(rawValue: $0.kind) != nil && $0.causeEnd == nil
        }
        let known = Set<String>(before.visibleIncidents.map(\.title))
        begun = Array(failed.filter { !known.contains($0.title) }.prefix(Self.lineLimit))
        ended = Array(over.filter { $0.node != nil || $0.isNotable }.prefix(Self.lineLimit))
        // The Balancer's part of the line says that this node is isolated.
        let titles: [String] = failed.filter { $0.kind != Incident.isolated }.prefix(Self.nodeLimit).map(\.title)
        let parts: [String] = titles + [status.appsDown].compactMap { $0 }
        line = parts.isEmpty ? nil : shortened(parts.joined(separator: "; ") + ": run `lbd status`")
    }
}

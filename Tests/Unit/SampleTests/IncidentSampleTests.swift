import Foundation
import Reporting
import Testing

@testable import Apps
@testable import Notifications

/// The present program reads what each release kept of incidents and notifications, and writes it the same way.
@Suite struct IncidentSampleTests {
    /// The incident in which the samples in `notifications` were recorded.
    private func outage(in release: Release) throws -> Incident {
        let chronicle = Chronicle(try release.bytes("notifications/incidents.json"))
        let incident: Incident? = chronicle.tracker.open.values.map(\.incident).first { $0.node == "raspberry" }
        return try #require(incident)
    }

    @Test(arguments: Release.since("0.6")) func theIncidentsOpen(_ release: Release) throws {
        for file in ["state/history/incidents.json", "notifications/incidents.json"] {
            let stored = try release.bytes(file)
            let chronicle = Chronicle(stored)
            #expect(chronicle.availability.tracks[Availability.key(node: "raspberry")] != nil)
            // It has sets, which are written in any order.
            let written = try leaves(ofJSON: chronicle.bytes(seenAt: 0, hasStopped: release.isAtLeast("0.7")))
            #expect(try unordered(leaves(ofJSON: stored)).subtracting(unordered(written)) == [])
        }
        let incident = try outage(in: release)
        #expect(incident.id == Fault.incident(ofNode: "raspberry"))
        #expect(incident.title == "raspberry is unreachable")
    }

    @Test(arguments: Release.since("0.6")) func aNotificationIsNotRepeated(_ release: Release) throws {
        let stored = Data(try release.bytes("notifications/saved.json"))
        let tables = try JSONDecoder().decode([String: [String: [String]]].self, from: stored)
        let table = try #require(tables["notifications"])
        let ledger = Ledger(table, now: 0)
        // That row is the scheduler's.
        #expect(ledger.table == table.filter { $0.key != "sent" })
        let incident = try outage(in: release)
        #expect(ledger.pending([incident]).isEmpty)
        #expect(Ledger([:], now: 0).pending([incident]).count == 1)
    }

    /// Users' scripts read it.
    @Test func theWebhookKeepsEveryKey() throws {
        let release = Release.latest
        let sample = try leaves(ofJSON: release.bytes("notifications/webhook.json"))
        let notice = Ledger.Notice(incident: try outage(in: release))
        let notification = Notifications.Notification(
            [notice], from: "gooseberry", isTimeSynchronized: false, time: { "\($0)" })
        let written = try leaves(ofJSON: notification.body(in: .json).utf8)
        #expect(Set(sample.keys).isSubset(of: Set(written.keys)))
        for key in [".state", ".title", ".incidents[0].id", ".incidents[0].node"] {
            #expect(written[key] == sample[key])
        }
    }
}

import Foundation
import Testing
import Wire

@testable import Bypass
@testable import KubeWatch
@testable import MDNS
@testable import PortMapping
@testable import Reporting
@testable import Rescheduling

/// The present program reads what the features of each release stored, and writes it the same way.
@Suite struct FeatureSampleTests {
    @Test(arguments: Release.since("0.4")) func theReservedNamesOpen(_ release: Release) throws {
        let text = try #require(release.leases()["lbd-names"]?.addresses)
        let reservations = Reservations(text)
        for name in release.services.keys {
            #expect(reservations.holders["\(name).local"]?.key.description == "default/\(name)")
        }
        #expect(reservations.text == text)
    }

    @Test(arguments: Release.since("0.4")) func thePortForwardsOpen(_ release: Release) throws {
        let saved = try leaves(ofJSON: release.bytes("state/saved.json"))[".\(SavedForwards.key).open[0]"]
        for text in [saved, try release.leases()["lbd-forwards"]?.addresses] {
            let entries = Entry.decode(text)
            let shown = entries.map { "\($0.forward.service) \($0.forward.port) \($0.forward.target) \($0.node)" }
            #expect(shown == ["default/web 80/tcp 192.168.2.130:80 gooseberry"])
            #expect(entries.first?.method == .pcp)
            try expectJSON(Entry.encode(entries).utf8, contains: Array((text ?? "").utf8))
        }
        let ports = Entry.forwardedPorts(in: try release.leases()["lbd-forwards"])
        #expect(ports.map { "\($0.service) \($0.address) \($0.port.number)" } == ["default/web 192.168.2.130 80"])
    }

    @Test(arguments: Release.since("0.5")) func aClosingForwardOpens(_ release: Release) throws {
        let saved = try leaves(ofJSON: release.bytes("closing/saved.json"))[".\(SavedForwards.key).closing[0]"]
        for text in [saved, try release.leases(in: "closing")["lbd-forwards"]?.addresses] {
            let entries = Entry.decode(text)
            #expect(entries.map { "\($0.forward.service) \($0.forward.target)" } == ["default/web 192.168.2.130:80"])
            #expect(entries.allSatisfy { $0.isClosing == true && $0.mayExist })
            try expectJSON(Entry.encode(entries).utf8, contains: Array((text ?? "").utf8))
        }
    }

    @Test(arguments: Release.since("0.5")) func theTaintAndTheRecordOfReschedulingOpen(_ release: Release) throws {
        let nodes = try release.objects(.node, in: "rescheduling/nodes.json")
        guard case .node(let node) = nodes.first else { throw CocoaError(.coderReadCorrupt) }
        #expect(node.taints == [.unreachable])
        let text = try #require(release.leases(in: "rescheduling")[Rescheduling.Ledger.leaseName]?.addresses)
        let ledger = Rescheduling.Ledger(text)
        #expect(ledger.entries.map { "\($0.node) \($0.pod ?? "") \($0.state)" } == ["raspberry default/lone stays"])
        try expectJSON(ledger.text.utf8, contains: Array(text.utf8))
    }

    @Test(arguments: Release.since("0.6")) func theRecordOfAReplacementOpens(_ release: Release) throws {
        let text = try #require(release.leases(in: "replacements")[Replacements.leaseName]?.addresses)
        let replacements = Replacements(text)
        let shown: [String] = replacements.records.map { "\($0.pod) \($0.service) \($0.node)" }
        #expect(shown == ["default/app-old default/app raspberry"])
        let failure = Replacements.Failure(pod: "default/app-new", node: "blackberry", image: "nginx")
        #expect(replacements.records.first?.failure == failure)
        try expectJSON(replacements.text.utf8, contains: Array(text.utf8))
    }

    @Test(arguments: Release.since("0.4")) func aBypassContinues(_ release: Release) throws {
        let bytes = try release.bytes("run/bypass.json")
        let leftAt = try #require(leaves(ofJSON: bytes)[".leftAtNanoseconds"].flatMap { Int64($0) })
        let handover = try #require(Handover(bytes, at: Instant(nanoseconds: leftAt)))
        #expect(handover.failures.mapValues(\.cause) == ["raspberry": .unreachable])
        #expect(Set(handover.nodes.keys) == Set(Release.nodes.keys))
        let web = try #require(handover.ports.first { $0.name == "web" })
        #expect(web.frontends.map(\.address.description).contains("192.168.2.130:80"))
        #expect(Set(web.endpoints.compactMap(\.node)) == Set(Release.nodes.keys))
        // The history is a dictionary, whose entries are written in any order.
        var stored = try #require(JSONSerialization.jsonObject(with: Data(bytes)) as? [String: Any])
        if let history = stored.removeValue(forKey: "history") {
            let written = try #require(handover.history)
            let sample = try leaves(ofJSON: JSONSerialization.data(withJSONObject: history))
            #expect(try unordered(leaves(ofJSON: JSONEncoder().encode(written))).isSuperset(of: unordered(sample)))
            #expect(written.services.contains(ObjectKey(namespace: "default", name: "web")))
        }
        try expectJSON(handover.bytes, contains: Array(JSONSerialization.data(withJSONObject: stored)))
    }
}

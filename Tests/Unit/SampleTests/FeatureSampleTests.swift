import Foundation
import KubeWatch
import Testing
import Wire

@testable import Bypass
@testable import MDNS
@testable import PortMapping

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

    @Test(arguments: Release.since("0.4")) func aBypassContinues(_ release: Release) throws {
        let bytes = try release.bytes("run/bypass.json")
        let leftAt = try #require(leaves(ofJSON: bytes)[".leftAtNanoseconds"].flatMap { Int64($0) })
        let handover = try #require(Handover(bytes, at: Instant(nanoseconds: leftAt)))
        #expect(handover.failures.mapValues(\.cause) == ["raspberry": .unreachable])
        #expect(Set(handover.nodes.keys) == Set(Release.nodes.keys))
        let web = try #require(handover.ports.first { $0.name == "web" })
        #expect(web.frontends.map(\.address.description).contains("192.168.2.130:80"))
        #expect(Set(web.endpoints.compactMap(\.node)) == Set(Release.nodes.keys))
        try expectJSON(handover.bytes, contains: bytes)
    }
}

import KubeWatch
import Testing
import Wire

@testable import PortMapping

@Suite struct WishesTests {
    func lines(_ source: Wishes.Source) -> [String] {
        let wishes = Wishes([source], entries: [])
        return wishes.forwards.map { "\($0.port) \($0.target)" } + wishes.problems.map(\.text)
    }

    @Test func theExternalPortComesFirst() {
        let expected = ["443/tcp 192.168.2.128:443", "8443/tcp 192.168.2.128:443", "51820/udp 192.168.2.128:51820"]
        #expect(lines(source(" 443, 51820/UDP\n8443:443/tcp,443,")) == expected)
    }

    @Test(arguments: [
        "true", "0:443", "65536:443", ":443", "443:", "1:2:443", "443/", "9/sctp", "22", "51820", "8443: 443",
    ])
    func aMistakeOpensNothing(text: String) {
        let wishes = Wishes([source(text)], entries: [])
        #expect(wishes.forwards.isEmpty && wishes.problems.map { $0.text.hasPrefix("\"\(text)\" in ") } == [true])
    }

    @Test func kubeVIPsAnnotationCountsOnlyAlone() {
        var both = source("")
        both.service.annotations[Service.forwardAllAnnotation] = "true"
        #expect(lines(both).isEmpty)
        both.service.annotations[Service.forwardAnnotation] = nil
        #expect(lines(both) == ["443/tcp 192.168.2.128:443", "51820/udp 192.168.2.128:51820"])
        both.service.annotations[Service.forwardAllAnnotation] = "false"
        #expect(lines(both).isEmpty)
    }

    @Test func pinholesNeedAGlobalAddressAndEqualPorts() throws {
        let local = try #require(IPAddress("fd00::1"))
        #expect(lines(source("8443:443", at: [six, four])) == ["8443/tcp 192.168.2.128:443"])
        #expect(lines(source("443", at: [local, four])) == ["443/tcp 192.168.2.128:443"])
        #expect(lines(source("8443:443", at: [six]))[0].contains("do not translate"))
        #expect(lines(source("443", at: [local]))[0].contains("not routed"))
    }

    @Test func bgpAndServicesThatAreBeingDeletedGetNone() {
        var routed = source("443")
        routed.isLayer2 = false
        #expect(lines(routed).map { $0.contains("only by BGP") } == [true])
        var deleted = source("443")
        deleted.service.isBeingDeleted = true
        #expect(lines(deleted).isEmpty)
    }

    @Test func aGrantedPortStaysWithItsService() throws {
        let sources = [source("443"), source("443", name: "app", at: [try #require(IPAddress("192.168.2.129"))])]
        #expect(Wishes(sources, entries: []).forwards.map(\.service) == ["default/app"])
        #expect(
            Wishes(sources, entries: [Entry(forward: forward(443), node: "a", method: .pcp)]).forwards == [forward(443)]
        )
    }

    @Test(arguments: [[], ["192.168.2.130"]]) func aPortStaysWhileTheAddressChanges(addresses: [String]) {
        let moved = source("443", at: addresses.compactMap { IPAddress($0) })
        let older = source("443", name: "app", at: ["192.168.2.129"].compactMap { IPAddress($0) })
        let former = [Entry.blank(forward(443), node: "a")]
        let wishes = Wishes([moved, older], entries: former)
        #expect(wishes.forwards.map(\.target.address.description) == addresses)
        #expect(wishes.problems.map(\.service) == ["default/app"] && wishes.needs(forward(443), among: former))
        let successors = wishes.forwards.map { Entry.blank($0, node: "b") }
        #expect(wishes.needs(forward(443), among: former + successors) == addresses.isEmpty)
        #expect(Wishes([source(""), older], entries: former).forwards.map(\.service) == ["default/app"])
    }

    @Test func limits() {
        #expect(lines(source(String(repeating: "443,", count: 33))).map { $0.contains("limit is 32") } == [true])
        let wishes = Wishes((1...500).map { source("\($0):443, \($0):51820/udp", name: "s\($0)") }, entries: [])
        #expect(wishes.forwards.count == 128 && wishes.problems.count == 128)
    }
}

import ARP
import KubeWatch
import NetLink
import TestTier
import Testing
import Wire

@testable import Balancer

/// Addresses that other hosts use, or that have not been probed yet.
@Suite struct ConflictDetectionTests {
    static let foreignHost = MACAddress(rawValue: 0xB827_EB12_3456)
    static let peer = MACAddress(rawValue: 0x0242_0000_0012)

    func address(_ last: Int) -> IPAddress { IPAddress("192.168.1.\(last)") ?? .v4(IPv4Address(rawValue: 0)) }

    func probe(_ last: Int) -> ScopedAddress { ScopedAddress(address(last), on: 2) }

    /// A leader with the pool .240 to .250, whose probes get no automatic results.
    func leader(pools: Pools = Rig.pool, settings: Settings = Settings(nodeName: "pi1", installationID: "a")) -> Rig {
        var rig = Rig(settings)
        rig.answersProbes = false
        rig.send(.pools(pools, from: .file))
        rig.sync()
        rig.pass(.seconds(1))
        return rig
    }

    private func probed(_ rig: Rig) -> [ScopedAddress] {
        rig.networkDirectives.compactMap { if case .probe(let probe) = $0 { probe } else { nil } }
    }

    func resolveRequests(_ rig: Rig) -> [ScopedAddress] {
        rig.networkDirectives.compactMap { if case .ask(let question) = $0 { question } else { nil } }
    }

    func warnings(_ rig: Rig) -> [String] {
        rig.directives.compactMap { directive in
            guard case .record(let record) = directive, record.id == .addressUsedElsewhere else { return nil }
            return record.message
        }
    }

    // MARK: What is probed

    @Test func theLeaderProbesThePoolInAdvance() {
        let rig = leader()
        #expect(probed(rig) == (240...250).map { probe($0) })
        let many = leader(pools: Rig.pools("192.168.1.240-192.168.1.241", "10.0.0.0/8"))
        #expect(probed(many) == [probe(240), probe(241)], "this node is not in the other network")
    }

    /// Further probes start as earlier ones finish.
    @Test(.slow) func probesInFlightAndInAdvanceAreLimited() {
        var rig = Rig(links: [Rig.link(2, "eth0", "10.0.0.1/8")])
        rig.answersProbes = false
        rig.send(.pools(Rig.pools("10.1.0.0/16"), from: .file))
        rig.sync()
        rig.pass(.seconds(1))
        #expect(probed(rig).count == 160)
        var known = 0
        while known < probed(rig).count {
            rig.send(.probed([.free(probed(rig)[known])]))
            known += 1
        }
        #expect(known == 1_024 && Set(probed(rig)).count == 1_024)
    }

    @Test(.slow) func moreProbesRunAtOnceWhileServicesWait() {
        var rig = Rig(links: [Rig.link(2, "eth0", "10.0.0.1/8")])
        rig.answersProbes = false
        rig.send(.pools(Rig.pools("10.1.0.0/16"), from: .file))
        rig.sync()
        rig.pass(.seconds(1))
        for number in 0..<300 { rig.put(.named("web-\(number)")) }
        #expect((300...460).contains(probed(rig).count))
        for probe in probed(rig) { rig.send(.probed([.free(probe)])) }
        #expect(rig.address(of: "web-299") != nil)
        rig.clear()
        rig.pass(.seconds(1))
        #expect(probed(rig).count <= 160, "nobody waits any more")
    }

    /// A Service that needs an IPv6 address must not wait for a thousand IPv4 probes.
    @Test func probesAlternateBetweenAddressFamilies() throws {
        var rig = Rig(links: [Rig.link(2, "eth0", "10.0.0.1/8,fd00::1/64")])
        rig.answersProbes = false
        rig.send(.pools(Rig.pools("10.1.0.0/16", "fd00::1000-fd00::1fff"), from: .file))
        rig.sync()
        rig.pass(.seconds(1))
        #expect(probed(rig).prefix(3).map(\.address.description) == ["10.1.0.0", "fd00::1000", "10.1.0.1"])
        rig.clear()
        var service = Service.named("web", annotations: ["metallb.io/loadBalancerIPs": "10.1.200.1,fd00::1fff"])
        service.ipFamilies = ["IPv4", "IPv6"]
        service.ipFamilyPolicy = .requireDual
        rig.put(service)
        let wanted = probed(rig).prefix(2)
        #expect(wanted.map(\.address.description) == ["10.1.200.1", "fd00::1fff"], "both at once")
        for probe in wanted { rig.send(.probed([.free(probe)])) }
        #expect(rig.services[.named("web")]?.ingress.count == 2)
    }

    @Test func aFollowerProbesNothing() {
        var rig = Rig(Settings(nodeName: "pi1", installationID: "a", allocation: .never))
        rig.send(.pools(Rig.pool, from: .file))
        rig.sync()
        rig.pass(.seconds(100))
        #expect(probed(rig).isEmpty)
    }

    @Test func assignedAndReservedAddressesAreNotProbed() {
        var rig = Rig(links: [Rig.link(2, "eth0", "192.168.1.241/24")])
        rig.answersProbes = false
        rig.send(.pools(Rig.pools("192.168.1.240-192.168.1.243"), from: .file))
        rig.put(.named("old", ingress: ["192.168.1.240"]))
        rig.sync()
        rig.pass(.seconds(1))
        #expect(probed(rig) == [probe(242), probe(243)])
        #expect(rig.address(of: "old") == "192.168.1.240")
    }

    @Test func nothingIsProbedIfProbingIsDisabled() {
        var rig = leader(settings: Settings(nodeName: "pi1", installationID: "a", probes: false))
        rig.put(.named("web"))
        #expect(probed(rig).isEmpty && rig.address(of: "web") == "192.168.1.240")
    }

    /// No host on this network has an address that is advertised over BGP.
    @Test func addressesOfABGPPoolAreNotProbed() {
        let range = AddressRange(text: "192.168.1.240-192.168.1.250").map { [$0] } ?? []
        let pools = Pools(pools: [Pool(name: "far", announcementProtocol: .bgp, ranges: range)])
        var rig = leader(pools: pools)
        rig.put(.named("web"))
        #expect(probed(rig).isEmpty && rig.address(of: "web") == "192.168.1.240")
    }

    @Test(.slow) func probedAddressesAreProbedAgainAfterAWhile() {
        var rig = leader(pools: Rig.pools("192.168.1.240-192.168.1.241"))
        rig.send(.probed([.free(probe(240))]))
        rig.send(.probed([.used(probe(241), by: Self.foreignHost)]))
        rig.clear()
        rig.pass(.seconds(290))
        #expect(probed(rig).isEmpty)
        rig.pass(.seconds(80))
        #expect(probed(rig) == [probe(241)])
        rig.clear()
        rig.pass(.seconds(1_500))
        #expect(probed(rig) == [probe(240)])
    }

    /// An earlier leader assigned the address during the probe. That must not exclude it from probing for good.
    @Test(.slow) func anAddressAssignedDuringItsProbeIsProbedAgainOnceFree() {
        var rig = leader(pools: Rig.pools("192.168.1.240-192.168.1.240"))
        rig.put(.named("web", ingress: ["192.168.1.240"]))
        rig.send(.probed([.used(probe(240), by: Self.peer)]))
        rig.delete("web")
        rig.clear()
        rig.pass(.seconds(2_000))
        #expect(probed(rig) == [probe(240)])
    }

    /// Every probe has failed for an hour, so the last result no longer counts.
    @Test(.slow) func aProbeResultExpires() {
        var rig = leader(pools: Rig.pools("192.168.1.240-192.168.1.240"))
        rig.send(.probed([.free(probe(240))]))
        for _ in 0..<130 {
            rig.pass(.seconds(30))
            if probed(rig).contains(probe(240)) { rig.send(.probed([.failed(probe(240))])) }
            rig.clear()
        }
        rig.put(.named("web"))
        #expect(rig.address(of: "web") == nil)
    }

    /// The warning names the host's vendor if that is known.
    @Test func aConflictWarningNamesTheVendor() {
        var rig = leader()
        rig.send(.vendor(Self.foreignHost, "Raspberry Pi Foundation"))
        rig.send(.probed([.used(probe(240), by: Self.foreignHost)]))
        let text =
            "192.168.1.240 of the pool \"home\" is used by another host, b8:27:eb:12:34:56, Raspberry Pi Foundation: "
            + "no Service gets it"
        #expect(warnings(rig) == [text])
    }

    // MARK: What is assigned

    @Test func aServiceWaitsUntilItsAddressIsProbed() {
        var rig = leader()
        rig.put(.named("web"))
        #expect(rig.address(of: "web") == nil && rig.messages.isEmpty, "that is no failure")
        let problem = rig.node.overview(at: rig.now).services.first?.problem
        #expect(problem?.hasPrefix("lbd is checking whether another host uses the address") == true)
        rig.send(.probed([.free(probe(240))]))
        #expect(rig.address(of: "web") == "192.168.1.240")
    }

    @Test func aBurstOfServicesIsServedAsProbesFinish() {
        var rig = leader()
        for number in 0..<5 { rig.put(.named("web-\(number)")) }
        for last in 240...242 { rig.send(.probed([.free(probe(last))])) }
        let addresses = (0..<5).map { rig.address(of: "web-\($0)") }
        #expect(addresses == ["192.168.1.240", "192.168.1.241", "192.168.1.242", nil, nil])
        for last in 243...244 { rig.send(.probed([.free(probe(last))])) }
        #expect(rig.address(of: "web-4") == "192.168.1.244")
    }

    @Test func anAddressUsedByAnotherHostIsSkippedAndReported() {
        var rig = leader()
        rig.put(.named("web"))
        rig.send(.probed([.used(probe(240), by: Self.foreignHost)]))
        rig.send(.probed([.free(probe(241))]))
        #expect(rig.address(of: "web") == "192.168.1.241")
        let text = "192.168.1.240 of the pool \"home\" is used by another host, b8:27:eb:12:34:56: no Service gets it"
        #expect(warnings(rig) == [text])
        let event = rig.events.first { $0.reason == "AddressInUse" }
        #expect(event?.level == .warning && event?.message == text && event?.kind == .node)
        // The same result is not reported again, but the end of the conflict is.
        rig.clear()
        rig.send(.probed([.used(probe(240), by: Self.foreignHost)]))
        #expect(warnings(rig).isEmpty)
        rig.send(.probed([.free(probe(240))]))
        #expect(warnings(rig) == ["192.168.1.240 of the pool \"home\" is no longer used by another host"])
        rig.put(.named("next"))
        #expect(rig.address(of: "next") == "192.168.1.240")
    }

    @Test func aRequestForAUsedAddressFailsAndNamesTheHost() {
        var rig = leader()
        rig.put(.named("web", address: "192.168.1.250"))
        #expect(rig.address(of: "web") == nil && rig.messages.isEmpty)
        rig.send(.probed([.used(probe(250), by: Self.foreignHost)]))
        let text =
            "192.168.1.250 is used by another host, b8:27:eb:12:34:56: give that host another address, or request "
            + "another one"
        #expect(rig.messages.contains("Failed to allocate IP for \"default/web\": \(text)"))
        rig.send(.probed([.free(probe(250))]))
        #expect(rig.address(of: "web") == "192.168.1.250")
    }

    /// The requested address is far from those that would be assigned next.
    @Test func aRequestedAddressIsProbedFirst() {
        var rig = Rig(links: [Rig.link(2, "eth0", "10.0.0.1/8")])
        rig.answersProbes = false
        rig.send(.pools(Rig.pools("10.1.0.0/16"), from: .file))
        rig.sync()
        rig.pass(.seconds(1))
        for probe in probed(rig) { rig.send(.probed([.free(probe)])) }
        rig.clear()
        rig.put(.named("web", address: "10.1.200.1"))
        #expect(probed(rig).first?.address.description == "10.1.200.1")
        if let probe = probed(rig).first { rig.send(.probed([.free(probe)])) }
        #expect(rig.address(of: "web") == "10.1.200.1")
    }

    /// No other host can have used the address in the meantime.
    @Test func aReleasedAddressIsReassignedWithoutAProbe() {
        var rig = leader()
        rig.send(.probed([.free(probe(240))]))
        rig.put(.named("web"))
        rig.delete("web")
        rig.put(.named("web"))
        #expect(rig.address(of: "web") == "192.168.1.240")
    }

    @Test func aPoolFullyUsedByOtherHostsIsReported() {
        var rig = leader(pools: Rig.pools("192.168.1.240-192.168.1.241"))
        rig.put(.named("web"))
        for last in 240...241 { rig.send(.probed([.used(probe(last), by: Self.foreignHost)])) }
        #expect(rig.messages.contains { $0.contains("can be used (192.168.1.240 is used by another host") })
    }

    @Test func aFailedProbeIsRetried() {
        var rig = leader(pools: Rig.pools("192.168.1.240-192.168.1.240"))
        rig.put(.named("web"))
        rig.send(.probed([.failed(probe(240))]))
        rig.clear()
        rig.pass(.seconds(3))
        #expect(probed(rig) == [probe(240)] && rig.address(of: "web") == nil)
        rig.send(.probed([.free(probe(240))]))
        #expect(rig.address(of: "web") == "192.168.1.240")
    }

    // MARK: Nodes of the cluster

    /// A leader beside the node pi2 at 192.168.1.12.
    private func leaderWithPeer() -> Rig {
        var rig = leader(pools: Rig.pools("192.168.1.240-192.168.1.240"))
        rig.renew("pi2")
        rig.clear()
        return rig
    }

    static let peerAddress = ScopedAddress(.v4(IPv4Address(rawValue: 0xC0A8_010C)), on: 2)

    /// The node still announces an address that it had: the probe is repeated soon, without a warning.
    @Test func aReplyFromAClusterNodeIsNoConflict() {
        var rig = leaderWithPeer()
        rig.put(.named("web"))
        rig.send(.probed([.used(probe(240), by: Self.peer)]))
        #expect(resolveRequests(rig) == [Self.peerAddress])
        rig.send(.asked(.answered(Self.peerAddress, by: Self.peer)))
        rig.send(.asked(.ended(Self.peerAddress, answers: [Self.peer])))
        #expect(warnings(rig).isEmpty && rig.messages.isEmpty && rig.address(of: "web") == nil)
        rig.clear()
        rig.pass(.seconds(15))
        #expect(probed(rig) == [probe(240)])
        rig.send(.probed([.free(probe(240))]))
        #expect(rig.address(of: "web") == "192.168.1.240")
    }

    /// In an IPv6-only network there is no other way to learn the node's MAC address.
    @Test func aNodeIsAlsoIdentifiedByItsIPv6Address() throws {
        var rig = leaderWithPeer()
        rig.send(.links([Rig.link(2, "eth0", "fd00:1::11/64")]))
        rig.renew("pi2", addresses: "fd00:1::12/64")
        rig.clear()
        rig.send(.probed([.used(probe(240), by: Self.peer)]))
        let question = ScopedAddress(try #require(IPAddress("fd00:1::12")), on: 2)
        #expect(resolveRequests(rig) == [question])
        rig.send(.asked(.answered(question, by: Self.peer)))
        rig.send(.asked(.ended(question, answers: [Self.peer])))
        #expect(warnings(rig).isEmpty)
    }

    @Test func aReplyFromAHostThatIsNoNodeIsAConflict() {
        var rig = leaderWithPeer()
        rig.send(.probed([.used(probe(240), by: Self.foreignHost)]))
        #expect(warnings(rig).isEmpty)
        rig.send(.asked(.answered(Self.peerAddress, by: Self.peer)))
        rig.send(.asked(.ended(Self.peerAddress, answers: [Self.peer])))
        #expect(warnings(rig).count == 1)
    }

    @Test func aNodeThatCannotBeResolvedDoesNotDelayTheWarning() {
        var rig = leaderWithPeer()
        rig.send(.probed([.used(probe(240), by: Self.foreignHost)]))
        rig.send(.asked(.failed(Self.peerAddress)))
        #expect(warnings(rig).count == 1)
    }
}

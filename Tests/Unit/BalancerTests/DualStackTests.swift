import KubeWatch
import Testing
import Wire

@testable import Balancer
@testable import ClusterState
@testable import Layer2
@testable import Membership

/// Dual-stack and IPv6-only Services.
@Suite struct DualStackTests {
    private static let both = ["IPv4", "IPv6"]

    private static func service(
        _ name: String, _ families: [String], _ policy: Service.FamilyPolicy? = nil, address: String? = nil,
        ingress: [String] = [], annotations: [String: String] = [:]
    ) -> Service {
        var service = Service.named(name, address: address, ingress: ingress, annotations: annotations)
        service.ipFamilies = families
        service.ipFamilyPolicy = policy
        return service
    }

    private static func pool(_ name: String, _ ranges: String..., autoAssign: Bool = true) -> Pool {
        Pool(name: name, ranges: ranges.compactMap(AddressRange.init(text:)), isAutoAssigned: autoAssign)
    }

    private static let dual = Pools(pools: [pool("home", "192.168.1.240-192.168.1.249", "fd00::10-fd00::19")])

    /// A leader in the networks of all pools here.
    private static func leader(pools: Pools, services: [Service] = []) -> Rig {
        let addresses = "192.168.1.11/24,10.0.0.11/24,fd00::1/64,fd00:1::f/64"
        return Rig.leader(pools: pools, services: services, links: [Rig.link(2, "eth0", addresses)])
    }

    private func addresses(of name: String, in rig: Rig) -> [String] {
        (rig.services[.named(name)]?.ingress ?? []).compactMap { if case .ip(let text) = $0 { text } else { nil } }
    }

    /// MetalLB chooses one node per Service, by the first address in its status.
    @Test func besideAMetalLBSpeakerBothAddressesHaveOneOwner() throws {
        var rig = Rig.leader(pools: Self.dual)
        rig.send(.links([Rig.link(2, "eth0", "192.168.1.11/24,fd00::1/64")]))
        rig.send(Group.member("pi2", isParticipating: nil))
        for number in 0..<10 {
            let name = "s\(number)"
            let held = ["192.168.1.\(240 + number)", "fd00::\(10 + number)"]
            rig.put(Self.service(name, Self.both, .requireDual, ingress: held))
            rig.putEndpoints(name, on: ["pi1"])
            let chosen = try #require(Election.sortedByHash(["pi1", "pi2"], for: held[0]).first)
            #expect(held.map { IPAddress($0).flatMap { rig.node.owner(of: $0) } } == [chosen, chosen])
            let isMine = held.compactMap { IPAddress($0) }.map { rig.announcedAddresses.contains($0) }
            #expect(isMine == [chosen == "pi1", chosen == "pi1"])
        }
    }

    /// lbd starts while the last speakers still announce, so it keeps using their rule for a while.
    @Test func afterTheSpeakersOfMetalLBBothAddressesStayTogether() throws {
        var rig = Rig.leader(pools: Self.dual, links: [Rig.link(2, "eth0", "192.168.1.11/24,fd00::1/64")])
        let key = ObjectKey(namespace: "metallb-system", name: "speaker-1")
        var pod = Pod(metadata: ObjectMeta(key: key), phase: "Running")
        (pod.component, pod.nodeName) = (.speaker, "pi2")
        rig.send(.change(.upserted(.pod(pod))))
        rig.renew("pi2", addresses: "192.168.1.12/24,fd00::2/64")
        rig.send(Group.member("pi2", attributes: "192.168.1.12/24,fd00::2/64"))
        rig.send(.change(.deleted(.pod, key)))
        for number in 0..<10 {
            let name = "s\(number)"
            let held = ["192.168.1.\(240 + number)", "fd00::\(10 + number)"]
            rig.put(Self.service(name, Self.both, .requireDual, ingress: held))
            rig.putEndpoints(name, on: ["pi1"])
            let chosen = try #require(Election.sortedByHash(["pi1", "pi2"], for: held[0]).first)
            let isMine = held.compactMap { IPAddress($0) }.map { rig.announcedAddresses.contains($0) }
            #expect(isMine == [chosen == "pi1", chosen == "pi1"])
        }
    }

    // MARK: Families

    @Test(
        arguments: [
            (["IPv4"], nil, ["192.168.1.240"]), (["IPv6"], nil, ["fd00::10"]),
            (["IPv4", "IPv6"], .requireDual, ["192.168.1.240", "fd00::10"]),
            (["IPv6", "IPv4"], .requireDual, ["fd00::10", "192.168.1.240"]),
            (["IPv6", "IPv4"], .preferDual, ["fd00::10", "192.168.1.240"]), (["IPv4"], .preferDual, ["192.168.1.240"]),
            // From API servers before 1.20, and from ones newer than this code.
            ([], nil, ["192.168.1.240"]), (["IPv4", "IPv4"], nil, ["192.168.1.240"]),
            (["IPv9"], nil, ["192.168.1.240"]),
        ] as [([String], Service.FamilyPolicy?, [String])])
    func aServiceGetsAnAddressOfEachFamilyInItsOrder(
        families: [String], policy: Service.FamilyPolicy?, expected: [String]
    ) {
        var rig = Self.leader(pools: Self.dual)
        rig.put(Self.service("a", families, policy))
        #expect(addresses(of: "a", in: rig) == expected)
        let words = expected.map { "\"\($0)\"" }.joined(separator: ", ")
        #expect(rig.messages.filter { $0.hasPrefix("Assigned") } == ["Assigned IP \(words)"])
    }

    @Test func bothAddressesComeFromOnePool() {
        let pools = Pools(pools: [
            Self.pool("four", "192.168.1.240/30"), Self.pool("six", "fd00::10-fd00::19"),
            Self.pool("both", "10.0.0.1-10.0.0.2", "fd00:1::1-fd00:1::9"),
        ])
        var rig = Self.leader(pools: pools)
        rig.put(Self.service("a", Self.both, .requireDual))
        #expect(addresses(of: "a", in: rig) == ["10.0.0.1", "fd00:1::1"])
        rig.put(Self.service("b", Self.both, .requireDual, annotations: ["metallb.io/address-pool": "four"]))
        #expect(addresses(of: "b", in: rig) == [])
        #expect(
            rig.messages.last == "Failed to allocate IP for \"default/b\": no free IPv6 address in the pool \"four\": "
                + "add addresses, or delete a Service that you no longer need")
    }

    @Test func requireDualStackGetsBothAddressesOrNone() {
        var rig = Self.leader(
            pools: Pools(pools: [Self.pool("home", "192.168.1.240-192.168.1.249", "fd00::10-fd00::10")]))
        rig.put(Self.service("a", Self.both, .requireDual))
        rig.put(Self.service("b", Self.both, .requireDual))
        #expect(addresses(of: "b", in: rig) == [])
        #expect(
            rig.messages.last
                == "Failed to allocate IP for \"default/b\": no free IPv4 and IPv6 address in any pool with "
                + "auto-assign: "
                + "add addresses, or delete a Service that you no longer need"
        )
        rig.delete("a")
        #expect(addresses(of: "b", in: rig) == ["192.168.1.241", "fd00::10"])
    }

    // MARK: PreferDualStack

    @Test func theSecondAddressIsAddedOnceOneIsFree() {
        var rig = Self.leader(
            pools: Pools(pools: [Self.pool("home", "192.168.1.240-192.168.1.249", "fd00::10-fd00::10")]))
        rig.put(Self.service("a", ["IPv6"]))
        rig.put(Self.service("b", Self.both, .preferDual))
        rig.put(Self.service("c", Self.both, .preferDual))
        #expect(addresses(of: "b", in: rig) == ["192.168.1.240"])
        #expect(!rig.events.contains { $0.reason == "AllocationFailed" }, "nothing is missing that must be there")
        rig.clear()
        rig.delete("a")
        #expect(addresses(of: "b", in: rig) == ["192.168.1.240", "fd00::10"])
        #expect(addresses(of: "c", in: rig) == ["192.168.1.241"])
        #expect(rig.messages.filter { $0.hasPrefix("Assigned") } == ["Assigned IP \"192.168.1.240\", \"fd00::10\""])
    }

    @Test func thePoolWithBothFamiliesIsPreferred() {
        let four = Self.pool("four", "192.168.1.240-192.168.1.241")
        var rig = Self.leader(pools: Pools(pools: [four]))
        rig.put(Self.service("a", Self.both, .preferDual))
        #expect(addresses(of: "a", in: rig) == ["192.168.1.240"])
        // The Service keeps its address, which determines the pool.
        rig.send(.pools(Pools(pools: [four, Self.pool("both", "10.0.0.1/32", "fd00::10/127")]), from: .file))
        #expect(addresses(of: "a", in: rig) == ["192.168.1.240"])
        rig.put(Self.service("b", Self.both, .preferDual))
        #expect(addresses(of: "b", in: rig) == ["10.0.0.1", "fd00::10"])
    }

    @Test func theOtherFamilyIsUsedIfThePrimaryOneHasNoFreeAddress() {
        var rig = Self.leader(pools: Pools(pools: [Self.pool("home", "fd00::10-fd00::19")]))
        rig.put(Self.service("a", Self.both, .preferDual))
        #expect(addresses(of: "a", in: rig) == ["fd00::10"])
    }

    // MARK: Changing families

    @Test func aServiceThatAddsAFamilyKeepsItsAddress() {
        var rig = Self.leader(pools: Self.dual)
        rig.put(Self.service("x", ["IPv4"]))
        rig.put(Self.service("a", ["IPv4"]))
        rig.delete("x")
        rig.change("a") { ($0.ipFamilies, $0.ipFamilyPolicy) = (Self.both, .requireDual) }
        #expect(addresses(of: "a", in: rig) == ["192.168.1.241", "fd00::10"])
        rig.change("a") { ($0.ipFamilies, $0.ipFamilyPolicy) = (["IPv4"], .single) }
        #expect(addresses(of: "a", in: rig) == ["192.168.1.241"])
        rig.put(Self.service("b", ["IPv6"]))
        #expect(addresses(of: "b", in: rig) == ["fd00::11"])
        rig.change("a") { ($0.ipFamilies, $0.ipFamilyPolicy) = (Self.both, .requireDual) }
        #expect(addresses(of: "a", in: rig) == ["192.168.1.241", "fd00::10"], "what it gave up comes back")
    }

    @Test func aServiceKeepsItsAddressIfTheSecondFamilyIsUnavailable() {
        var rig = Self.leader(pools: Rig.pool, services: [.named("a")])
        rig.change("a") { ($0.ipFamilies, $0.ipFamilyPolicy) = (Self.both, .requireDual) }
        #expect(addresses(of: "a", in: rig) == ["192.168.1.240"])
        #expect(
            rig.messages.last == "Failed to allocate IP for \"default/a\": no free IPv6 address in the pool \"home\": "
                + "add addresses, or delete a Service that you no longer need")
    }

    /// The request takes precedence over the old address.
    @Test func aServiceThatRequiresBothFamiliesMovesToAPoolWithBoth() {
        let pools = [Self.pool("four", "192.168.1.240/30"), Self.pool("both", "10.0.0.1/32", "fd00::10/127")]
        var rig = Self.leader(pools: Pools(pools: pools))
        rig.put(Self.service("a", ["IPv4"]))
        #expect(addresses(of: "a", in: rig) == ["192.168.1.240"])
        rig.change("a") { ($0.ipFamilies, $0.ipFamilyPolicy) = (Self.both, .requireDual) }
        #expect(addresses(of: "a", in: rig) == ["10.0.0.1", "fd00::10"])
    }

    @Test(
        arguments: [
            ([], ["fd00::10"]), ([pool("both", "10.0.0.1/32", "fd00::20/127")], ["10.0.0.1", "fd00::20"]),
        ] as [([Pool], [String])])
    func aServiceWhosePoolLosesAFamilyMovesToThePoolThatHasBoth(others: [Pool], expected: [String]) {
        var rig = Self.leader(pools: Self.dual)
        rig.put(Self.service("a", Self.both, .preferDual))
        let six = Self.pool("home", "fd00::10-fd00::19")
        rig.send(.pools(Pools(pools: [six] + others), from: .resources(text: "new")))
        rig.pass(.seconds(60))
        #expect(addresses(of: "a", in: rig) == expected)
    }

    // MARK: Requested addresses

    @Test(arguments: [
        ("192.168.1.245,fd00::15", ["192.168.1.245", "fd00::15"]),
        ("fd00::15, 192.168.1.245", ["192.168.1.245", "fd00::15"]),
        // The other address comes from the same pool.
        ("fd00::15", ["192.168.1.240", "fd00::15"]), ("192.168.1.245", ["192.168.1.245", "fd00::10"]),
    ])
    func theAnnotationRequestsOneOrBothAddresses(text: String, expected: [String]) {
        var rig = Self.leader(pools: Self.dual)
        rig.put(Self.service("a", Self.both, .requireDual, annotations: ["metallb.io/loadBalancerIPs": text]))
        #expect(addresses(of: "a", in: rig) == expected)
    }

    @Test func loadBalancerIPRequestsOneOfTheTwoAddresses() {
        var rig = Self.leader(pools: Self.dual)
        rig.put(Self.service("a", Self.both, .preferDual, address: "fd00::19"))
        #expect(addresses(of: "a", in: rig) == ["192.168.1.240", "fd00::19"])
    }

    @Test func addressesOfTwoPoolsAreRefused() {
        let pools = Pools(pools: [Self.pool("four", "192.168.1.240/30"), Self.pool("six", "fd00::10/124")])
        var rig = Self.leader(pools: pools)
        let annotations = ["metallb.io/loadBalancerIPs": "192.168.1.241,fd00::11"]
        rig.put(Self.service("a", Self.both, .requireDual, annotations: annotations))
        #expect(addresses(of: "a", in: rig) == [])
        #expect(
            rig.messages.last == "Failed to allocate IP for \"default/a\": fd00::11 is not in the pool \"four\": "
                + "request only addresses of that pool, or another pool")
    }

    // MARK: Announcing

    @Test func bothAddressesAreAnnounced() throws {
        let links = [Rig.link(2, "eth0", "192.168.1.11/24"), Rig.link(3, "eth1", "fd00::1/64")]
        var rig = Rig(links: links)
        rig.send(.pools(Self.dual, from: .file))
        rig.put(Self.service("a", Self.both, .requireDual))
        rig.sync()
        rig.pass(.seconds(1))
        rig.putEndpoints("a", on: ["pi1"])
        rig.pass(.seconds(1))
        let taken = rig.networkDirectives.compactMap { if case .take(let claim) = $0 { claim } else { nil } }
        let expected = [
            ScopedAddress(.v4(IPv4Address(rawValue: 0xC0A8_01F0)), on: 2),
            ScopedAddress(try #require(IPAddress("fd00::10")), on: 3),
        ]
        #expect(Set(taken) == Set(expected))
        #expect(rig.node.layer2.announcer.serviceCount == 1, "it is one Service")
        #expect(rig.node.overview(at: rig.now).services.first?.addresses.map(\.owner) == ["pi1", "pi1"])

        rig.send(.links([links[0]]))
        let overview = rig.node.overview(at: rig.now).services.first
        #expect(overview?.problem == "fd00::10: no live node is in the address's subnet")
    }

    @Test func theSavedStateHasBothAddresses() {
        var store = SavedStateStore()
        let six = IPv6Address(high: 0xFD00_0000_0000_0000, low: 1)
        for address in [IPAddress.v4(IPv4Address(rawValue: 0xC0A8_01F0)), .v6(six)] {
            let isNew = (0..<2).map { _ in store.addAnnouncement(of: .named("a"), uid: "u", at: address, now: .zero) }
            #expect(isNew == [true, false])
        }
        #expect(store.saved.announced == ["u": ["192.168.1.240", "fd00::1"]])
        store.removeAnnouncement(of: .named("a"), at: .v6(six), now: .zero)
        #expect(store.saved.announced == ["u": ["192.168.1.240"]])
        store.removeAnnouncement(of: .named("a"), at: .v4(IPv4Address(rawValue: 0xC0A8_01F0)), now: .zero)
        #expect(store.saved.announced == [:])
    }
}

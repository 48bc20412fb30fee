import KubeWatch
import Testing
import Wire

@testable import Balancer

@Suite struct ConfigurationTests {
    private static let small = Rig.pools("192.168.1.240-192.168.1.241")
    private static let other = Rig.pools("192.168.1.100-192.168.1.101")

    private func configMap(_ text: String, _ revision: String = "7") -> PoolsSource {
        let key = ObjectKey(namespace: "metallb-system", name: "config")
        return .configMap(ObjectMeta(key: key, uid: "c", resourceVersion: revision), text: text)
    }

    private func mirrored(_ rig: Rig) -> [String] {
        rig.directives.compactMap { if case .mirror(let source) = $0 { source.text } else { nil } }
    }

    private func listenedRanges(_ rig: Rig) -> [String]? {
        rig.networkDirectives.compactMap { directive -> [String]? in
            if case .listen(let ranges) = directive { ranges.map(\.description) } else { nil }
        }.last
    }

    @Test func thePoolsFileAppliesBeforeTheAPIServerResponds() {
        var rig = Rig()
        rig.send(.pools(Self.small, from: .file))
        #expect(listenedRanges(rig) == ["192.168.1.240-192.168.1.241"])
        #expect(rig.status?.contains("waiting for the API server") == true)
    }

    @Test func theConfigMapOverridesTheFileAndIsMirroredOnce() {
        var rig = Rig.leader()
        rig.clear()
        rig.send(.pools(Self.other, from: configMap("one")))
        #expect(listenedRanges(rig) == ["192.168.1.100-192.168.1.101"])
        rig.send(.pools(Self.other, from: configMap("one", "8")))
        #expect(mirrored(rig) == ["one"])
        rig.send(.pools(Self.small, from: .file))
        #expect(rig.pools == Self.other)
        rig.send(.pools(Self.other, from: configMap("two, but the same", "9")))
        #expect(mirrored(rig) == ["one", "two, but the same"])
    }

    /// The Shell must know that the file is now a mirror, so that it reverts edits to it.
    @Test func aConfigMapIsMirroredAlsoWhereTheFileGaveTheSamePools() {
        var rig = Rig.leader()
        rig.send(.pools(Rig.pool, from: configMap("the same")))
        #expect(mirrored(rig) == ["the same"])
    }

    @Test func aConfigMapThatComesBackIsMirroredAgain() {
        var rig = Rig.leader()
        rig.send(.pools(Self.small, from: configMap("small")))
        rig.send(.change(.deleted(.configMap, ObjectKey(namespace: "metallb-system", name: "config"))))
        rig.send(.pools(Self.other, from: .file))
        rig.send(.pools(Self.small, from: configMap("small", "9")))
        #expect(rig.pools == Self.small)
        #expect(mirrored(rig) == ["small", "small"])
    }

    @Test func aConfigMapWaitsForTheServicesAtBoot() {
        var rig = Rig()
        rig.send(.pools(Rig.pool, from: .file))
        rig.send(.pools(Self.other, from: configMap("other")))
        #expect(rig.pools == Rig.pool)
        rig.put(.named("a", ingress: ["192.168.1.240"]))
        rig.sync()
        #expect(rig.pools == Rig.pool)
        #expect(rig.records.contains(.poolsRefused))
    }

    @Test func poolsThatDropAnAssignedAddressAreRefusedUntilItIsReleased() {
        var rig = Rig.leader(services: [.named("a"), .named("b")])
        rig.clear()
        rig.send(.pools(Self.other, from: configMap("other")))
        #expect(rig.pools == Rig.pool)
        #expect(mirrored(rig).isEmpty)
        let reason =
            "192.168.1.240 of the Service \"default/a\" would no longer be in any pool: keep it in one until the "
            + "Service has another address (annotate it with metallb.io/address-pool or metallb.io/loadBalancerIPs), "
            + "or delete the Service"
        #expect(rig.messages == ["Keeping the previous pools: \(reason)"])
        #expect(rig.status?.hasPrefix("new pools refused: \(reason); announcing") == true)
        rig.delete("a")
        #expect(rig.pools == Rig.pool, "b still has one")
        rig.change("b") { $0.isLoadBalancer = false }
        #expect(rig.pools == Self.other)
        #expect(mirrored(rig) == ["other"])
    }

    @Test func aBrokenConfigMapChangesNothingAndIsReportedOncePerVersion() {
        var rig = Rig.leader()
        rig.clear()
        for _ in 0..<2 { rig.send(.poolsRefused(problem: "config:3:1: error: …", from: configMap("bad"))) }
        #expect(rig.pools == Rig.pool)
        #expect(rig.messages == ["Keeping the previous pools: config:3:1: error: …"])
        #expect(rig.events.first?.kind == .configMap)
        rig.send(.poolsRefused(problem: "config:4:1: error: …", from: configMap("worse", "8")))
        #expect(rig.events.count == 2)
        rig.send(.pools(Self.small, from: configMap("good", "9")))
        #expect(rig.pools == Self.small)
        #expect(rig.status?.hasPrefix("announcing") == true)
    }

    @Test func aDeletedConfigMapKeepsThePoolsAndTheFileAppliesAgain() {
        var rig = Rig.leader()
        rig.send(.pools(Self.small, from: configMap("small")))
        rig.send(.change(.deleted(.configMap, ObjectKey(namespace: "metallb-system", name: "config"))))
        #expect(rig.pools == Self.small)
        rig.send(.pools(Self.other, from: .file))
        #expect(rig.pools == Self.other)
    }

    @Test func aBrokenFileIsIgnoredWhileTheConfigMapIsActive() {
        var rig = Rig.leader()
        rig.send(.pools(Self.small, from: configMap("small")))
        rig.clear()
        rig.send(.poolsRefused(problem: "pools.yaml:1:1: error: …", from: .file))
        #expect(rig.directives.isEmpty)
    }

    // MARK: Custom resources

    @Test func customResourcesOverrideTheConfigMapAndTheFile() {
        var rig = Rig.leader()
        rig.send(.pools(Self.small, from: configMap("old")))
        rig.clear()
        rig.send(.pools(Self.other, from: .resources(text: "new")))
        #expect(rig.pools == Self.other && mirrored(rig) == ["new"])
        rig.send(.pools(Rig.pool, from: .file))
        rig.send(.pools(Rig.pool, from: configMap("edited", "8")))
        rig.send(.poolsRefused(problem: "bad", from: configMap("bad", "9")))
        #expect(rig.pools == Self.other && !rig.records.contains(.poolsRefused))
    }

    @Test func theConfigMapAppliesAgainWhenTheCustomResourcesAreDeleted() {
        var rig = Rig.leader()
        rig.send(.pools(Self.other, from: .resources(text: "new")))
        rig.send(.pools(Self.small, from: configMap("old")))
        #expect(rig.pools == Self.other)
        rig.send(.resourcesVanished)
        #expect(rig.pools == Self.small && mirrored(rig) == ["new", "old"])
        rig.send(.pools(Self.other, from: .resources(text: "new")))
        rig.send(.change(.deleted(.configMap, ObjectKey(namespace: "metallb-system", name: "config"))))
        rig.send(.resourcesVanished)
        #expect(rig.pools == Self.other, "the pools stay until something gives others")
        rig.send(.pools(Self.small, from: .file))
        #expect(rig.pools == Self.small)
    }

    /// `helm uninstall metallb` deletes the CRDs, and with them the L2Advertisements, perhaps before the pools.
    @Test func addressesStayAnnouncedWhenTheCRDsAreDeleted() {
        var rig = Rig.leader(services: [.named("a")])
        rig.putEndpoints("a", on: ["pi1"])
        rig.send(.pools(Rig.pool, from: .resources(text: "both")))
        var silent = Rig.pool
        silent.pools[0].l2Advertisements = []
        rig.send(.pools(silent, from: .resources(text: "both")))
        rig.pass(.seconds(50))
        #expect(rig.announcedAddresses.count == 1)
        var gone = rig
        gone.send(.resourcesVanished)
        #expect(gone.announcedAddresses.count == 1 && gone.address(of: "a") == "192.168.1.240")
        rig.pass(.seconds(11))
        #expect(rig.announcedAddresses.isEmpty, "the L2Advertisement alone was deleted, and that is meant")
        rig.send(.resourcesVanished)
        #expect(rig.announcedAddresses.count == 1)
        #expect(rig.directives.contains(.mirror(.resources(text: "", beside: Rig.pool.pools))), "also after a restart")
    }

    /// The nodes move to another network behind a new router, and the pool is corrected before or after the move.
    @Test(arguments: [true, false]) func addressesThatNoNodeCanAnnounceAreNotProtected(isCorrectedFirst: Bool) {
        let corrected = Rig.pools("192.168.178.240-192.168.178.250")
        var rig = Rig.leader(services: [.named("a")])
        rig.putEndpoints("a", on: ["pi1"])
        var events = [
            Event.links([Rig.link(2, "eth0", "192.168.178.11/24")]), .pools(corrected, from: configMap("new")),
        ]
        if isCorrectedFirst { events.reverse() }
        for event in events {
            #expect(rig.pools == Rig.pool)
            rig.send(event)
            rig.pass(.seconds(10))
        }
        #expect(
            rig.pools == corrected && rig.address(of: "a") == "192.168.178.240" && rig.announcedAddresses.count == 1)
    }

    @Test func addressesOfABGPPoolWithoutPeersAreNotProtected() {
        var routed = Rig.pools("10.9.0.1-10.9.0.9")
        routed.pools = [Pool(name: "routed", announcementProtocol: .bgp, ranges: routed.pools[0].ranges)]
        var rig = Rig.leader(pools: routed, services: [.named("a")])
        #expect(rig.address(of: "a") == "10.9.0.1")
        rig.send(.pools(Self.other, from: configMap("layer 2")))
        rig.pass(.seconds(10))
        #expect(rig.address(of: "a") == "192.168.1.100")
    }

    /// An existing ConfigMap stays active.
    @Test func invalidCustomResourcesDoNotReplaceTheConfigMap() {
        var rig = Rig.leader()
        rig.send(.poolsRefused(problem: "IPAddressPool lb/home: error: …", from: .resources(text: "bad")))
        #expect(rig.status?.hasPrefix("new pools refused: IPAddressPool lb/home: error: …; ") == true)
        rig.send(.pools(Self.small, from: configMap("old")))
        #expect(rig.pools == Self.small)
        rig.send(.resourcesVanished)
        #expect(rig.pools == Self.small && rig.status?.hasPrefix("announcing") == true)
    }

    @Test func anErrorInTheCustomResourcesKeepsTheActivePools() {
        var rig = Rig.leader()
        rig.send(.pools(Self.other, from: .resources(text: "good")))
        rig.send(.poolsRefused(problem: "bad", from: .resources(text: "bad")))
        rig.send(.pools(Self.small, from: configMap("old")))
        #expect(rig.pools == Self.other && rig.status?.hasPrefix("new pools refused: bad; ") == true)
        rig.send(.pools(Self.small, from: .resources(text: "good again")))
        #expect(rig.pools == Self.small && rig.status?.hasPrefix("announcing") == true)
    }

    @Test func customResourcesThatDropAnAssignedAddressAreRefused() {
        var rig = Rig.leader(services: [.named("a")])
        rig.send(.pools(Self.other, from: .resources(text: "other")))
        #expect(rig.pools == Rig.pool && rig.records.contains(.poolsRefused))
        rig.delete("a")
        #expect(rig.pools == Self.other)
    }

    /// `kubectl replace` and Helm delete and recreate objects. A change that lasts a minute counts as intended.
    @Test func servicesKeepTheAddressesOfADeletedPoolForAMinute() {
        let moved = Rig.pools("192.168.1.200-192.168.1.210")
        var rig = Rig.leader(services: [.named("a")])
        rig.putEndpoints("a", on: ["pi1"])
        rig.send(.pools(Rig.pool, from: .resources(text: "first")))
        rig.clear()
        rig.send(.pools(moved, from: .resources(text: "moved")))
        rig.pass(.seconds(59))
        #expect(rig.pools == Rig.pool && rig.releases.isEmpty)
        let problem =
            "new pools refused: 192.168.1.240 of the Service \"default/a\" would no longer be in any pool, so the "
            + "change is delayed by a minute: undo it to keep the address; "
        #expect(rig.status?.hasPrefix(problem) == true)
        rig.send(.pools(Rig.pool, from: .resources(text: "back")))
        #expect(rig.status?.hasPrefix("announcing") == true)

        rig.send(.pools(moved, from: .resources(text: "moved again")))
        rig.pass(.seconds(59))
        #expect(rig.address(of: "a") == "192.168.1.240" && rig.releases.isEmpty)
        rig.clear()
        rig.pass(.seconds(2))
        #expect(rig.pools == moved && rig.address(of: "a") == "192.168.1.200" && rig.claims.count == 1)
        #expect(rig.events.map(\.reason).prefix(2) == ["ClearAssignment", "IPAllocated"])
    }

    @Test func withoutPoolsTheStatusSaysWhatToDo() {
        let rig = Rig.leader(pools: nil)
        let hint = "no pools: create an IPAddressPool and an L2Advertisement, or run `lbd enroll --dhcp`;"
        #expect(rig.status?.hasPrefix(hint) == true)
    }
}

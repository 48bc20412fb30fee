import DHCP
import KubeWatch
import Testing
import Wire

@testable import Balancer

/// The pool of `lbd enroll --dhcp` while pools and annotations change.
@Suite struct RoutersPoolTests {
    private static let key = ObjectKey(namespace: "metallb-system", name: "config")
    private static let leased = "192.168.1.60"

    private static func dhcpPools(_ name: String = "home", beside others: [Pool] = []) -> Pools {
        Pools(pools: [Pool(name: name, ranges: [], isLeased: true)] + others).markingKeptPools
    }

    private static func fixed(_ name: String, _ range: String = "192.168.1.240-192.168.1.249") -> Pool {
        Pool(name: name, ranges: [range].compactMap(AddressRange.init(text:)))
    }

    private static func configMap(_ pools: Pools) -> Event {
        .pools(pools, from: .configMap(ObjectMeta(key: key, uid: "c", resourceVersion: "7"), text: "\(pools)"))
    }

    private static func resources(_ pools: Pool...) -> Event {
        .pools(Pools(pools: pools), from: .resources(text: "\(pools)"))
    }

    /// A leader that announces the leased address of the Service "web".
    private static func served(annotations: [String: String] = [:]) throws -> Rig {
        var rig = Rig.leader(pools: dhcpPools(), services: [.named("web", annotations: annotations)])
        rig.send(configMap(dhcpPools()))
        rig.putEndpoints("web", on: ["pi1"])
        let asked = rig.directives.compactMap { if case .dhcp(.lease(let identity, _)) = $0 { identity } else { nil } }
        let until = rig.now.advanced(by: .seconds(3_600))
        let address = IPv4Address(rawValue: 0xC0A8_013C)
        rig.send(.dhcp(.granted(try #require(asked.first), address, until: until, isInOwnName: true)))
        rig.pass(.seconds(1))
        try #require(rig.address(of: "web") == leased)
        rig.clear()
        return rig
    }

    private func isUntouched(_ rig: Rig) -> Bool {
        let isReleased = rig.directives.contains { if case .dhcp(.release) = $0 { true } else { false } }
        return rig.address(of: "web") == Self.leased && rig.releases.isEmpty && !isReleased
    }

    private func names(_ rig: Rig) -> [String] { rig.pools?.pools.map(\.name) ?? [] }

    @Test func anIPAddressPoolAddsAddressesAndTakesNoneAway() throws {
        var rig = try Self.served()
        rig.send(Self.resources(Self.fixed("fixed")))
        rig.put(.named("pihole", address: "192.168.1.245"))
        rig.put(.named("new"))
        rig.pass(.seconds(120))
        #expect(names(rig) == ["fixed", "home"] && isUntouched(rig) && rig.node.problems.isEmpty)
        #expect(rig.address(of: "pihole") == "192.168.1.245" && rig.address(of: "new") == "192.168.1.240")
    }

    /// The manual calls both "home".
    @Test(arguments: [[:], ["metallb.io/address-pool": "home"]])
    func anIPAddressPoolMayHaveTheDHCPPoolsName(annotations: [String: String]) throws {
        var rig = try Self.served(annotations: annotations)
        rig.send(Self.resources(Self.fixed("home")))
        rig.pass(.seconds(120))
        #expect(names(rig) == ["home", "home-dhcp"] && isUntouched(rig))
        #expect(rig.services[.named("web")]?.annotations[Service.poolAnnotation] == "home-dhcp")
        rig.send(.resourcesVanished)
        rig.pass(.seconds(120))
        #expect(names(rig) == ["home"] && isUntouched(rig))
    }

    @Test func otherConfigMapPoolsKeepTheAddressesThatNoIPAddressPoolHas() {
        let staying = Self.dhcpPools(beside: [Self.fixed("wide", "10.0.0.1-10.0.0.9"), Self.fixed("same")])
            .keptBesideResources
        let own = [Self.fixed("middle", "10.0.0.4-10.0.0.5"), Self.fixed("same", "10.0.0.9-10.0.0.20")]
        let all = Pools(pools: own).addingConfigMapPools(staying).pools
        #expect(all.map(\.name) == ["middle", "same", "home", "wide"])
        #expect(all.last?.ranges.map(\.description) == ["10.0.0.1-10.0.0.3", "10.0.0.6-10.0.0.8"])
    }

    @Test func theDHCPPoolStaysWhileInUseIfTheConfigMapIsBrokenOrGone() throws {
        var rig = try Self.served()
        rig.send(Self.resources(Self.fixed("fixed")))
        rig.send(.poolsRefused(problem: "a typo", from: .configMap(ObjectMeta(key: Self.key), text: "")))
        rig.send(Self.resources(Self.fixed("fixed"), Self.fixed("more", "192.168.1.230/32")))
        #expect(names(rig) == ["fixed", "more", "home"] && rig.node.problems.contains { $0.hasSuffix("a typo") })
        rig.send(.change(.deleted(.configMap, Self.key)))
        rig.send(Self.resources(Self.fixed("fixed")))
        rig.pass(.seconds(120))
        #expect(names(rig) == ["fixed", "home"] && isUntouched(rig))
        #expect(rig.node.problems.contains { $0.contains("run `sudo lbd enroll --dhcp`") })
        rig.change("web") { $0.annotations["metallb.io/address-pool"] = "fixed" }
        rig.pass(.seconds(30))
        #expect(names(rig) == ["fixed"] && rig.address(of: "web") == "192.168.1.240" && rig.node.problems.isEmpty)
    }

    /// The resources are read before the ConfigMap.
    @Test func aRestartWithResourcesAndAConfigMapChangesNothing() throws {
        let service = try #require(try Self.served().services[.named("web")])
        var rig = Rig()
        rig.send(
            .pools(
                Pools(pools: [Self.fixed("home")]).addingConfigMapPools(Self.dhcpPools().keptBesideResources),
                from: .file))
        rig.put(service)
        rig.putEndpoints("web", on: ["pi1"])
        rig.send(.change(.synced(.service)))
        rig.send(Self.resources(Self.fixed("home")))
        rig.send(Self.configMap(Self.dhcpPools()))
        rig.sync()
        rig.pass(.seconds(30))
        #expect(isUntouched(rig) && rig.announcedAddresses.count == 1 && !rig.records.contains(.poolsRefused))
    }

    @Test func theDHCPPoolMayBeRenamed() throws {
        var rig = try Self.served()
        rig.send(Self.configMap(Self.dhcpPools("lan")))
        rig.pass(.seconds(120))
        #expect(names(rig) == ["lan"] && isUntouched(rig))
        #expect(rig.services[.named("web")]?.annotations[Service.poolAnnotation] == "lan")
    }

    @Test func anOldAnnotationIsCorrected() throws {
        var rig = try Self.served()
        rig.change("web") { $0.annotations[Service.poolAnnotation] = "first-pool" }
        rig.pass(.seconds(2))
        #expect(isUntouched(rig) && rig.services[.named("web")]?.annotations[Service.poolAnnotation] == "home")
    }

    /// Either the lease's annotation is left, or the node remembers the address.
    @Test(arguments: [true, false]) func aNodeThatStartsWithWrongAnnotationsAnnounces(remembers: Bool) throws {
        var service = try #require(try Self.served().services[.named("web")])
        service.annotations[Service.poolAnnotation] = "first-pool"
        if remembers { service.annotations = [:] }
        let saved = Saved(remembered: remembers ? [service.ingressAddresses[0]: [.named("web")]] : [:])
        var rig = Rig(Settings(nodeName: "pi1", installationID: "a", allocation: .never), saved: saved)
        rig.send(.pools(Self.dhcpPools(), from: .file))
        rig.put(service)
        rig.putEndpoints("web", on: ["pi1"])
        rig.sync()
        rig.pass(.seconds(30))
        rig.put(.named("other", ingress: ["10.1.1.1"]))
        #expect(rig.claims.map(\.address.description) == [Self.leased] && rig.releases.isEmpty)
    }

    /// The Service once had a lease, and the annotation is still there.
    @Test func aFixedAddressDoesNotPassAsLeased() throws {
        var rig = try Self.served()
        rig.send(Self.configMap(Self.dhcpPools(beside: [Self.fixed("fixed")])))
        rig.change("web") { $0.annotations["metallb.io/address-pool"] = "fixed" }
        rig.pass(.seconds(30))
        rig.send(Self.configMap(Self.dhcpPools()))
        #expect(rig.address(of: "web") == "192.168.1.240" && names(rig) == ["home", "fixed"])
    }
}

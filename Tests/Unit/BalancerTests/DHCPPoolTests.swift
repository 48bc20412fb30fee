import DHCP
import KubeWatch
import NetLink
import TestTier
import Testing
import Wire

@testable import Balancer
@testable import ClusterState

/// Pools whose addresses are leased from the network's DHCP server.
@Suite struct DHCPPoolTests {
    private static func pools(beside others: String...) -> Pools {
        let ranges = others.compactMap(AddressRange.init(text:))
        return Pools(
            pools: [Pool(name: "home", ranges: [], isLeased: true)]
                + (ranges.isEmpty ? [] : [Pool(name: "other", ranges: ranges)]))
    }

    private static func address(_ last: UInt32) -> IPv4Address { IPv4Address(rawValue: 0xC0A8_0100 | last) }

    /// The events sent to the DHCP client since the last call.
    private static func drainDHCPEvents(_ rig: inout Rig) -> [DHCP.Client.Event] {
        defer { rig.clear() }
        return rig.directives.compactMap { if case .dhcp(let event) = $0 { event } else { nil } }
    }

    private static func leases(_ asked: [DHCP.Client.Event]) -> [(identity: DHCP.Identity, wish: IPv4Address?)] {
        asked.compactMap { if case .lease(let identity, let wish) = $0 { (identity, wish) } else { nil } }
    }

    /// The server grants an address, and its probe finishes.
    private static func grant(_ identity: DHCP.Identity, _ last: UInt32, to rig: inout Rig) {
        let until = rig.now.advanced(by: .seconds(3_600))
        rig.send(.dhcp(.granted(identity, address(last), until: until, isInOwnName: true)))
        rig.pass(.seconds(1))
    }

    private func ingress(_ name: String, in rig: Rig) -> [String] {
        (rig.services[.named(name)]?.ingress ?? []).compactMap { if case .ip(let text) = $0 { text } else { nil } }
    }

    /// A leader whose Service "web" has 192.168.1.60 from the server.
    private static func served() throws -> (rig: Rig, identity: DHCP.Identity) {
        var rig = Rig.leader(pools: pools(), services: [.named("web")])
        rig.putEndpoints("web", on: ["pi1"])
        let identity = try #require(leases(drainDHCPEvents(&rig)).first?.identity)
        grant(identity, 60, to: &rig)
        return (rig, identity)
    }

    @Test func aServiceGetsALeaseInItsName() throws {
        var rig = Rig.leader(pools: Self.pools(), services: [.named("web")])
        rig.putEndpoints("web", on: ["pi1"])
        let asked = Self.drainDHCPEvents(&rig)
        #expect(asked.contains { if case .use(let place?) = $0 { place.interfaceIndex == 2 } else { false } })
        let lease = try #require(Self.leases(asked).first)
        #expect(lease.identity.hostName == "web" && lease.wish == nil)
        #expect(ingress("web", in: rig) == [])
        Self.grant(lease.identity, 60, to: &rig)
        #expect(ingress("web", in: rig) == ["192.168.1.60"])
        #expect(rig.services[.named("web")]?.annotations[Service.leaseAnnotation] == "default/web")
        #expect(rig.claims.map(\.address.description) == ["192.168.1.60"])
        #expect(rig.status?.contains("pool home 1 leased") == true)
        // The renewals change nothing.
        rig.clear()
        Self.grant(lease.identity, 60, to: &rig)
        #expect(rig.writes { if case .serviceStatus = $0 { true } else { false } }.isEmpty)
    }

    @Test func anotherLeaderRequestsTheLeaseWithTheSameIdentity() throws {
        let (old, identity) = try Self.served()
        let service = try #require(old.services[.named("web")])
        var rig = Rig.leader(pools: Self.pools(), services: [service])
        let lease = try #require(Self.leases(Self.drainDHCPEvents(&rig)).first)
        #expect(lease.identity == identity && lease.wish == Self.address(60))
        #expect(ingress("web", in: rig) == ["192.168.1.60"])
    }

    @Test func withoutAServerTheNextPoolServes() throws {
        var rig = Rig.leader(pools: Self.pools(beside: "192.168.1.240-192.168.1.250"), services: [.named("web")])
        let identity = try #require(Self.leases(Self.drainDHCPEvents(&rig)).first?.identity)
        #expect(ingress("web", in: rig) == [])
        rig.send(.dhcp(.unanswered(identity)))
        rig.pass(.seconds(1))
        #expect(ingress("web", in: rig) == ["192.168.1.240"])
        // The lease is not needed any more.
        rig.pass(.seconds(30))
        #expect(Self.drainDHCPEvents(&rig).contains(.release(identity)))
    }

    @Test func aMissingServerIsReportedIfThereIsNoOtherPool() throws {
        var rig = Rig.leader(pools: Self.pools(), services: [.named("web")])
        let identity = try #require(Self.leases(Self.drainDHCPEvents(&rig)).first?.identity)
        #expect(rig.messages.isEmpty)
        rig.send(.dhcp(.unanswered(identity)))
        rig.pass(.seconds(1))
        #expect(rig.messages.contains { $0.contains("no DHCP server offers an address for the pool \"home\"") })
        Self.grant(identity, 61, to: &rig)
        #expect(ingress("web", in: rig) == ["192.168.1.61"])
    }

    /// Both addresses are announced while the old lease lasts.
    @Test(.slow) func aNewLeasedAddressMovesTheService() throws {
        var (rig, identity) = try Self.served()
        rig.clear()
        Self.grant(identity, 70, to: &rig)
        #expect(ingress("web", in: rig) == ["192.168.1.70", "192.168.1.60"])
        #expect(rig.claims.map(\.address.description) == ["192.168.1.70"] && rig.releases.isEmpty)
        // A new leader that did not see the move keeps both addresses.
        let service = try #require(rig.services[.named("web")])
        let next = Rig.leader(pools: Self.pools(), services: [service])
        #expect(ingress("web", in: next) == ["192.168.1.70", "192.168.1.60"])
        rig.pass(.seconds(3_600))
        #expect(ingress("web", in: rig) == ["192.168.1.70"])
        #expect(rig.releases.map(\.address.description) == ["192.168.1.60"])
    }

    /// The router is off for days, and the address in use stays.
    @Test(.long) func aServiceKeepsItsAddressWhileTheRouterIsOff() throws {
        var (rig, identity) = try Self.served()
        rig.clear()
        rig.send(.dhcp(.unanswered(identity)))
        rig.pass(.seconds(172_800))
        #expect(ingress("web", in: rig) == ["192.168.1.60"] && rig.releases.isEmpty)
        #expect(!Self.drainDHCPEvents(&rig).contains(.release(identity)))
    }

    @Test func aDeletedServiceGivesItsLeaseBack() throws {
        var (rig, identity) = try Self.served()
        rig.delete("web")
        rig.pass(.seconds(5))
        // A chart may recreate the Service.
        #expect(!Self.drainDHCPEvents(&rig).contains(.release(identity)))
        rig.pass(.seconds(10))
        #expect(Self.drainDHCPEvents(&rig).contains(.release(identity)))
        #expect(rig.pools?.pools[0].ranges == [])
    }

    @Test func anAddressThatAnotherHostHasIsDeclined() throws {
        var rig = Rig.leader(pools: Self.pools(), services: [.named("web")])
        let identity = try #require(Self.leases(Self.drainDHCPEvents(&rig)).first?.identity)
        rig.otherHosts[.v4(Self.address(60))] = MACAddress(rawValue: 0xB827_EB00_0001)
        Self.grant(identity, 60, to: &rig)
        #expect(Self.drainDHCPEvents(&rig).contains(.decline(identity)))
        #expect(ingress("web", in: rig) == [])
        Self.grant(identity, 61, to: &rig)
        #expect(ingress("web", in: rig) == ["192.168.1.61"])
    }

    /// For example, the TCP and UDP Services of a DNS server.
    @Test func servicesThatShareAnAddressHaveOneLease() throws {
        let sharing = ["metallb.io/allow-shared-ip": "dns"]
        var rig = Rig.leader(
            pools: Self.pools(),
            services: [.named("tcp", port: 53, annotations: sharing), .named("udp", port: 54, annotations: sharing)])
        let leases = Self.leases(Self.drainDHCPEvents(&rig))
        #expect(leases.count == 1)
        let identity = try #require(leases.first?.identity)
        Self.grant(identity, 60, to: &rig)
        #expect(ingress("tcp", in: rig) == ["192.168.1.60"] && ingress("udp", in: rig) == ["192.168.1.60"])
        rig.delete("tcp")
        rig.pass(.seconds(60))
        #expect(!Self.drainDHCPEvents(&rig).contains(.release(identity)))
        #expect(ingress("udp", in: rig) == ["192.168.1.60"])
    }

    /// The server would refuse the address under another name.
    @Test(arguments: [true, false]) func aNewLeaderSharesTheLeaseOfADepartingService(isDeleted: Bool) throws {
        let sharing = ["metallb.io/allow-shared-ip": "dns"]
        var old = Rig.leader(pools: Self.pools(), services: [.named("tcp", port: 53, annotations: sharing)])
        let identity = try #require(Self.leases(Self.drainDHCPEvents(&old)).first?.identity)
        Self.grant(identity, 60, to: &old)
        var departing = try #require(old.services[.named("tcp")])
        if isDeleted { departing.isBeingDeleted = true } else { departing.isLoadBalancer = false }

        var rig = Rig.leader(pools: Self.pools(), services: [departing, .named("udp", port: 54, annotations: sharing)])
        rig.pass(.seconds(60))
        let asked = Self.drainDHCPEvents(&rig)
        #expect(Self.leases(asked).map(\.identity.clientIdentifier) == [identity.clientIdentifier])
        #expect(!asked.contains { if case .release = $0 { true } else { false } })
        #expect(ingress("udp", in: rig) == ["192.168.1.60"])
        #expect(rig.services[.named("udp")]?.annotations[Service.leaseAnnotation] == "key:dns")
    }

    /// Routers resolve a host name to the device that requested it last.
    @Test func twoServicesWithOneNameGetDifferentHostNames() throws {
        var second = Service.named("web", port: 81)
        second.metadata = ObjectMeta(key: ObjectKey(namespace: "shop", name: "web"))
        var rig = Rig.leader(pools: Self.pools(), services: [second])
        let first = try #require(Self.leases(Self.drainDHCPEvents(&rig)).first?.identity)
        #expect(first.hostName == "web")
        Self.grant(first, 60, to: &rig)
        rig.put(.named("web"))
        rig.pass(.seconds(1))
        let other = try #require(Self.leases(Self.drainDHCPEvents(&rig)).first?.identity)
        #expect(other.hostName == "web-default")
        Self.grant(other, 61, to: &rig)
        #expect(ingress("web", in: rig) == ["192.168.1.61"])
        // The next leader uses the same identities.
        var next = Rig.leader(pools: Self.pools(), services: Array(rig.services.values))
        #expect(Set(Self.leases(Self.drainDHCPEvents(&next)).map(\.identity)) == [first, other])
    }

    /// The nodes are connected by a network of their own, without a router.
    @Test func leasesAreRequestedOnTheNetworkWithAGateway() throws {
        let links = [Rig.link(2, "eth0", "10.0.0.11/24"), Rig.link(3, "wlan0", "192.168.1.11/24")]
        var rig = Rig.leader(pools: Self.pools(), links: links)
        rig.gateways = [Gateway(IPv4Address(rawValue: 0xC0A8_0101), on: 3)]
        rig.pass(.seconds(60))
        rig.put(.named("web"))
        rig.pass(.seconds(1))
        let asked = Self.drainDHCPEvents(&rig)
        let places = asked.compactMap { if case .use(let place?) = $0 { place.interfaceIndex } else { nil } }
        #expect(places.last == 3)
        rig.send(.dhcp(.unanswered(try #require(Self.leases(asked).first?.identity))))
        rig.pass(.seconds(1))
        #expect(
            rig.messages.contains { $0.contains("no DHCP server offers an address for the pool \"home\" on wlan0") })
    }

    /// Without the API server there is no leader, and a router reassigns an address whose lease has expired.
    @Test func theOwnerRenewsTheLeaseWhileTheAPIServerIsUnreachable() throws {
        var (rig, identity) = try Self.served()
        rig.clear()
        rig.answersLeases = false
        for kind in Cluster.neededKinds.sorted() { rig.send(.change(.interrupted(kind, reason: "connection refused"))) }
        rig.pass(.seconds(60))
        #expect(!rig.isLeader && ingress("web", in: rig) == ["192.168.1.60"])
        let last = try #require(Self.drainDHCPEvents(&rig).last)
        #expect(last == .lease(identity, of: Self.address(60)))
        // A leader takes over the renewals once one can be elected.
        for kind in Cluster.neededKinds.sorted() { rig.send(.change(.synced(kind))) }
        #expect(Self.drainDHCPEvents(&rig).first == .forgetAll)
    }

    /// The owner need not be the leader.
    @Test func aFollowerAlsoRenewsWhileTheAPIServerIsUnreachable() throws {
        let (leader, identity) = try Self.served()
        var rig = Rig(Settings(nodeName: "pi1", installationID: "a", allocation: .never))
        rig.send(.pools(Self.pools(), from: .file))
        for service in leader.services.values { rig.put(service) }
        rig.putEndpoints("web", on: ["pi1"])
        rig.sync()
        rig.pass(.seconds(1))
        #expect(Self.drainDHCPEvents(&rig).isEmpty)
        for kind in Cluster.neededKinds.sorted() { rig.send(.change(.interrupted(kind, reason: "connection refused"))) }
        #expect(Self.leases(Self.drainDHCPEvents(&rig)).map(\.identity) == [identity])
    }

    /// kube-vip's way to ask for a lease.
    @Test func theAddressZeroAsksForALease() throws {
        let both = Pools(pools: [
            Pool(name: "static", ranges: ["192.168.1.240-192.168.1.250"].compactMap(AddressRange.init(text:))),
            Pool(name: "home", ranges: [], isLeased: true, isAutoAssigned: false),
        ])
        var rig = Rig.leader(pools: both, services: [.named("web", address: "0.0.0.0"), .named("other")])
        let leases = Self.leases(Self.drainDHCPEvents(&rig))
        #expect(leases.map(\.identity.hostName) == ["web"])
        #expect(ingress("other", in: rig) == ["192.168.1.240"])
    }

    /// A follower knows the leased addresses only from the Services.
    @Test func aFollowerAnnouncesLeasedAddresses() throws {
        let (leader, _) = try Self.served()
        var rig = Rig(Settings(nodeName: "pi1", installationID: "a", allocation: .never))
        rig.send(.pools(Self.pools(), from: .file))
        rig.put(try #require(leader.services[.named("web")]))
        rig.putEndpoints("web", on: ["pi1"])
        rig.sync()
        rig.pass(.seconds(1))
        #expect(rig.claims.map(\.address.description) == ["192.168.1.60"])
    }

    /// The API server is unreachable after a power cut, so the node announces its saved addresses.
    @Test func aSavedLeasedAddressIsAnnouncedInAnOfflineStart() throws {
        var saved = Saved()
        saved.remembered = [.v4(Self.address(60)): [.named("web")]]
        var rig = Rig(saved: saved)
        rig.send(.pools(Self.pools(), from: .file))
        rig.pass(.seconds(30))
        #expect(rig.claims.map(\.address.description) == ["192.168.1.60"])
    }
}

import ARP
import DHCP
import KubeWatch
import NetLink
import Testing
import Wire

@testable import Balancer

private let leased = IPv4Address(rawValue: 0xC0A8_013C)
private let place = ScopedAddress(.v4(leased), on: 2)
private let router = IPv4Address(rawValue: 0xC0A8_0101)
private let camera = MACAddress(rawValue: 0xB827_EB00_0001)
private let home = Pool(name: "home", ranges: [], isLeased: true)
private let fixed = Pool(name: "fixed", ranges: ["192.168.1.240-192.168.1.250"].compactMap(AddressRange.init(text:)))

extension Rig {
    fileprivate var dhcpEvents: [DHCP.Client.Event] {
        directives.compactMap { if case .dhcp(let event) = $0 { event } else { nil } }
    }

    fileprivate var identities: [DHCP.Identity] {
        dhcpEvents.compactMap { if case .lease(let identity, _) = $0 { identity } else { nil } }
    }

    fileprivate var hasDefended: Bool { networkDirectives.contains(.defend(place)) }

    fileprivate mutating func grant(_ identity: DHCP.Identity, _ address: IPv4Address = leased) {
        send(.dhcp(.granted(identity, address, until: now.advanced(by: .seconds(3_600)), isInOwnName: true)))
        pass(.seconds(1))
    }

    /// The camera announces the leased address.
    fileprivate mutating func claim() { send(.probed([.seen(place, by: camera)])) }

    /// A leader whose Service "web" has the leased address, which it announces.
    fileprivate static func served(
        _ settings: Settings = Settings(nodeName: "pi1", installationID: "a"), pools: [Pool] = [home]
    ) throws -> (rig: Rig, identity: DHCP.Identity) {
        var rig = Rig.leader(settings, pools: Pools(pools: pools), services: [.named("web")])
        rig.putEndpoints("web", on: ["pi1"])
        let identity = try #require(rig.identities.first)
        rig.grant(identity)
        #expect(rig.claims == [place])
        rig.clear()
        return (rig, identity)
    }

    /// A node that does not lead, and announces the addresses of the leader's Services.
    fileprivate static func owner(beside leader: Rig) -> Rig {
        var rig = Rig(Settings(nodeName: "pi1", installationID: "a", allocation: .never))
        rig.send(.pools(Pools(pools: [home]), from: .file))
        for service in leader.services.values { rig.put(service) }
        rig.putEndpoints("web", on: ["pi1"])
        rig.sync()
        rig.pass(.seconds(1))
        rig.clear()
        return rig
    }
}

/// A leased address that other devices claim, or whose lease the router forgets.
@Suite struct LeasedDeviceTests {
    @Test func leasesAreVerifiedAfterTheGatewayWasUnreachable() throws {
        var (rig, identity) = try Rig.served()
        rig.gateways = [Gateway(router, on: 2)]
        rig.pass(.seconds(60))
        rig.clear()
        rig.pass(.seconds(60))
        let question = ScopedAddress(.v4(router), on: 2)
        #expect(rig.networkDirectives.count { $0 == .ask(question) } == 6 && rig.dhcpEvents.isEmpty)
        rig.send(.asked(.ended(question, answers: [])))
        rig.pass(.seconds(60))
        #expect(rig.dhcpEvents == [.verify(identity)])
    }

    @Test(arguments: [true, false])
    func anAddressThatIsNotRefusedIsDefended(isConfirmed: Bool) throws {
        var (rig, identity) = try Rig.served()
        for _ in 0..<3 {
            rig.claim()
            rig.pass(.seconds(1))
        }
        #expect(rig.dhcpEvents == [.verify(identity)] && !rig.hasDefended)
        if isConfirmed { rig.grant(identity) } else { rig.pass(.seconds(6)) }
        #expect(rig.hasDefended && rig.releases.isEmpty && rig.address(of: "web") == "192.168.1.60")
    }

    @Test func aRefusedAddressInUseIsGivenUpBeforeANewOneIsGranted() throws {
        var (rig, identity) = try Rig.served()
        rig.send(.dhcp(.refused(identity)))
        rig.pass(.seconds(1))
        // Some servers refuse whatever they have forgotten, and offer it again.
        #expect(rig.networkDirectives.contains(.ask(place)) && rig.releases.isEmpty)
        rig.send(.asked(.answered(place, by: camera)))
        #expect(rig.releases == [place] && rig.address(of: "web") == nil)
        rig.claim()
        rig.pass(.seconds(60))
        #expect(!rig.hasDefended && rig.claims.isEmpty && !rig.dhcpEvents.contains(.release(identity)))
        rig.grant(identity, IPv4Address(rawValue: 0xC0A8_0146))
        #expect(rig.services[.named("web")]?.ingress == [.ip("192.168.1.70")])
    }

    @Test func everyNodeYieldsAReplacedAddressToAnotherHost() throws {
        var (first, identity) = try Rig.served()
        first.grant(identity, IPv4Address(rawValue: 0xC0A8_0146))
        var owner = Rig.owner(beside: first)
        owner.claim()
        #expect(owner.releases == [place] && !owner.hasDefended)
        var next = Rig.leader(pools: Pools(pools: [home]), services: Array(first.services.values))
        #expect(next.networkDirectives.contains(.ask(place)))
        next.send(.asked(.answered(place, by: camera)))
        #expect(next.services[.named("web")]?.ingress == [.ip("192.168.1.70")])
    }

    @Test(arguments: [true, false])
    func anOwnerThatDoesNotLeadAsksTheRouterItself(isConfirmed: Bool) throws {
        let (leader, identity) = try Rig.served()
        var rig = Rig.owner(beside: leader)
        rig.claim()
        #expect(rig.dhcpEvents.contains(.lease(identity, of: leased)) && !rig.hasDefended)
        if isConfirmed { rig.grant(identity) } else { rig.send(.dhcp(.refused(identity))) }
        rig.claim()
        rig.pass(.seconds(60))
        #expect(rig.hasDefended == isConfirmed && rig.releases == (isConfirmed ? [] : [place]))
        #expect(rig.dhcpEvents.last == .forgetAll)
    }

    @Test func anAddressThatMustBeWithdrawnIsDeclined() throws {
        var (rig, identity) = try Rig.served(Settings(nodeName: "pi1", installationID: "a", withdraws: true))
        rig.claim()
        rig.grant(identity)
        rig.claim()
        #expect(rig.releases == [place])
        rig.pass(.seconds(40))
        rig.grant(identity)
        #expect(rig.dhcpEvents.contains(.decline(identity)) && rig.address(of: "web") == nil)
    }

    @Test(arguments: ["pool", "no leased pool", "type", "address"])
    func aLeaseThatIsNoLongerUsedIsReleased(change: String) throws {
        var (rig, identity) = try Rig.served(pools: [home, fixed])
        rig.change("web") { service in
            switch change {
            case "type": service.isLoadBalancer = false
            case "address": service.loadBalancerIP = "192.168.1.245"
            default: service.annotations["metallb.io/address-pool"] = "fixed"
            }
        }
        rig.pass(.seconds(1))
        if change == "no leased pool" { rig.send(.pools(Pools(pools: [fixed]), from: .file)) }
        rig.pass(.seconds(30))
        #expect(rig.dhcpEvents.count { $0 == .release(identity) } == 1)
    }

    @Test func aServiceThatWaitsForAnotherPoolNeedsNoLease() throws {
        var rig = Rig.leader(pools: Pools(pools: [home]), services: [.named("web")])
        let identity = try #require(rig.identities.first)
        rig.change("web") { $0.annotations["metallb.io/address-pool"] = "missing" }
        rig.pass(.seconds(30))
        #expect(rig.dhcpEvents.contains(.release(identity)))
    }

    @Test func aLeaseSurvivesARenameOfItsPool() throws {
        var rig = Rig.leader(pools: Pools(pools: [home]), services: [.named("web")])
        let identity = try #require(rig.identities.first)
        rig.send(.pools(Pools(pools: [Pool(name: "router", ranges: [], isLeased: true)]), from: .file))
        rig.grant(identity)
        rig.pass(.seconds(30))
        #expect(rig.address(of: "web") == "192.168.1.60" && !rig.dhcpEvents.contains(.release(identity)))
    }

    @Test func theNextLeaderReleasesWhatTheLastOneLeft() throws {
        let (first, identity) = try Rig.served()
        var rig = Rig()
        rig.putLease("lbd-controller") { lease in
            lease.holderIdentity = "pi2"
            lease.durationSeconds = 15
        }
        rig.send(.pools(Pools(pools: [home]), from: .file))
        for service in first.services.values { rig.put(service) }
        rig.sync()
        rig.delete("web")
        #expect(!rig.isLeader)
        rig.pass(.seconds(120))
        let nameless = try #require(rig.identities.first)
        #expect(nameless.clientIdentifier == identity.clientIdentifier)
        #expect(rig.dhcpEvents.suffix(2) == [.lease(nameless, of: leased), .release(nameless)])
    }
}

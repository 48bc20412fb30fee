import KubeWatch
import NetLink
import Testing
import Wire

@testable import Balancer

/// Pool addresses that are never assigned, and pools that no node can announce.
@Suite struct ObstacleTests {
    private func attributes(_ texts: String...) -> NodeAttributes {
        NodeAttributes(prefixes: texts.compactMap { Prefix($0) }, hasNamedInterface: false)
    }

    private func warnings(in rig: Rig, _ id: Record.MessageID) -> [String] {
        rig.directives.compactMap { directive in
            guard case .record(let record) = directive, record.id == id else { return nil }
            return record.message
        }
    }

    // MARK: Which addresses are reserved

    @Test func networkBroadcastGatewayAndNodeAddressesAreReserved() throws {
        var node = Node(metadata: ObjectMeta(key: ObjectKey(namespace: "", name: "pi9")))
        node.internalAddresses = [try #require(IPAddress("192.168.1.19"))]
        let obstacles = ReservedAddresses(
            attributes: [
                "pi1": attributes("192.168.1.11/24", "fd00::11/64"), "pi2": attributes("10.0.0.1/31", "fd01::1/128"),
            ],
            nodes: ["pi9": node], gateways: [try #require(IPAddress("192.168.1.1"))])
        let expected = [
            "10.0.0.1": "the address of node \"pi2\"",
            "192.168.1.0": "the network address of 192.168.1.0/24",
            "192.168.1.1": "the default gateway's address", "192.168.1.11": "the address of node \"pi1\"",
            "192.168.1.19": "the address of node \"pi9\"",
            "192.168.1.255": "the broadcast address of 192.168.1.0/24",
            "fd00::": "the network address of fd00::/64", "fd00::11": "the address of node \"pi1\"",
            "fd01::1": "the address of node \"pi2\"",
        ]
        let found = obstacles.byAddress.map { ($0.key.description, $0.value.description) }
        #expect(Dictionary(uniqueKeysWithValues: found) == expected)
    }

    // MARK: Allocation

    /// The pool of MetalLB's own example.
    @Test func aPoolToTheEndOfASubnetWorksWithoutTheLastAddress() {
        var rig = Rig.leader(pools: Rig.pools("192.168.1.254/31"))
        rig.put(.named("a"))
        rig.put(.named("b"))
        #expect(rig.address(of: "a") == "192.168.1.254")
        #expect(rig.address(of: "b") == nil)
        rig.put(.named("c", address: "192.168.1.255"))
        #expect(
            rig.messages.last
                == "Failed to allocate IP for \"default/c\": 192.168.1.255 is the broadcast address of 192.168.1.0/24: "
                + "request another address")
        #expect(
            warnings(in: rig, .addressBarred) == [
                "the pool \"home\" contains 192.168.1.255, which is the broadcast address of 192.168.1.0/24: no Service gets it"
            ])
    }

    @Test func aNodesAddressIsNotAssignedWhileTheNodeHasIt() {
        var rig = Rig.leader(pools: Rig.pools("192.168.1.12/32"))
        rig.renew("pi2", addresses: "192.168.1.12/24")
        rig.pass(.seconds(1))
        rig.put(.named("a"))
        #expect(rig.address(of: "a") == nil)
        #expect(
            warnings(in: rig, .addressBarred) == [
                "the pool \"home\" contains 192.168.1.12, which is the address of node \"pi2\": no Service gets it"
            ])
        rig.renew("pi2", addresses: "192.168.1.13/24")
        rig.pass(.seconds(1))
        #expect(rig.address(of: "a") == "192.168.1.12")
    }

    @Test func theGatewaysAddressIsNotAssigned() {
        var rig = Rig.leader(pools: Rig.pools("192.168.1.1-192.168.1.2"))
        rig.gateways = [Gateway(IPv4Address(rawValue: 0xC0A8_0101), on: 2)]
        rig.pass(.seconds(61))
        rig.put(.named("a"))
        #expect(rig.address(of: "a") == "192.168.1.2")
        #expect(warnings(in: rig, .addressBarred).count == 1)
        let questions = rig.networkDirectives.filter { if case .ask = $0 { true } else { false } }
        #expect(questions.isEmpty, "nobody is doubted")
    }

    /// Gateway controllers put addresses in externalIPs and manage them themselves.
    @Test func anAddressInAnotherServicesExternalIPsIsNotAssigned() {
        var rig = Rig.leader()
        var gateway = Service.named("gateway")
        (gateway.isLoadBalancer, gateway.externalIPs) = (false, ["192.168.1.240"])
        rig.put(gateway)
        rig.put(.named("a"))
        #expect(rig.address(of: "a") == "192.168.1.241")
        rig.delete("gateway")
        rig.put(.named("b"))
        #expect(rig.address(of: "b") == "192.168.1.240")
        var wishing = Service.named("c")
        wishing.externalIPs = ["192.168.1.249"]
        rig.put(wishing)
        #expect(rig.address(of: "c") == "192.168.1.249", "for a load balancer it is a wish")
    }

    @Test func aServiceThatAlreadyHasTheBroadcastAddressKeepsIt() {
        let rig = Rig.leader(
            pools: Rig.pools("192.168.1.250-192.168.1.255"), services: [.named("a", ingress: ["192.168.1.255"])])
        #expect(rig.address(of: "a") == "192.168.1.255")
    }

    // MARK: Services that already have a reserved address

    /// Another controller, or an earlier pool, has left the address in the status.
    @Test func aServiceWithANodesAddressGetsAnotherAddress() {
        var rig = Rig.leader(
            pools: Rig.pools("192.168.1.10-192.168.1.50"), services: [.named("a", ingress: ["192.168.1.12"])])
        rig.putEndpoints("a", on: ["pi1"])
        #expect(rig.address(of: "a") == "192.168.1.12")
        #expect(rig.announcedAddresses == [IPAddress("192.168.1.12")])
        rig.clear()
        rig.renew("pi2", addresses: "192.168.1.12/24")
        rig.pass(.seconds(1))
        #expect(rig.address(of: "a") == "192.168.1.10")
        #expect(rig.announcedAddresses == [IPAddress("192.168.1.10")])
        let text = "192.168.1.12 is the address of node \"pi2\": \"default/a\" gets another address"
        #expect(rig.messages.contains(text))
        #expect(warnings(in: rig, .addressBarred).contains(text))
    }

    @Test func aServiceThatRequestsANodesAddressShowsWhyItIsNotAnnounced() throws {
        var rig = Rig.leader(
            pools: Rig.pools("192.168.1.10-192.168.1.50"),
            services: [.named("a", address: "192.168.1.12", ingress: ["192.168.1.12"])])
        rig.putEndpoints("a", on: ["pi1"])
        rig.renew("pi2", addresses: "192.168.1.12/24")
        rig.pass(.seconds(1))
        #expect(rig.announcedAddresses == [])
        #expect(
            rig.messages.last
                == "Failed to allocate IP for \"default/a\": 192.168.1.12 is the address of node \"pi2\": "
                + "request another address")
        let service = try #require(rig.node.overview(at: rig.now).services.first)
        #expect(service.problem == "192.168.1.12 is the address of node \"pi2\"")
        #expect(service.addresses.map(\.owner) == [nil])
    }

    /// k3s ServiceLB puts it back.
    @Test func aNodesAddressThatReturnsToTheStatusIsLeftThereButNotAnnounced() {
        var rig = Rig.leader(pools: Rig.pools("192.168.1.10-192.168.1.50"))
        rig.renew("pi2", addresses: "192.168.1.12/24")
        rig.put(.named("a", ingress: ["192.168.1.12"]))
        rig.putEndpoints("a", on: ["pi1"])
        #expect(rig.address(of: "a") == "192.168.1.10")
        rig.change("a") { $0.ingress = [.ip("192.168.1.12")] }
        rig.pass(.seconds(20))
        #expect(rig.address(of: "a") == "192.168.1.12")
        #expect(rig.announcedAddresses == [])
        #expect(rig.events.filter { $0.reason == "ForeignStatus" }.count == 1)
    }

    @Test func theGatewaysAddressIsNotAnnounced() {
        var rig = Rig.leader(
            pools: Rig.pools("192.168.1.1-192.168.1.9"), services: [.named("a", ingress: ["192.168.1.1"])])
        rig.putEndpoints("a", on: ["pi1"])
        rig.gateways = [Gateway(IPv4Address(rawValue: 0xC0A8_0101), on: 2)]
        rig.pass(.seconds(61))
        #expect(rig.address(of: "a") == "192.168.1.2")
        #expect(rig.announcedAddresses == [IPAddress("192.168.1.2")])
    }

    // MARK: What other programs have left on a node

    private static let removal = "`ip address del 192.168.1.240/32 dev eth0`"

    /// kube-vip and keepalived leave theirs with a prefix of 32, or with the network's.
    @Test(arguments: [32, 24])
    func onlyTheNodeThatHasAnAddressOnAnInterfaceAnnouncesIt(length: Int) throws {
        var rig = Rig.leader(services: [.named("a", ingress: ["192.168.1.240"])])
        rig.putEndpoints("a", on: ["pi1"])
        #expect(rig.announcedAddresses == [IPAddress("192.168.1.240")])
        rig.send(Group.member("pi2"))
        rig.renew("pi2", addresses: "192.168.1.12/24")
        rig.pass(.seconds(3))
        #expect(rig.announcedAddresses == [IPAddress("192.168.1.240")])
        let presence = "192.168.1.12/24,192.168.1.240/\(length),eth0:192.168.1.240/\(length)"
        rig.send(Group.member("pi2", incarnation: 2, attributes: presence))
        rig.pass(.seconds(2))
        #expect(rig.announcedAddresses == [])
        #expect(rig.address(of: "a") == "192.168.1.240", "it keeps it")
        let service = try #require(rig.node.overview(at: rig.now).services.first)
        #expect(service.addresses.map(\.owner) == ["pi2"])
        #expect(
            service.problem
                == "192.168.1.240 is configured as an extra address on node \"pi2\" "
                + "(remove it there with `ip address del 192.168.1.240/\(length) dev eth0`)")
        rig.send(Group.member("pi2", .dead, incarnation: 3, attributes: presence))
        rig.pass(.seconds(2))
        #expect(rig.announcedAddresses == [IPAddress("192.168.1.240")], "nobody knows what a dead node bears")
    }

    @Test func theNodeWithAnExtraAddressSaysHowToRemoveIt() {
        var rig = Rig.leader(services: [.named("a", ingress: ["192.168.1.240"])])
        rig.putEndpoints("a", on: ["pi1"])
        rig.clear()
        rig.send(.links([Rig.link(2, "eth0", "192.168.1.11/24,192.168.1.240/32")]))
        let text =
            "192.168.1.240 of \"default/a\" is configured as an extra address on node \"pi1\", "
            + "so no other node can announce it: remove it there with \(Self.removal)"
        #expect(rig.messages == [text])
        #expect(warnings(in: rig, .addressBarred).contains(text))
        #expect(rig.announcedAddresses == [IPAddress("192.168.1.240")])
        #expect(
            rig.lease("lbd-node-pi1")?.addresses?.hasPrefix("192.168.1.11/24,192.168.1.240/32,eth0:192.168.1.240/32")
                == true)
    }

    /// These are the node attributes that an older daemon publishes.
    @Test func anAddressWithAHostPrefixCountsAsALeftover() {
        let leftovers = attributes("192.168.1.12/24", "192.168.1.240/32", "fd00::1/128").leftovers
        #expect(leftovers.map(\.removalCommand) == ["ip address del 192.168.1.240/32 dev INTERFACE"])
    }

    // MARK: Faults that return

    @Test func aPoolProblemThatReturnsIsLoggedAgain() {
        var rig = Rig.leader(pools: Rig.pools("192.168.1.12/32"))
        for (address, count) in [(12, 1), (12, 1), (13, 1), (12, 2)] {
            rig.renew("pi2", addresses: "192.168.1.\(address)/24")
            rig.pass(.seconds(1))
            #expect(warnings(in: rig, .addressBarred).count == count)
        }
    }

    @Test func anExtraAddressThatReturnsIsLoggedAgain() {
        var rig = Rig.leader(services: [.named("a", ingress: ["192.168.1.240"])])
        rig.putEndpoints("a", on: ["pi1"])
        for (extra, count) in [
            (",192.168.1.240/32", 1), (",192.168.1.240/32,10.0.0.1/8", 1), ("", 1), (",192.168.1.240/32", 2),
        ] {
            rig.send(.links([Rig.link(2, "eth0", "192.168.1.11/24" + extra)]))
            #expect(warnings(in: rig, .addressBarred).count { $0.contains("so no other node") } == count)
        }
    }

    @Test func aHostThatWasNotSeenForAnHourIsLoggedAgain() {
        var faults = ReportedFaults()
        let logged = [0, 50, 100, 161].map { minutes in
            let now = Instant.zero.advanced(by: .seconds(60 * minutes))
            faults.expireConflicts(at: now)
            return faults.recordAndCheckIfNew(.conflict("a host"), at: now)
        }
        #expect(logged == [true, false, false, true])
    }

    @Test func theLoggedFaultsHaveALimit() {
        var faults = ReportedFaults()
        let logged = (0..<5_000).count { faults.recordAndCheckIfNew(.conflict("host \($0)"), at: .zero) }
        #expect(logged == 1_024)
    }

    // MARK: Strict mode

    @Test func strictModeRefusesAPoolWithANodesAddressUntilThatAddressChanges() {
        var rig = Rig.leader(Settings(nodeName: "pi1", installationID: "a", isStrict: true))
        rig.renew("pi2", addresses: "192.168.1.12/24")
        rig.clear()
        rig.send(.pools(Rig.pools("192.168.1.12/32"), from: .file))
        let problem =
            "keeping the previous pools: the pool \"home\" contains 192.168.1.12, which is the address of node \"pi2\""
        #expect(warnings(in: rig, .poolsRefused).first?.hasPrefix(problem) == true)
        #expect(!rig.records.contains(.poolsInForce))
        rig.renew("pi2", addresses: "192.168.1.13/24")
        rig.pass(.seconds(1))
        #expect(rig.records.contains(.poolsInForce))
        rig.send(.pools(Rig.pools("172.16.0.0/24"), from: .file))
        #expect(warnings(in: rig, .poolsRefused).count == 2)
    }

    // MARK: Pools out of reach

    @Test func aPoolOutsideAllNodeSubnetsIsLoggedOnce() {
        var rig = Rig.leader(pools: Rig.pools("172.16.0.0/24", "192.168.1.240/30", "fd00::/120"))
        rig.pass(.seconds(600))
        #expect(
            warnings(in: rig, .poolOutOfReach)
                == ["172.16.0.0-172.16.0.255", "fd00::-fd00::ff"].map {
                    "no node has an address in the network of \($0) (pool \"home\"), so no node can "
                        + "announce its addresses: check `interfaces.include` in lbd.yaml"
                })
    }

    @Test func aBGPPoolMayBeOutsideAllNodeSubnets() {
        var pools = Rig.pools("172.16.0.0/24")
        pools.pools[0].announcementProtocol = .bgp
        #expect(warnings(in: Rig.leader(pools: pools), .poolOutOfReach).isEmpty)
    }
}

import KubeWatch
import NetLink
import Testing
import Wire

@testable import Balancer

@Suite struct OverviewTests {
    /// A leader on pi1 with pi2 as its peer, and the Services "a", which it announces, and "b", which has no endpoint.
    private func rigWithTwoServices() -> Rig {
        var rig = Rig.leader()
        rig.put(.named("b"))
        rig.put(.named("a"))
        rig.putEndpoints("a", on: ["pi1", "pi3", nil])
        return rig
    }

    private func service(_ name: String, in rig: Rig) -> Overview.Service? {
        rig.node.overview(at: rig.now).services.first { $0.name == name }
    }

    @Test func everythingIsShownInOrder() {
        var rig = rigWithTwoServices()
        rig.pass(.seconds(90))
        rig.renew("pi2", addresses: "fd00::12/64,192.168.7.12/24")
        let overview = rig.node.overview(at: rig.now.advanced(by: .milliseconds(1_900)))
        #expect(overview.leader == "pi1")
        #expect(overview.problems == [])
        #expect(
            overview.services == [
                Overview.Service(
                    namespace: "default", name: "a",
                    addresses: [
                        Overview.Address(
                            address: "192.168.1.241", owner: "pi1", interfaces: ["eth0"], announcedSeconds: 91)
                    ], readyEndpoints: 3),
                Overview.Service(
                    namespace: "default", name: "b",
                    addresses: [Overview.Address(address: "192.168.1.240", interfaces: [])], readyEndpoints: 0,
                    problem: "it has no ready endpoint",
                    outage: Overview.Outage(
                        .noEndpoints, cause: "it has no ready endpoint",
                        advice: "The Service has no selector. Create its EndpointSlice, or add a selector:",
                        command: "kubectl -n default edit service b")),
            ])
        #expect(
            overview.pools == [
                Overview.Pool(
                    name: "home", protocol: "layer2", autoAssign: true, addresses: ["192.168.1.240-192.168.1.250"],
                    used: 2, free: 9)
            ])
        #expect(
            overview.members == [
                Overview.Member(name: "pi1", isAlive: true, addresses: ["192.168.1.11/24"]),
                Overview.Member(name: "pi2", isAlive: true, addresses: ["192.168.7.12/24", "fd00::12/64"]),
            ])
    }

    @Test func anotherNodesAddressHasAnOwnerButNoInterface() {
        var rig = rigWithTwoServices()
        rig.putEndpoints("b", on: ["pi1"])
        rig.renew("pi2")
        let addresses = service("b", in: rig)?.addresses
        #expect(addresses == [Overview.Address(address: "192.168.1.240", owner: "pi2", interfaces: [])])
    }

    @Test func timeIsCountedFromTheTakeOverNotFromAChangeOfInterface() {
        var rig = rigWithTwoServices()
        rig.pass(.seconds(5))
        rig.send(.links([Rig.link(isUp: false), Rig.link(3, "eth1", "192.168.1.99/24")]))
        let address = service("a", in: rig)?.addresses.first
        #expect(address?.interfaces == ["eth1"])
        #expect(address?.announcedSeconds == 5)
        rig.putEndpoints("a", on: [])
        #expect(service("a", in: rig)?.addresses.first?.announcedSeconds == nil)
        rig.putEndpoints("a", on: ["pi1"])
        #expect(service("a", in: rig)?.addresses.first?.announcedSeconds == 0)
    }

    /// Kubernetes' controller writes a second slice of the same endpoints where it has not seen its first yet.
    @Test func anEndpointInTwoSlicesCountsOnce() {
        var rig = rigWithTwoServices()
        for name in ["a", "a-again"] {
            let endpoints = [1, 2].map { EndpointSlice.Endpoint(nodeName: "pi\($0)", address: "10.0.0.\($0)") }
            let slice = EndpointSlice(metadata: rig.meta("default", name), serviceName: "a", endpoints: endpoints)
            rig.send(.change(.upserted(.endpointSlice(slice))))
        }
        #expect(service("a", in: rig)?.readyEndpoints == 2)
    }

    @Test func endpointsOfBothFamiliesCountOnce() {
        var rig = rigWithTwoServices()
        rig.send(
            .change(
                .upserted(
                    .endpointSlice(
                        EndpointSlice(
                            metadata: rig.meta("default", "a-ipv6"), serviceName: "a", addressFamily: .ipv6,
                            endpoints: [.init(nodeName: "pi1"), .init(nodeName: "pi3", isServing: false)])))))
        #expect(service("a", in: rig)?.readyEndpoints == 3)
    }

    @Test(arguments: [
        (
            Service.named("x", address: "192.168.9.9"),
            "192.168.9.9 is in no pool: "
                + "add it to a pool, or request another address"
        ),
        (
            .named("x", address: "192.168.1.241"),
            "192.168.1.241 is in use by \"default/a\": "
                + "move that Service, or request another address"
        ),
        (
            .named("x", address: "none"),
            "\"none\" is not an IP address: "
                + "correct spec.loadBalancerIP or the annotation loadBalancerIPs"
        ),
        (
            .named("x", annotations: ["metallb.universe.tf/address-pool": "work"]),
            "there is no pool \"work\": create it, or correct the annotation address-pool"
        ),
        (
            .named("x", ingress: ["192.168.9.9"]),
            "lbd did not assign its address: another controller did, or its pool was removed"
        ),
    ])
    func everyNodeSeesWhyAServiceHasNoAddress(wanted: Service, problem: String) {
        var rig = rigWithTwoServices()
        rig.answersStatus = false
        rig.put(wanted)
        #expect(service("x", in: rig)?.problem == problem)
        rig.putLease("lbd-controller") { $0.holderIdentity = "pi2_b" }
        #expect(rig.node.overview(at: rig.now).leader == "pi2")
        #expect(service("x", in: rig)?.problem == problem)
    }

    @Test func aPendingServiceNamesTheLeaderThatItWaitsFor() {
        var rig = rigWithTwoServices()
        rig.putLease("lbd-controller") { $0.holderIdentity = "pi2_b" }
        rig.put(.named("x"))
        #expect(
            service("x", in: rig)?.problem
                == "the leader, node \"pi2\", has not assigned it an address yet: `lbd status` there may show why")
        rig.putLease("lbd-controller") { $0.holderIdentity = "" }
        #expect(service("x", in: rig)?.problem == "there is no leader yet to assign it an address")
    }

    @Test func anAssignedAddressThatDiffersFromTheRequestIsExplained() {
        var rig = rigWithTwoServices()
        rig.change("b") { $0.loadBalancerIP = "192.168.1.241" }
        let b = service("b", in: rig)
        #expect(b?.addresses.map(\.address) == ["192.168.1.240"])
        #expect(b?.problem == "192.168.1.241 is in use by \"default/a\": move that Service, or request another address")
    }

    @Test func aServiceOfAnotherClassIsShownWithAdvice() {
        var rig = rigWithTwoServices()
        var service = Service.named("old", ingress: ["192.168.9.9"])
        service.loadBalancerClass = "metallb.io/here"
        rig.put(service)
        let overview = rig.node.overview(at: rig.now)
        #expect(overview.services.map(\.name) == ["a", "b"])
        #expect(overview.others.map(\.name) == ["old"] && overview.others[0].addresses == ["192.168.9.9"])
        #expect(overview.others[0].reason.contains("`kubernetes.loadBalancerClass` to metallb.io/here in lbd.yaml"))
    }

    /// A Pi that was replaced must not be shown as dead forever.
    @Test func aDeadNodeThatWasDeletedIsForgotten() {
        var rig = rigWithTwoServices()
        rig.renew("pi2", addresses: "192.168.1.12/24")
        for _ in 0..<6 {
            rig.pass(.seconds(10))
            rig.renew("pi3", addresses: "192.168.1.13/24")
        }
        func members() -> [String] { rig.node.overview(at: rig.now).members.map(\.name) }
        #expect(members().contains("pi2"))
        rig.send(.change(.deleted(.node, ObjectKey(namespace: "", name: "pi2"))))
        #expect(!members().contains("pi2") && members().contains("pi3"))
    }

    /// `systemctl status` shows the problems.
    @Test func aFullPoolIsAProblem() {
        var rig = Rig.leader(pools: Rig.pools("192.168.1.254-192.168.1.255"))
        for name in ["a", "b", "c"] { rig.put(.named(name)) }
        let overview = rig.node.overview(at: rig.now)
        #expect(overview.pools.map(\.free) == [0], "192.168.1.255 is for no Service")
        #expect(
            overview.problems == [
                "2 services have no address: no free IPv4 address in any pool with auto-assign: "
                    + "add addresses, or delete a Service that you no longer need"
            ])
    }

    @Test func theReasonWhyNoNodeAnnouncesIsShown() {
        var rig = rigWithTwoServices()
        rig.send(.links([Rig.link(2, "eth0", "10.0.0.1/8")]))
        #expect(service("a", in: rig)?.problem == "no live node is in the address's subnet")
        rig.change("a") { $0.isTrafficLocal = true }
        #expect(
            service("a", in: rig)?.problem
                == "its externalTrafficPolicy is Local, but no live node in the address's subnet has an endpoint: "
                + "they are on nodes \"pi1\", \"pi3\"")
        rig.putEndpoints("a", on: [nil])
        #expect(service("a", in: rig)?.problem?.hasSuffix("none of its endpoints has a nodeName") == true)
    }

    /// The label applies only because another node, in another subnet, does not have it.
    @Test func aLabelThatExcludesTheOnlyCandidateIsNamed() {
        var rig = rigWithTwoServices()
        rig.renew("pi2", addresses: "10.0.0.12/8")
        var node = Node(metadata: rig.meta("", "pi1"))
        node.isExcluded = true
        rig.send(.change(.upserted(.node(node))))
        #expect(
            service("a", in: rig)?.problem
                == "node \"pi1\" may not announce it: its label "
                + "node.kubernetes.io/exclude-from-external-load-balancers excludes it")
    }

    @Test func anIneligibleMemberIsShownWithTheReason() {
        var rig = rigWithTwoServices()
        for name in ["pi2", "pi3", "ghost"] { rig.renew(name) }
        var excluded = Node(metadata: rig.meta("", "pi2"))
        excluded.isExcluded = true
        rig.send(.change(.upserted(.node(excluded))))
        var offline = Node(metadata: rig.meta("", "pi3"))
        offline.isNetworkUnavailable = true
        rig.send(.change(.upserted(.node(offline))))
        let members = rig.node.overview(at: rig.now).members
        #expect(members.map(\.name) == ["ghost", "pi1", "pi2", "pi3"])
        #expect(
            members.map(\.problem) == [
                "there is no Node object with its name", nil,
                "its label node.kubernetes.io/exclude-from-external-load-balancers excludes it",
                "Kubernetes reports its network as unavailable",
            ])
    }

    @Test func deadMembersAreShownAsDead() {
        var rig = rigWithTwoServices()
        rig.renew("pi2")
        for _ in 0..<5 {
            rig.pass(.seconds(10))
            rig.renew("pi3")
        }
        #expect(rig.node.overview(at: rig.now).members.map(\.isAlive) == [true, false, true])
    }

    @Test func aFullPoolAndAHugeOneAreCounted() throws {
        let huge = try #require(AddressRange(text: "fd00::/48"))
        let tiny = try #require(AddressRange(text: "192.168.1.240-192.168.1.240"))
        var rig = Rig.leader(
            pools: Pools(pools: [Pool(name: "tiny", ranges: [tiny]), Pool(name: "huge", ranges: [huge])]))
        rig.put(.named("a"))
        rig.put(.named("b"))
        let overview = rig.node.overview(at: rig.now)
        #expect(overview.pools.map(\.used) == [1, 0])
        #expect(overview.pools.map(\.free) == [0, .max])
        #expect(
            overview.services.last?.problem == "no free IPv4 address in any pool with auto-assign: "
                + "add addresses, or delete a Service that you no longer need")
    }

    /// The Balancer continues as if the overview had not been requested.
    @Test func readingTheOverviewChangesNothing() {
        var rig = rigWithTwoServices()
        rig.delete("b")
        _ = rig.node.overview(at: rig.now)
        rig.put(.named("b"))
        #expect(rig.address(of: "b") == "192.168.1.240")
    }
}

@Suite struct MissingThingsTests {
    @Test func aNodeWithoutALinkSaysSo() {
        var rig = Rig.leader()
        #expect(rig.status?.hasPrefix("announcing") == true)
        rig.send(.links([Rig.link(isUp: false)]))
        #expect(
            rig.status?.hasPrefix("no usable interface: plug in a cable, or check `interfaces` in lbd.yaml;") == true)
        rig.send(.links([Rig.link(2, "eth0", "fe80::1/64"), Rig.link(3, "wlan0", "")]))
        #expect(
            rig.status?.hasPrefix("no address on eth0, wlan0: check the router's DHCP server;") == true)
        rig.send(.links([Rig.link()]))
        #expect(rig.status?.hasPrefix("announcing") == true)
    }

    /// No interface counts as missing before the kernel has listed the interfaces.
    @Test func noInterfaceProblemIsReportedBeforeLinksAreKnown() {
        var node = LoadBalancer(Settings(nodeName: "pi1", installationID: "a"))
        var rng = PRNG(seed: 1)
        let status = { (directives: [Directive]) in
            directives.compactMap { if case .status(let text) = $0 { text } else { nil } }.last
        }
        let first = status(node.handle(.started(saved: nil, handover: nil), at: .zero, using: &rng))
        #expect(first?.contains("no usable interface") == false)
        let second = status(node.handle(.links([]), at: .zero, using: &rng))
        #expect(second?.contains("no usable interface") == true)
    }
}

import BGP
import KubeWatch
import Testing
import Wire

@testable import Balancer

/// Which routes are advertised, and to which routers.
@Suite struct BGPSpeakerTests {
    private static let router = Peer(localASN: 64_512, peerASN: 64_513, address: ip("192.168.1.1"))

    private static func pools(
        _ range: String = "10.9.0.0/24", _ advertisements: [Advertisement] = [Advertisement()],
        peers: [Peer] = [router]
    ) -> Pools {
        Pools(
            pools: [
                Pool(
                    name: "far", announcementProtocol: .bgp, ranges: [AddressRange(text: range)].compactMap { $0 },
                    advertisements: advertisements)
            ], peers: peers)
    }

    /// A leader whose Service `web` has the first address of the pool, and an endpoint on `nodes`.
    private static func rig(_ pools: Pools = pools(), on nodes: [String?] = ["pi1"], isLocal: Bool = false) -> Rig {
        var service = Service.named("web")
        service.isTrafficLocal = isLocal
        var rig = Rig.leader(pools: pools, services: [service])
        rig.putEndpoints("web", on: nodes)
        return rig
    }

    // MARK: Routes

    @Test func anAddressIsAdvertisedOnceItHasAnEndpoint() {
        var rig = Rig.leader(pools: Self.pools(), services: [.named("web")])
        #expect(rig.address(of: "web") == "10.9.0.0")
        #expect(rig.advertisedRoutes == [:] && rig.claims.isEmpty)
        rig.putEndpoints("web", on: ["pi2"])
        #expect(rig.advertisedRoutes == [prefix("10.9.0.0/32"): Path()])
        #expect(rig.records.contains(.routeAnnounced))
        rig.putEndpoints("web", on: ["pi2"], areServing: false)
        #expect(rig.advertisedRoutes == [:])
        #expect(rig.records.contains(.routeWithdrawn))
        // By BGP alone.
        #expect(rig.claims.isEmpty)
    }

    @Test func nothingIsAdvertisedBeforeTheListsAreComplete() {
        var rig = Rig()
        rig.send(.pools(Self.pools(), from: .file))
        #expect(rig.bgpDirectives.isEmpty)
        rig.sync()
        rig.pass(.seconds(1))
        guard case .with(let peerings) = rig.bgpDirectives.first else { return #expect(Bool(false)) }
        #expect(peerings.map(\.peer) == [Self.router])
        #expect(rig.bgpDirectives.dropFirst() == [.routes([:])])
    }

    @Test func aLocalServiceIsAdvertisedByNodesWithAnEndpoint() {
        #expect(Self.rig(on: ["pi2"], isLocal: true).advertisedRoutes == [:])
        #expect(Self.rig(on: ["pi2", "pi1"], isLocal: true).advertisedRoutes?.count == 1)
    }

    @Test func aNodeWithAnUnavailableNetworkAdvertisesNothing() {
        var rig = Self.rig()
        var node = Node(metadata: rig.meta("", "pi1"))
        node.isNetworkUnavailable = true
        rig.send(.change(.upserted(.node(node))))
        #expect(rig.advertisedRoutes?.count == 1, "no other node could")
        rig.renew("pi2")
        rig.send(Group.member("pi2"))
        #expect(rig.advertisedRoutes == [:])
        node.isNetworkUnavailable = false
        rig.send(.change(.upserted(.node(node))))
        #expect(rig.advertisedRoutes?.count == 1)
    }

    @Test func addressesOfOnePrefixShareARoute() {
        let red = Community(high: 64_512, low: 1)
        let advertisements = [
            Advertisement(aggregationLength: 24, localPreference: 100, communities: [red]), Advertisement(),
        ]
        var rig = Rig.leader(
            pools: Self.pools("10.9.0.0/24", advertisements), services: [.named("a"), .named("b")])
        for name in ["a", "b"] { rig.putEndpoints(name, on: ["pi1"]) }
        let whole = Path(localPreference: 100, communities: [red])
        #expect(
            rig.advertisedRoutes == [
                prefix("10.9.0.0/24"): whole, prefix("10.9.0.0/32"): Path(),
                prefix("10.9.0.1/32"): Path(),
            ])
        rig.delete("a")
        #expect(rig.advertisedRoutes == [prefix("10.9.0.0/24"): whole, prefix("10.9.0.1/32"): Path()])
        rig.delete("b")
        #expect(rig.advertisedRoutes == [:])
    }

    @Test func advertisementsOfOnePrefixAreJoined() {
        let (red, blue) = (Community(high: 1, low: 1), Community(high: 1, low: 2))
        let rig = Self.rig(
            Self.pools(
                "10.9.0.0/24",
                [
                    Advertisement(localPreference: 50, communities: [red]),
                    Advertisement(localPreference: 70, communities: [blue]),
                ]))
        #expect(rig.advertisedRoutes == [prefix("10.9.0.0/32"): Path(localPreference: 70, communities: [red, blue])])
    }

    /// The selectors of a BGPAdvertisement.
    @Test func anAdvertisementMayBeForCertainNodesAndServices() {
        let web = LabelSelector(requirements: [.init(key: "tier", comparison: .isIn, values: ["web"])])
        var advertisement = Advertisement(aggregationLength: 24)
        advertisement.serviceSelectors = [web]
        var rig = Self.rig(Self.pools("10.9.0.0/24", [advertisement]))
        #expect(rig.advertisedRoutes == [:])
        rig.change("web") { $0.labels = ["tier": "web"] }
        #expect(rig.advertisedRoutes == [prefix("10.9.0.0/24"): Path()])

        advertisement.nodeSelectors = [web]
        rig.send(.pools(Self.pools("10.9.0.0/24", [advertisement]), from: .file))
        #expect(rig.advertisedRoutes == [:])
        rig.send(.change(.upserted(.node(Node(metadata: rig.meta("", "pi1"), labels: ["tier": "web"])))))
        #expect(rig.advertisedRoutes?.count == 1)
    }

    /// `peers` of a BGPAdvertisement.
    @Test func anAdvertisementMayBeForCertainRouters() {
        var upper = Self.router
        upper.resourceName = "upper"
        var advertisement = Advertisement(aggregationLength: 24)
        advertisement.peers = ["upper"]
        var rig = Self.rig(Self.pools("10.9.0.0/24", [advertisement, Advertisement()], peers: [Self.router, upper]))
        let host = prefix("10.9.0.0/32")
        #expect(rig.advertisedRoutes == [host: Path()])
        #expect(rig.advertisedRoutes(to: upper) == [host: Path(), prefix("10.9.0.0/24"): Path()])
        // For the same prefix, both advertisements apply to `upper`, and only the general one to the other router.
        advertisement.aggregationLength = 32
        advertisement.localPreference = 7
        rig.send(.pools(Self.pools("10.9.0.0/24", [advertisement, Advertisement()], peers: [upper]), from: .file))
        #expect(
            rig.advertisedRoutes == [host: Path()]
                && rig.advertisedRoutes(to: upper) == [host: Path(localPreference: 7)])
        // If the advertisement selects no existing router, no node announces the address.
        rig.send(.pools(Self.pools("10.9.0.0/24", [advertisement], peers: [Self.router]), from: .file))
        #expect(rig.advertisedRoutes == [:])
        #expect(rig.node.overview(at: rig.now).services.first?.addresses.first?.advertisers == [])
    }

    @Test func eachFamilyIsAggregatedByItsOwnLength() {
        let advertisement = Advertisement(aggregationLength: 24, aggregationLengthIPv6: 120)
        #expect(Advertisement().route(for: ip("fd00::9"))?.prefix == prefix("fd00::9/128"))
        #expect(advertisement.route(for: ip("fd00::9"))?.prefix == prefix("fd00::/120"))
        #expect(advertisement.route(for: ip("10.9.0.7"))?.prefix == prefix("10.9.0.0/24"))
    }

    @Test func aChangeSendsOnlyTheChangedRoute() {
        var rig = Rig.leader(pools: Self.pools(), services: (0..<20).map { .named("s\($0)") })
        for number in 0..<20 { rig.putEndpoints("s\(number)", on: ["pi1"]) }
        rig.clear()
        rig.delete("s7")
        guard case .change(let changes) = rig.bgpDirectives.first else { return #expect(Bool(false)) }
        #expect(rig.bgpDirectives.count == 1 && changes.count == 1)
    }

    // MARK: Peers

    @Test func aPeerIsForTheNodesThatItSelects() {
        typealias Requirement = LabelSelector.Requirement
        let labels = ["rack": "a", "arch": "arm64"]
        func matches(_ requirements: Requirement...) -> Bool {
            LabelSelector(requirements: requirements).matches(labels)
        }
        #expect(matches())
        #expect(matches(Requirement(key: "rack", comparison: .isIn, values: ["b", "a"])))
        #expect(!matches(Requirement(key: "rack", comparison: .isIn, values: ["b"])))
        #expect(!matches(Requirement(key: "row", comparison: .isIn, values: ["a"])))
        #expect(matches(Requirement(key: "row", comparison: .notIn, values: ["a"])))
        #expect(!matches(Requirement(key: "rack", comparison: .notIn, values: ["a"])))
        #expect(matches(Requirement(key: "rack", comparison: .exists, values: [])))
        #expect(matches(Requirement(key: "row", comparison: .doesNotExist, values: [])))
        #expect(
            !matches(
                Requirement(key: "rack", comparison: .exists, values: []),
                Requirement(key: "arch", comparison: .isIn, values: ["amd64"])))
    }

    @Test func nodeLabelChangesAddAndRemovePeers() {
        var peer = Self.router
        let here = LabelSelector.Requirement(key: "rack", comparison: .isIn, values: ["a"])
        let there = LabelSelector.Requirement(key: "rack", comparison: .isIn, values: ["b"])
        peer.nodeSelectors = [LabelSelector(requirements: [here]), LabelSelector(requirements: [there])]
        var rig = Self.rig(Self.pools(peers: [peer]))
        #expect(rig.peerings == [])
        let addresses = [ip("192.168.1.11"), ip("fd00::11")]
        var node = Node(metadata: rig.meta("", "pi1"), internalAddresses: addresses, labels: ["rack": "b"])
        rig.send(.change(.upserted(.node(node))))
        #expect(rig.peerings.map(\.peer) == [peer])
        #expect(rig.peerings.first?.routerID == IPv4Address("192.168.1.11"))
        #expect(rig.peerings.first?.ipv4NextHop == nil)
        #expect(rig.peerings.first?.ipv6NextHop == IPv6Address("fd00::11"))
        node.labels = ["rack": "c"]
        rig.send(.change(.upserted(.node(node))))
        #expect(rig.peerings == [])
    }

    @Test func aFailedSessionIsReported() throws {
        var rig = Self.rig()
        #expect(rig.status?.contains("announcing 0 of 1 service; ") == true)
        #expect(rig.status?.hasSuffix("0 of 1 BGP session up") == true)
        let peering = try #require(rig.peerings.first)
        rig.send(.peering(.session(peering, .failed(.unreachable("Connection refused")))))
        #expect(rig.records.contains(.peeringFailed))
        let problem = "no BGP session with 192.168.1.1 (AS 64513): cannot connect: Connection refused"
        #expect(rig.status?.hasPrefix(problem) == true)
        #expect(rig.node.overview(at: rig.now).problems.contains(problem))
        rig.send(.peering(.session(peering, .down(.bfdDown))))
        #expect(rig.records.last == .peeringDown)
    }

    @Test func theOverviewShowsTheAdvertisingNodes() {
        var rig = Self.rig()
        let service = rig.node.overview(at: rig.now).services.first
        #expect(service?.addresses.first?.owner == nil)
        #expect(service?.addresses.first?.advertisers == ["pi1"])
        #expect(service?.problem == "only node \"pi1\" can announce it by BGP, and no BGP session is up there")
        rig.send(.pools(Self.pools(peers: []), from: .file))
        let lone = rig.node.overview(at: rig.now).services.first
        #expect(lone?.addresses.first?.advertisers == [])
        #expect(lone?.problem == "its pool uses BGP, but no BGP peer is configured")
    }

    // MARK: A restart

    /// The API server may be unreachable meanwhile.
    @Test func theNextDaemonAdvertisesTheSameRoutesBeforeItReachesTheAPIServer() throws {
        var old = Self.rig()
        old.send(.restart)
        let handovers = old.directives.compactMap { if case .bequeath(let left) = $0 { left } else { nil } }
        let left = try #require(handovers.last)
        #expect(left.routed?.addresses == [ip("10.9.0.0")])
        var rig = Rig(handover: left, at: old.now.advanced(by: .seconds(1)))
        rig.send(.pools(Self.pools(), from: .file))
        #expect(rig.bgpDirectives == [.with(old.peerings), .routes([prefix("10.9.0.0/32"): PeerPaths(Path())])])
        rig.pass(.seconds(300))
        rig.send(.restart)
        let again = rig.directives.compactMap { if case .bequeath(let left) = $0 { left.routed } else { nil } }
        #expect(again.last == left.routed, "it passes that on")
        rig = Rig(handover: left, at: old.now.advanced(by: .seconds(1)))
        rig.send(.pools(Self.pools(), from: .file))
        rig.put(.named("web", ingress: ["10.9.0.0"]))
        rig.putEndpoints("web", on: ["pi1"])
        rig.clear()
        rig.sync()
        rig.pass(.seconds(1))
        #expect(rig.bgpDirectives.isEmpty, "all is as before")
        rig.delete("web")
        #expect(rig.bgpDirectives == [.change([prefix("10.9.0.0/32"): nil])])
    }

    @Test func aRouteThatTheListsDoNotConfirmIsWithdrawn() {
        let routed = RestartHandover.Routed(addresses: [ip("10.9.0.0")], labels: [:], nodeAddresses: [])
        var rig = Rig(handover: RestartHandover(claims: [], routed: routed, leftAt: .zero))
        rig.send(.pools(Self.pools(), from: .file))
        #expect(rig.advertisedRoutes == [prefix("10.9.0.0/32"): Path()])
        rig.sync()
        rig.pass(.seconds(1))
        #expect(rig.advertisedRoutes == [:])
    }

    // MARK: Shutdown

    @Test func gracefulShutdownIsAdvertisedBeforeTheSessionsClose() {
        var rig = Self.rig()
        rig.clear()
        rig.send(.stop)
        #expect(
            rig.bgpDirectives == [.routes([prefix("10.9.0.0/32"): PeerPaths(Path(communities: [.gracefulShutdown]))])])
        rig.send(.gossip(.hasLeft))
        rig.pass(.milliseconds(100))
        #expect(rig.bgpDirectives.last == .end(text: "lbd on pi1 has been stopped"))
        #expect(!rig.directives.contains(.exit))
        rig.send(.peering(.ended))
        rig.pass(.milliseconds(1))
        #expect(rig.directives.last == .exit)
    }

    @Test func aRestartDoesNotWithdrawTheRoutes() {
        var rig = Self.rig()
        rig.clear()
        rig.send(.restart)
        #expect(rig.bgpDirectives == [.pause])
        #expect(rig.directives.last == .exit)
    }
}

extension Rig {
    fileprivate var bgpDirectives: [BGPDirective] {
        directives.compactMap { if case .speak(let speaking) = $0 { speaking } else { nil } }
    }

    /// The routes of a router that has received all updates, and that no advertisement names.
    fileprivate var advertisedRoutes: [Prefix: Path]? {
        advertisedRoutes(to: Peer(localASN: 1, peerASN: 2, address: ip("192.168.1.1")))
    }

    /// The routes as `peer` has them.
    fileprivate func advertisedRoutes(to peer: Peer) -> [Prefix: Path]? {
        bgpDirectives.reduce(into: nil) { told, speaking in
            switch speaking {
            case .routes(let routes): told = routes.compactMapValues { $0.path(for: peer) }
            case .change(let changes): for (prefix, paths) in changes { told?[prefix] = paths?.path(for: peer) }
            case .with, .end, .pause: break
            }
        }
    }

    fileprivate var peerings: [Peering] {
        bgpDirectives.reduce(into: []) { peerings, speaking in if case .with(let fresh) = speaking { peerings = fresh }
        }
    }
}

/// Parses an address literal, and traps if it is invalid.
private func ip(_ text: String) -> IPAddress {
    guard let address = IPAddress(text) else { preconditionFailure("\(text) is no address") }
    return address
}

/// Parses a prefix literal, and traps if it is invalid.
private func prefix(_ text: String) -> Prefix {
    guard let prefix = Prefix(text) else { preconditionFailure("\(text) is no prefix") }
    return prefix
}

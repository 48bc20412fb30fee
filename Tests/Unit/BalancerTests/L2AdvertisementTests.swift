import KubeWatch
import Testing
import Wire

@testable import Balancer
@testable import Membership

/// L2Advertisements select the nodes and interfaces that announce a pool's addresses.
@Suite struct L2AdvertisementTests {
    private static let address = "192.168.1.240"
    private static let here = LabelSelector(requirements: [.init(key: "room", comparison: .isIn, values: ["here"])])

    private static func pools(_ advertisements: L2Advertisement...) -> Pools {
        var pools = Rig.pool
        pools.pools[0].l2Advertisements = advertisements
        return pools
    }

    /// A leader with the Service `a`, whose address it announces if the advertisements allow it. The node pi2 is a
    /// member too.
    private static func rig(_ advertisement: L2Advertisement, presence: String = "192.168.1.12/24") -> Rig {
        var rig = Rig.leader(pools: pools(advertisement))
        rig.send(Group.member("pi2", attributes: presence))
        rig.put(.named("a"))
        rig.putEndpoints("a", on: ["pi1", "pi2"])
        rig.pass(.seconds(3))
        return rig
    }

    private static func label(_ rig: inout Rig, _ node: String) {
        rig.send(.change(.upserted(.node(Node(metadata: rig.meta("", node), labels: ["room": "here"])))))
        rig.pass(.seconds(3))
    }

    private static func owner(_ rig: Rig) -> String? { IPAddress(address).flatMap { rig.node.owner(of: $0) } }

    private static func problem(_ rig: Rig) -> String? { rig.node.overview(at: rig.now).services.first?.problem }

    @Test func onlyTheSelectedNodesAnnounce() {
        var rig = Self.rig(L2Advertisement(nodeSelectors: [Self.here]))
        #expect(rig.announcedAddresses.isEmpty && Self.owner(rig) == nil)
        #expect(Self.problem(rig)?.hasPrefix("no L2Advertisement of its pool selects both this Service") == true)
        Self.label(&rig, "pi1")
        #expect(rig.announcedAddresses.count == 1 && Self.owner(rig) == "pi1" && Self.problem(rig) == nil)
    }

    /// Each node publishes which of the chosen interfaces it has.
    @Test func aNodeWithoutTheInterfaceIsNoCandidate() throws {
        let rig = Self.rig(L2Advertisement(interfaces: ["eth0"]))
        #expect(Self.owner(rig) == "pi1" && rig.node.ownAttributes.text.contains(",@eth0,"))
        let other = Self.rig(L2Advertisement(interfaces: ["wlan0"]), presence: "192.168.1.12/24,@wlan0")
        #expect(
            Self.owner(other) == "pi2" && other.announcedAddresses.isEmpty
                && other.node.ownAttributes.chosenInterfaces.isEmpty)
    }

    @Test func theAddressIsAnnouncedOnTheChosenInterface() throws {
        let address = try #require(IPAddress(Self.address))
        var wireless = Rig.link(3, "wlan0", "192.168.1.21/24")
        wireless.isWireless = true
        let networks = LocalNetworks([Rig.link(), wireless, Rig.link(4, "eth1", "10.0.0.1/24")])
        #expect(networks.announcingInterfaces(for: address, among: nil) == [2])
        #expect(networks.announcingInterfaces(for: address, among: ["wlan0", "eth1"]) == [3])
        #expect(networks.announcingInterfaces(for: address, among: ["eth1"]) == [4])
        #expect(networks.announcingInterfaces(for: address, among: ["eth7"]) == [])

        var rig = Rig.leader(pools: Self.pools(L2Advertisement(interfaces: ["wlan0"])), links: [Rig.link(), wireless])
        rig.put(.named("a"))
        rig.putEndpoints("a", on: ["pi1"])
        #expect(rig.claims == [ScopedAddress(address, on: 3)])
    }

    /// One advertisement that selects the Service is enough.
    @Test func anAdvertisementCanSelectServices() {
        var rig = Rig.leader(pools: Self.pools(L2Advertisement(serviceSelectors: [Self.here])))
        rig.put(.named("a"))
        rig.putEndpoints("a", on: ["pi1"])
        #expect(rig.address(of: "a") == Self.address && rig.announcedAddresses.isEmpty)
        rig.change("a") { $0.labels = ["room": "here"] }
        #expect(rig.announcedAddresses.count == 1)
        rig.change("a") { $0.labels = [:] }
        #expect(rig.announcedAddresses.isEmpty)
        rig.send(.pools(Self.pools(L2Advertisement(serviceSelectors: [Self.here]), L2Advertisement()), from: .file))
        #expect(rig.announcedAddresses.count == 1)
    }

    /// The weights of all preferences that match count; the order of the address decides among equals.
    @Test func preferredNodesComeFirst() throws {
        let first = try #require(Election.sortedByHash(["pi1", "pi2"], for: Self.address).first)
        let other = first == "pi1" ? "pi2" : "pi1"
        let preferences = [L2Advertisement.Preference(weight: 10, selector: Self.here)]
        var rig = Rig.leader(pools: Self.pools(L2Advertisement(preferences: preferences)))
        rig.send(Group.member("pi2"))
        Self.label(&rig, other)
        rig.put(.named("a"))
        rig.putEndpoints("a", on: ["pi1", "pi2"])
        #expect(Self.owner(rig) == other)
    }
}

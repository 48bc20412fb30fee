import Model
import Testing

@testable import Config
@testable import KubeWatch
@testable import YAMLParser

/// A mistake in one part of the pools leaves that part as it was, or out, and the rest comes into force.
@Suite struct RightPoolsTests {
    private static func read(_ text: String, after right: inout RightPools) throws -> (names: [String], told: [String])
    {
        let reading = try right.read(Array(text.utf8), file: "F") { _ in }
        return (reading.pools.pools.map(\.name), reading.problems.map(\.problem))
    }

    private static func pools(_ pools: (name: String, addresses: String)...) -> String {
        "address-pools:\n"
            + pools.map { "- name: \($0.name)\n  protocol: layer2\n  addresses: [\($0.addresses)]\n" }.joined()
    }

    // MARK: A file, or the ConfigMap

    @Test func aPoolWithAMistakeIsLeftOutOrStaysAsItWas() throws {
        let new = Self.pools(("attic", "10.0.0.0/24"), ("cellar", "10.0.1.9-10.0.1.1"), ("shed", "10.0.2.0/24"))
        let mistake =
            "F:7:15: error: the range \"10.0.1.9-10.0.1.1\" is reversed: write 10.0.1.1-10.0.1.9: the pool \"cellar\""
        var right = RightPools()
        #expect(try Self.read(new, after: &right) == (["attic", "shed"], ["\(mistake) is ignored"]))
        _ = try Self.read(Self.pools(("attic", "10.0.0.0/24"), ("cellar", "10.0.1.0/28")), after: &right)
        let reading = try right.read(Array(new.utf8), file: "F") { _ in }
        #expect(reading.pools.pools.map(\.name) == ["attic", "cellar", "shed"])
        #expect(reading.pools.pools[1].ranges.map(\.count) == [16])
        #expect(reading.problems.map(\.problem) == ["\(mistake) keeps its previous settings"])
        // What the mirror gets is right in itself, for the next start.
        #expect(
            try PoolsReader.read(Array(reading.text.utf8), file: "M").pools.map(\.name) == ["attic", "cellar", "shed"])
    }

    @Test func aRouterWithAMistakeCostsNoPool() throws {
        let text = Self.pools(("attic", "10.0.0.0/24")) + "peers:\n- peer-address: 10.0.0.1\n  peer-asn: 64512\n"
        var right = RightPools()
        let (names, told) = try Self.read(text, after: &right)
        #expect(names == ["attic"] && told.count == 1 && told[0].hasSuffix("the peer \"10.0.0.1\" is ignored"))
        _ = try Self.read(text + "  my-asn: 64513\n", after: &right)
        let reading = try right.read(Array(text.utf8), file: "F") { _ in }
        #expect(reading.pools.peers.map(\.localASN) == [64513])
    }

    /// The pool that needs the community's name has the next mistake.
    @Test func aCommunityWithAMistakeCostsThePoolsThatUseIt() throws {
        var text = Self.pools(("attic", "10.0.0.0/24"))
        text += "- name: far\n  protocol: bgp\n  addresses: [10.1.0.0/24]\n"
        text += "  bgp-advertisements: [{communities: [slow]}]\n"
        text += "bgp-communities: {slow: 64512.1, fast: \"64512:2\"}\n"
        var right = RightPools()
        let (names, told) = try Self.read(text, after: &right)
        #expect(names == ["attic"])
        #expect(told.map { $0.hasSuffix("the community \"slow\" is ignored") } == [true, false])
        #expect(told.last?.hasSuffix("the pool \"far\" is ignored") == true)
    }

    /// Where nothing tells which part is meant, the whole text is refused, as before.
    @Test(arguments: [
        "address-pool: []\n", "address-pools: [", "peers: 3\n" + pools(("attic", "10.0.0.0/24")),
        pools(("attic", "10.0.0.0")),
    ])
    func theRestIsRefusedAsAWhole(text: String) {
        var right = RightPools()
        #expect(throws: ConfigurationError.self) { try Self.read(text, after: &right) }
    }

    // MARK: Custom resources

    private static func resource(_ kind: Kind, _ name: String, _ spec: String) -> CustomResource {
        let manifest =
            "apiVersion: metallb.io/v1beta1\nkind: \(kind.rawValue)\nmetadata: {name: \(name), namespace: lb}\nspec: \(spec)\n"
        let metadata = ObjectMeta(key: ObjectKey(namespace: "lb", name: name))
        return CustomResource(kind: kind, metadata: metadata, manifest: manifest)
    }

    private static let attic = resource(.ipAddressPool, "attic", "{addresses: [10.0.0.0/24]}")
    private static let all = resource(.l2Advertisement, "all", "{interfaces: [eth0]}")

    private static func read(
        _ resources: [CustomResource], after right: inout RightPools
    ) throws -> (RightPools.Reading, [String]) {
        var warnings: [String] = []
        let reading = try right.read(resources, file: "F") { warnings.append("\($0)") }
        return (reading, warnings)
    }

    /// MetalLB 0.15 and later store such a key in every BGPPeer, which cost all pools.
    @Test func aKeyThatLbdDoesNotKnowIsAWarning() throws {
        let peer = Self.resource(
            .bgpPeer, "router", "{myASN: 64512, peerASN: 64513, peerAddress: 10.0.0.1, peerASNs: 3}")
        var right = RightPools()
        let (reading, warnings) = try Self.read([Self.attic, Self.all, peer], after: &right)
        #expect(reading.pools.pools.count == 1 && reading.pools.peers.map(\.peerASN) == [64513])
        #expect(
            warnings == ["BGPPeer lb/router: warning: unknown key \"peerASNs\" in the spec of a BGPPeer is ignored"]
                && reading.problems.isEmpty)
    }

    @Test func anObjectWithAMistakeStaysAsItWas() throws {
        var right = RightPools()
        _ = try Self.read([Self.attic, Self.all], after: &right)
        let wrong = Self.resource(.l2Advertisement, "all", "{interfaces: eth0}")
        // Its name comes first, and it takes addresses that the other pool has.
        let greedy = Self.resource(.ipAddressPool, "a", "{addresses: [10.0.0.0/16]}")
        let (reading, _) = try Self.read([greedy, Self.attic, wrong], after: &right)
        #expect(reading.pools.pools.map(\.name) == ["attic"])
        #expect(reading.pools.pools[0].l2Advertisements.map(\.interfaces) == [["eth0"]])
        let told = reading.problems.map(\.problem)
        #expect(told.count == 2)
        #expect(told.contains { $0.hasPrefix("IPAddressPool lb/a: error: ") && $0.hasSuffix(": it is ignored") })
        #expect(
            told.contains {
                $0.hasPrefix("L2Advertisement lb/all: ") && $0.hasSuffix(": it keeps its previous settings")
            })
        #expect(Set(reading.problems.compactMap(\.object?.metadata.key.name)) == ["a", "all"])
    }

    /// The daemon starts anew while the mistake is there: the mirror has what was right.
    @Test func whatWasRightOutlastsARestart() throws {
        var right = RightPools()
        let (before, _) = try Self.read([Self.attic, Self.all], after: &right)
        let mirror = Mirror.contents(of: Mirror.text(of: before.pools, manifests: before.text), origin: "resources")
        right = RightPools()
        _ = try right.read(mirror, file: "pools.yaml") { _ in }
        let wrong = Self.resource(.ipAddressPool, "attic", "{addresses: [10.0.0.9-10.0.0.1]}")
        let (after, _) = try Self.read([wrong, Self.all], after: &right)
        #expect(after.pools == before.pools && after.problems.count == 1)
    }

    @Test func theMirrorKeepsTheDHCPPoolOfATextWithAMistake() throws {
        var right = RightPools()
        let text = Self.pools(("home", "dhcp"), ("cellar", "10.0.1.9-10.0.1.1"))
        let reading = try right.read(Array(text.utf8), file: "F") { _ in }
        let mirrored = try PoolsReader.read(Mirror.contents(of: reading.text, origin: "ConfigMap lb/c"), file: "M")
        #expect(mirrored == reading.pools && mirrored.keptBesideResources.map(\.isLeased) == [true])
    }

    /// Earlier releases skip these comments, and find the rest as they wrote it.
    @Test func theMirrorHasThePoolsBesideTheResources() throws {
        var right = RightPools()
        let (resources, _) = try Self.read([Self.attic, Self.all], after: &right)
        let configMap = try PoolsReader.read(Array(Self.pools(("attic", "dhcp")).utf8), file: "F")
        let both = resources.pools.addingConfigMapPools(configMap.keptBesideResources)
        let alone = Mirror.text(of: resources.pools, manifests: resources.text)
        let text = Mirror.text(alone, beside: both.keptBesideResources)
        #expect(
            text.hasPrefix(alone) && text.dropFirst(alone.count).split(separator: "\n").allSatisfy { $0.first == "#" })
        let mirror = Mirror.contents(of: text, origin: "resources")
        #expect(try PoolsReader.read(mirror, file: "M") == both && both.pools.map(\.name) == ["attic", "attic-dhcp"])
        let sources = Mirror.sources(of: mirror)
        #expect(sources.resources == resources.text && sources.configMap?.contains("\"attic-dhcp\"") == true)
    }

    @Test func onlyAMirrorHasSources() {
        let text = Self.pools(("home", "dhcp"))
        #expect(Mirror.sources(of: Mirror.contents(of: text, origin: "ConfigMap lb/c")) == (text, nil))
        #expect(Mirror.sources(of: Array(text.utf8)) == (nil, nil))
    }

    @Test func withoutAnyRightPoolAllIsRefused() {
        var right = RightPools()
        let wrong = Self.resource(.ipAddressPool, "attic", "{addresses: [home]}")
        #expect(throws: ConfigurationError.self) { try Self.read([wrong, Self.all], after: &right) }
    }
}

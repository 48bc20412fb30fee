import Model
import Testing

@testable import Config
@testable import KubeWatch

/// MetalLB's custom resources in the cluster.
@Suite struct ClusterManifestsTests {
    private static func resource(_ kind: Kind, _ name: String, _ spec: String) -> Change {
        let manifest =
            "apiVersion: metallb.io/v1beta1\nkind: \(kind.rawValue)\nmetadata: {name: \(name)}\nspec: \(spec)\n"
        let metadata = ObjectMeta(key: ObjectKey(namespace: "lb", name: name))
        return .upserted(.resource(CustomResource(kind: kind, metadata: metadata, manifest: manifest)))
    }

    private static let pool = resource(.ipAddressPool, "default", "{addresses: [192.168.1.240-192.168.1.250]}")
    private static let advertisement = resource(.l2Advertisement, "home", "{}")

    private static func manifests(_ changes: [Change]) -> ClusterManifests {
        var manifests = ClusterManifests()
        for change in changes + Kind.custom.map({ .synced($0) }) { manifests.apply(change) }
        #expect(manifests.isComplete)
        return manifests
    }

    @Test func theyMeanWhatAFileWithThemMeans() throws {
        let text = Self.manifests([Self.advertisement, Self.pool]).activeResources.text
        #expect(
            try PoolsReader.read(Array(text.utf8), file: "F") == WrappedPoolsTests.read(WrappedPoolsTests.text).pools)
    }

    @Test func withoutAPoolThereIsNothing() {
        #expect(Self.manifests([Self.advertisement]).activeResources.isEmpty)
        let key = ObjectKey(namespace: "lb", name: "default")
        let deleted = Self.manifests([Self.pool, Self.advertisement, .deleted(.ipAddressPool, key)])
        #expect(deleted.activeResources.isEmpty)
    }

    @Test func aLineBelongsToItsResource() {
        let resources = Self.manifests([Self.pool, Self.advertisement]).activeResources
        let lines = resources.text.split(separator: "\n")
        #expect(lines.count == 9)
        let names = (1...9).map { resources.resource(atLine: $0)?.metadata.key.name }
        #expect(names == Array(repeating: "default", count: 5) + Array(repeating: "home", count: 4))
        #expect(resources.resource(atLine: 11) == nil)
    }

    @Test func aRefusalIsAnAnswer() {
        var manifests = ClusterManifests()
        for kind in Kind.custom.dropFirst() { manifests.apply(.synced(kind)) }
        #expect(!manifests.isAnswered)
        manifests.apply(.forbidden(Kind.custom[0], message: "no"))
        #expect(manifests.isAnswered && !manifests.isComplete)
    }

    /// The mirror has the resources too, in comments: the form that every release reads has no words for all of them.
    /// Once the file is no mirror any more, an edit of that form counts.
    @Test func theMirrorHasTheResourcesThemselves() throws {
        let manifests = """
            apiVersion: metallb.io/v1beta1
            kind: IPAddressPool
            metadata: {name: "#1"}
            spec: {addresses: [10.0.0.0/24]}
            ---
            apiVersion: metallb.io/v1beta1
            kind: L2Advertisement
            metadata: {name: all}
            spec: {interfaces: [eth0]}

            """
        let pools = try WrappedPoolsTests.read(manifests).pools
        #expect(pools.pools[0].l2Advertisements.map(\.interfaces) == [["eth0"]])
        let bytes = Mirror.contents(of: Mirror.text(of: pools, manifests: manifests), origin: "resources")
        let text = String(decoding: bytes, as: UTF8.self)
        #expect(try WrappedPoolsTests.read(text).pools == pools)
        let edited = text.replacingOccurrences(of: "10.0.0.0-10.0.0.255", with: "10.0.0.0-10.0.0.9")
        #expect(edited != text)
        let read = try WrappedPoolsTests.read(edited).pools.pools[0]
        #expect(read.ranges.map(\.count) == [10] && read.l2Advertisements == [L2Advertisement()])
    }

    /// The mirror has the form that every release reads. It has no words for selectors.
    @Test func theMirrorHasTheSamePools() throws {
        var pools = try WrappedPoolsTests.read(WrappedPoolsTests.text).pools
        pools.pools[0].isAutoAssigned = false
        pools.pools[0].avoidsBuggyIPs = true
        #expect(try WrappedPoolsTests.read(pools.configuration).pools == pools)
        pools.pools[0].isAutoAssigned = true
        pools.pools[0].allocation = ServiceAllocation(namespaces: ["web"])
        #expect(try WrappedPoolsTests.read(pools.configuration).pools.pools.map(\.isAutoAssigned) == [false])
    }
}

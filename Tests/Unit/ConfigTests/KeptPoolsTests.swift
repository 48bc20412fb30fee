import Foundation
import Model
import Testing

@testable import Config
@testable import YAMLParser

/// Pools as people have them in their repositories, and as the API server stores them.
@Suite struct KeptPoolsTests {
    private static let inline = "configInline:\n" + WrappedPoolsTests.indented

    /// Flux, k3s and Argo CD have the values of MetalLB's chart in objects of their own, some of them as a text.
    @Test(arguments: [
        "apiVersion: helm.toolkit.fluxcd.io/v2beta1\nkind: HelmRelease\nspec:\n  values:\n    " + inline,
        "apiVersion: helm.cattle.io/v1\nkind: HelmChart\nspec:\n  chart: metallb\n  valuesContent: |-\n    " + inline,
        "apiVersion: argoproj.io/v1alpha1\nkind: Application\nspec:\n  source:\n    helm:\n      values: |\n        "
            + "speaker: {}\n        configInline:\n"
            + WrappedPoolsTests.indented.replacingOccurrences(of: "      ", with: "          "),
        // `kubectl get configmaps -o yaml` in MetalLB's namespace.
        "apiVersion: v1\nkind: List\nitems:\n- kind: ConfigMap\n  data: {ca.crt: \"…\"}\n- kind: ConfigMap\n  data:\n    config: |\n"
            + WrappedPoolsTests.indented,
    ])
    func whatIsAroundTheChartsValuesDoesNotMatter(text: String) throws {
        #expect(try WrappedPoolsTests.read(text).pools == WrappedPoolsTests.read(WrappedPoolsTests.text).pools)
    }

    private static func object(_ kind: String, _ name: String, _ spec: String) -> String {
        "apiVersion: metallb.io/v1beta1\nkind: \(kind)\nmetadata: {name: \(name)}\nspec: {\(spec)}\n---\n"
    }

    private static func peer(_ name: String, _ rest: String = "") -> String {
        object("BGPPeer", name, "myASN: 64601, peerASN: 64600, peerAddress: 192.168.44.1" + rest)
    }

    private static let pool = object("IPAddressPool", "cellar", "addresses: [192.168.45.0/27]")

    /// MetalLB 0.15 and later store both keys in every BGPPeer.
    @Test func aRouterIsReadAsItIsStored() throws {
        let text = Self.pool + Self.peer("attic", ", disableMP: false, dualStackAddressFamily: false, peerPort: 179")
        let (pools, _) = try WrappedPoolsTests.read(text)
        #expect(pools.peers.count == 1)
    }

    /// MetalLB has three times the keepalive time then.
    @Test(arguments: [("5s", 15), ("2m0s", 360)]) func theKeepaliveTimeAloneMakesTheHoldTime(
        text: String, seconds: UInt16
    ) throws {
        let peers = try WrappedPoolsTests.read(Self.peer("attic", ", keepaliveTime: \(text)")).pools.peers
        #expect(peers.map(\.holdTimeSeconds) == [seconds])
    }

    /// The router would end one of the two sessions.
    @Test func ofTwoRoutersThatDifferInTheirNamesOneCounts() throws {
        let advertisement = Self.object("BGPAdvertisement", "all", "peers: [twin]")
        let (pools, warnings) = try WrappedPoolsTests.read(
            Self.pool + Self.peer("attic") + Self.peer("twin") + advertisement)
        #expect(pools.peers.map(\.resourceName) == ["attic"] && warnings.isEmpty)
        #expect(pools.pools[0].advertisements.map(\.peers) == [["attic"]])
    }

    @Test func aPriorityMayBeNegative() throws {
        let text = Self.object("IPAddressPool", "a", "addresses: [10.0.0.0/24], serviceAllocation: {priority: -1}")
        #expect(try WrappedPoolsTests.read(text).pools.pools[0].allocation?.priority == -1)
    }

    /// It is in another file, or misspelt.
    @Test func aPoolThatIsNotThereIsTold() throws {
        let advertisement = Self.object("L2Advertisement", "all", "ipAddressPools: [celar]")
        #expect(try WrappedPoolsTests.read(advertisement).warnings.isEmpty)
        let warnings = try WrappedPoolsTests.read(Self.pool + advertisement).warnings
        #expect(warnings.contains { $0.hasSuffix("there is no IPAddressPool \"celar\"") })
    }

    @Test(arguments: [
        (
            pool.replacingOccurrences(of: "---\n", with: "") + object("L2Advertisement", "a", ""),
            "F:5:1: error: key \"apiVersion\" is given twice, first at 1:1: another object begins here: write a line \"---\" before it"
        ),
        (
            "address-pools:\n{% for range in ranges %}\n- {{ range }}\n",
            "F:2:1: error: this is a template (it contains \"{%\"): render it first, for example with Helm or Ansible"
        ),
        (
            object("Community", "a", "communities: [{name: quiet, value: '1:1'}]")
                + object("Community", "b", "communities: [{name: quiet, value: '1:2'}]"),
            "F:9:22: error: another community is already named \"quiet\": names must be unique"
        ),
    ])
    func theAdviceFits(text: String, line: String) {
        #expect { try WrappedPoolsTests.read(text) } throws: { "\($0)" == line }
    }

    // MARK: Several files

    private static func check(_ files: [String: String]) throws -> (pools: [Pools], mistakes: String) {
        let folder = FileManager.default.temporaryDirectory.appendingPathComponent("lbd-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        for (name, text) in files { try Data(text.utf8).write(to: folder.appendingPathComponent(name)) }
        var (pools, mistakes): ([Pools], [String]) = ([], [])
        for text in PoolsSearch([folder.path]).texts {
            do {
                pools.append(try text.pools { mistakes.append("\($0)") })
            } catch {
                mistakes.append("\(error)")
            }
        }
        return (pools, mistakes.joined(separator: "\n").replacingOccurrences(of: folder.path + "/", with: ""))
    }

    @Test func theFilesOfAFolderAreReadTogether() throws {
        let advertisement = Self.object("L2Advertisement", "all", "ipAddressPools: [cellar]")
        let (pools, mistakes) = try Self.check(["1.yaml": Self.pool, "2.yml": advertisement, "README": "- ["])
        #expect(pools.count == 1 && pools[0].pools[0].l2Advertisements.count == 1 && mistakes.isEmpty)
    }

    @Test func aMistakeIsToldAtItsPlaceInItsFile() throws {
        let (_, mistakes) = try Self.check([
            "1.yaml": "# Ours\n" + Self.pool,
            "2.yaml": Self.object("IPAddressPool", "b", "addresses: [192.168.45.0/28]"),
        ])
        #expect(
            mistakes
                == "2.yaml:4:20: error: \"192.168.45.0/28\" overlaps \"192.168.45.0/27\" of the pool \"cellar\" at line 5 of "
                + "1.yaml: each address may appear only once, in one pool")
    }

    @Test func aWholeConfigurationIsReadAlone() throws {
        let (pools, mistakes) = try Self.check(["1.yaml": WrappedPoolsTests.text, "2.yaml": Self.pool])
        #expect(pools.map(\.pools.count) == [1, 1] && !mistakes.contains("error"))
    }
}

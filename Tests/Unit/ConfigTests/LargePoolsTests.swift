import Model
import TestTier
import Testing

@testable import Config
@testable import YAMLParser

/// The limits of pools, and texts whose reading could take very long.
@Suite struct LargePoolsTests {
    private static let home = "address-pools:\n- {name: home, protocol: layer2, addresses: [192.168.2.128/25]}\n"

    private static func list(_ count: Int, _ item: (Int) -> String) -> String {
        "[" + (0..<count).map(item).joined(separator: ", ") + "]"
    }

    private static func objects(_ count: Int, _ kind: String, spec: (Int) -> String = { _ in "{}" }) -> String {
        (0..<count).map {
            "{apiVersion: metallb.io/v1beta1, kind: \(kind), metadata: {name: n\($0)}, spec: \(spec($0))}\n---\n"
        }.joined()
    }

    private static func pools(_ count: Int) -> String {
        objects(count, "IPAddressPool") { "{addresses: [10.\($0 / 256).\($0 % 256).0/24]}" }
    }

    private func mistakes(_ text: String) -> [String] {
        do {
            _ = try PoolsReader.read(Array(text.utf8), file: "F")
            return []
        } catch {
            return error.diagnostics.map(\.description)
        }
    }

    /// The names of the parts that are left out; nil if the whole text is refused.
    private func leftOut(_ text: String) -> [String?]? {
        try? PoolsReader.readRight(Array(text.utf8), file: "F").mistakes.map(\.part.name)
    }

    @Test func aPoolsNameIsAsLongAsAnObjects() {
        let text = { (count: Int) in Self.home.replacing("home", with: String(repeating: "x", count: count)) }
        #expect(mistakes(text(253)).isEmpty)
        #expect(mistakes(text(254)) == ["F:2:10: error: the name has 254 bytes, but the limit is 253: shorten it"])
    }

    @Test(arguments: [
        "- {name: b, name: b, protocol: layer2, addresses: [10.0.0.0/8]}\n",
        "- !pool {name: b, protocol: layer2, addresses: [10.0.0.0/8]}\n",
        "- &b {name: b, protocol: layer3, addresses: [10.0.0.0/8]}\n- *b\n",
    ])
    func aMistakeThatOutlastsItsPartRefusesTheText(pool: String) {
        #expect(leftOut(Self.home + pool) == nil)
    }

    @Test func atMostAHundredPartsAreLeftOut() {
        let text = { (count: Int) in Self.home + (0..<count).map { "- {name: p\($0), protocol: layer2}\n" }.joined() }
        #expect(leftOut(text(100))?.count == 100)
        #expect(leftOut(text(101)) == nil)
    }

    @Test func aMirrorInAMirrorIsAComment() {
        #expect(mistakes(String(repeating: "#| ", count: 20_000) + "\n" + Self.home).isEmpty)
    }

    @Test func messagesAreShortAndFew() throws {
        let long = String(repeating: "x", count: 5_000)
        let text = """
            bgp-communities: {? \(long)a: [], ? \(long)b: "1:1"}
            bfd-profiles: [{name: \(long)}]
            peers: [{bfd-profile: other, node-selectors: [{match-labels: {? \(long): []}}]}]
            address-pools: [{name: a, protocol: bgp, bgp-advertisements: [{communities: [other]}]}]
            """
        let all = mistakes(text) + mistakes("a: *\(long)")
        #expect(all.count > 5 && all.allSatisfy { $0.utf8.count < 400 })
        var warnings: [String] = []
        _ = try PoolsReader.read(Array(Self.pools(300).utf8), file: "F") { warnings.append($0.message) }
        #expect(warnings.count == 101 && warnings.last == "more warnings are not shown")
    }

    @Test func theLargestSelectorsAreLeftOut() {
        let text = { (count: Int) in
            let values = Self.list(count) { "v\($0)" }
            let large = "{matchExpressions: [{key: k, operator: In, values: \(values)}]}"
            return Self.pools(1)
                + Self.objects(2, "L2Advertisement") { "{nodeSelectors: [\($0 == 0 ? large : "{}")]}" }
        }
        #expect(leftOut(text(9_999)) == [])
        #expect(leftOut(text(10_000)) == ["n0"])
    }

    @Test(.slow, arguments: ["L2Advertisement", "BGPAdvertisement"])
    func advertisementsCountForEachPool(kind: String) {
        #expect(leftOut(Self.pools(1) + Self.objects(257, kind)) == ["n256"])
        #expect(mistakes(Self.pools(400) + Self.objects(100, kind)).isEmpty)
        let told = mistakes(Self.pools(500) + Self.objects(100, kind))
        #expect(told.count == 1 && told.allSatisfy { $0.contains("more than 500000 values") })
    }

    @Test func whatTheLoopGoesThroughIsLimited() {
        let peers = Self.list(1_001) { "{my-asn: 1, peer-asn: \($0 + 1), peer-address: 10.0.0.1}" }
        #expect(leftOut(Self.home + "peers: \(peers)") == ["10.0.0.1"])
        let routes = Self.list(257) { _ in "~" }
        let pool = "- {name: b, protocol: bgp, addresses: [10.0.0.0/8], bgp-advertisements: \(routes)}"
        #expect(leftOut(Self.home + pool) == ["b"])
        let hosts = Self.list(257) { "\"::\($0 + 1)/128 of eth0\"" }
        #expect(leftOut(Self.home + "- {name: h, protocol: layer2, addresses: \(hosts)}") == ["h"])
    }

    @Test func patternsThatGrowExponentiallyAreRefused() {
        #expect(RegularExpression.problem(of: "^(eth[0-9]+|en([a-z]+[0-9]+)+|wlan[0-9]+|br[0-9]+)$") == nil)
        #expect(RegularExpression.problem(of: "a" + String(repeating: "+", count: 30)) != nil)
        #expect(RegularExpression.problem(of: "(((((a)+)+)+)+)+") != nil)
        #expect(RegularExpression.problem(of: "(|)(\\1\\1)*") != nil)
    }
}

import Model
import Testing

@testable import Config

/// What the fields of MetalLB's custom resources for layer 2 mean.
@Suite struct ResourceReaderTests {
    private static func manifest(_ kind: String, _ metadata: String, _ spec: String) -> String {
        "apiVersion: metallb.io/v1beta1\nkind: \(kind)\nmetadata: {\(metadata)}\nspec: \(spec)\n---\n"
    }

    private static func pool(_ name: String, _ octet: Int, _ more: String = "", labels: String = "") -> String {
        let metadata = "name: \(name)" + (labels.isEmpty ? "" : ", labels: {\(labels)}")
        return manifest("IPAddressPool", metadata, "{addresses: [10.0.\(octet).0/24]\(more)}")
    }

    private static func selector(_ key: String, _ comparison: LabelSelector.Operator, _ values: String...)
        -> LabelSelector
    {
        LabelSelector(requirements: [.init(key: key, comparison: comparison, values: values)])
    }

    @Test func aPoolMayBeForCertainServices() throws {
        let allocation = """
            , serviceAllocation: {priority: 50, namespaces: [web, api], namespaceSelectors: [{matchLabels: {team: a}}],
              serviceSelectors: [{matchExpressions: [{key: tier, operator: NotIn, values: [db]}]}]}
            """
        let advertisement = Self.manifest("L2Advertisement", "name: all", "{}")
        let text = Self.pool("a", 1, allocation) + Self.pool("b", 2, ", serviceAllocation: {}") + Self.pool("c", 3)
        let pools = try WrappedPoolsTests.read(text + advertisement).pools.pools
        #expect(
            pools.map(\.allocation) == [
                ServiceAllocation(
                    priority: 50, namespaces: ["web", "api"], namespaceSelectors: [Self.selector("team", .isIn, "a")],
                    serviceSelectors: [Self.selector("tier", .notIn, "db")]),
                ServiceAllocation(), nil,
            ])
    }

    @Test func aMisspeltKeyIsOneMistake() {
        let text = Self.manifest("IPAddressPool", "name: a", "{adresses: [10.0.0.0/24]}")
        let expected =
            "F:4:8: error: unknown key \"adresses\" in the spec of an IPAddressPool: did you mean \"addresses\"? known keys "
            + "are addresses, autoAssign, avoidBuggyIPs, serviceAllocation"
        #expect { try WrappedPoolsTests.read(text) } throws: { "\($0)" == expected }
    }

    /// By their names or their labels. An advertisement that chooses none is for all; one that chooses some which are
    /// not there is for none.
    @Test(arguments: [
        ("{}", ["a", "b"]), ("{ipAddressPools: [], ipAddressPoolSelectors: []}", ["a", "b"]),
        ("{ipAddressPools: [b, gone]}", ["b"]), ("{ipAddressPoolSelectors: [{matchLabels: {kind: home}}]}", ["a"]),
        ("{ipAddressPools: [b], ipAddressPoolSelectors: [{matchLabels: {kind: home}}]}", ["a", "b"]),
        ("{ipAddressPools: [gone]}", []),
    ])
    func anAdvertisementChoosesPools(spec: String, expected: [String]) throws {
        let text = Self.pool("a", 1, labels: "kind: home") + Self.pool("b", 2)
        let pools = try WrappedPoolsTests.read(text + Self.manifest("L2Advertisement", "name: x", spec)).pools.pools
        #expect(pools.filter(\.isAnnounced).map(\.name) == expected)
    }

    @Test func anAdvertisementChoosesNodesInterfacesAndServices() throws {
        let spec = """
            {interfaces: [eth0, wlan0], nodeSelectors: [{matchLabels: {room: a}}, {}], serviceSelectors: [{matchExpressions:
              [{key: tier, operator: Exists}]}], preferredNodeSelectors: [{weight: 7, preference: {matchLabels: {room: b}}},
              {weight: 1, preference: {}}]}
            """
        let text = Self.pool("a", 1) + Self.manifest("L2Advertisement", "name: x", spec)
        let everything = LabelSelector(requirements: [])
        #expect(
            try WrappedPoolsTests.read(text).pools.pools[0].l2Advertisements == [
                L2Advertisement(
                    interfaces: ["eth0", "wlan0"], nodeSelectors: [Self.selector("room", .isIn, "a"), everything],
                    serviceSelectors: [Self.selector("tier", .exists)],
                    preferences: [
                        .init(weight: 7, selector: Self.selector("room", .isIn, "b")),
                        .init(weight: 1, selector: everything),
                    ])
            ])
    }
}

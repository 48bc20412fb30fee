import KubeWatch
import Testing
import Wire

@testable import Balancer
@testable import ClusterState
@testable import Membership

@Suite struct ElectionTests {
    private static let three = ["pi1", "pi2", "pi3"]

    /// Orders computed with MetalLB's own rule: by address as in its newest version, by Service as in version 0.9.
    @Test(arguments: [
        ("192.168.1.240", ["pi2", "pi3", "pi1"]), ("192.168.1.241", ["pi1", "pi3", "pi2"]),
        ("192.168.1.242", ["pi1", "pi2", "pi3"]), ("fd00::240", ["pi2", "pi1", "pi3"]),
        ("default/nginx", ["pi3", "pi1", "pi2"]), ("default/traefik", ["pi2", "pi3", "pi1"]),
    ])
    func theOrderIsMetalLBs(subject: String, expected: [String]) {
        #expect(Election.sortedByHash(Self.three, for: subject) == expected)
    }

    private func node(_ name: String, isUnavailable: Bool = false, isExcluded: Bool = false) -> Node {
        Node(
            metadata: ObjectMeta(key: ObjectKey(namespace: "", name: name)), isNetworkUnavailable: isUnavailable,
            isExcluded: isExcluded)
    }

    private func winner(
        _ nodes: [Node], presences: [String: String] = [:], serving: TrafficNodes = .everywhere
    ) throws -> String? {
        let alive = nodes.map { ($0.metadata.key.name, presences[$0.metadata.key.name] ?? "192.168.1.1/24") }
        let election = Election(
            nodes: Dictionary(uniqueKeysWithValues: nodes.map { ($0.metadata.key.name, $0) }),
            NodeTable(live: Dictionary(uniqueKeysWithValues: alive).mapValues { NodeAttributes($0) }))
        let address = try #require(IPAddress("192.168.1.240"))
        return election.candidates(for: address, servedBy: serving).rankedNodes(for: address).first
    }

    @Test func theFirstHealthyNodeInTheOrderWins() throws {
        #expect(try winner([node("pi1"), node("pi2"), node("pi3")]) == "pi2")
        #expect(try winner([node("pi1"), node("pi2", isUnavailable: true), node("pi3")]) == "pi3")
        #expect(try winner([node("pi1"), node("pi2", isExcluded: true), node("pi3")]) == "pi3")
    }

    @Test func aNodeWithAnUnavailableNetworkIsALastResort() throws {
        #expect(try winner(Self.three.map { node($0, isUnavailable: true) }) == "pi2")
        #expect(try winner([node("pi1", isUnavailable: true), node("pi2")], serving: .only(["pi1"])) == "pi1")
        #expect(try winner([node("pi1", isUnavailable: true, isExcluded: true)]) == "pi1")
        let nodes = [node("pi1", isUnavailable: true, isExcluded: true), node("pi2")]
        #expect(try winner(nodes, serving: .only(["pi1"])) == nil)
    }

    @Test func theExcludingLabelIsIgnoredIfAllNodesHaveIt() throws {
        #expect(try winner([node("pi1", isExcluded: true)]) == "pi1")
    }

    /// The only worker has died or cannot forward traffic, which leaves the control plane nodes.
    @Test(arguments: ["", "!192.168.1.1/24"])
    func theExcludingLabelIsIgnoredIfNoUsableNodeLacksIt(worker: String) throws {
        let nodes = [node("pi1", isExcluded: true), node("pi2"), node("pi3", isExcluded: true)]
        #expect(try winner(nodes) == "pi2")
        #expect(try winner(nodes, presences: ["pi2": worker]) == "pi3")
    }

    @Test func onlyNodesThatServeAreCandidates() throws {
        let nodes = Self.three.map { node($0) }
        #expect(try winner(nodes, serving: .only(["pi1", "pi3"])) == "pi3")
        #expect(try winner(nodes, serving: .only(["elsewhere"])) == nil)
    }

    @Test func aNodeInTheSubnetComesBeforeOneWithANamedInterface() throws {
        let nodes = Self.three.map { node($0) }
        let away = "10.0.0.1/24,named"
        #expect(try winner(nodes, presences: ["pi2": away, "pi3": "10.0.0.3/24"]) == "pi1")
        #expect(try winner(nodes, presences: ["pi1": away, "pi2": "", "pi3": away]) == "pi3")
        #expect(try winner(nodes, presences: ["pi1": "", "pi2": "", "pi3": ""]) == nil)
    }

    @Test func aNodeWithANamedUnnumberedInterfaceIsPreferred() throws {
        let address = try #require(IPAddress("192.168.30.240"))
        let alive = ["pi1": "192.168.1.11/24,named", "pi2": "192.168.1.12/24,named,unnumbered"].mapValues {
            NodeAttributes($0)
        }
        func names(_ alive: [String: NodeAttributes]) -> [String] {
            let nodes = Dictionary(uniqueKeysWithValues: alive.keys.map { ($0, node($0)) })
            return Election(nodes: nodes, NodeTable(live: alive)).candidates(for: address, servedBy: .everywhere)
                .nodes
                .map(\.name)
        }
        #expect(names(alive) == ["pi2"])
        #expect(names(alive.filter { $0.key == "pi1" }) == ["pi1"])
    }

    @Test func nodeAttributesRoundTripAndSkipUnknownWords() {
        let text = "192.168.2.11/24,fd00::11/64,named"
        #expect(NodeAttributes(text).text == text)
        #expect(NodeAttributes("future,192.168.2.11/24,1.2.3.4").text == "192.168.2.11/24")
    }

    // MARK: Sharing an address

    @Test func aSharedAddressUsesNodesThatServeAllItsServicesElseAny() {
        #expect(TrafficNodes.forSharedAddress(of: []) == nil)
        #expect(TrafficNodes.forSharedAddress(of: [.everywhere, .only(["a"])]) == .only(["a"]))
        #expect(TrafficNodes.forSharedAddress(of: [.only(["a", "b"]), .only(["b"])]) == .only(["b"]))
        #expect(TrafficNodes.forSharedAddress(of: [.only(["a"]), .only(["b"])]) == .only(["a", "b"]))
    }
}

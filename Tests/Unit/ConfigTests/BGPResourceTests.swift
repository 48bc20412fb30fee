import BGP
import Model
import Testing
import Wire

@testable import Config

/// MetalLB's custom resources for BGP mean what the ConfigMap says in its own words.
@Suite struct BGPResourceTests {
    private static func manifest(
        _ kind: String, _ name: String, _ spec: String, version: String = "v1beta1"
    ) -> String {
        "---\napiVersion: metallb.io/\(version)\nkind: \(kind)\nmetadata: {name: \(name)}\nspec: \(spec)\n"
    }

    private static let pool = manifest("IPAddressPool", "far", "{addresses: [10.9.0.0/24]}")

    @Test func aClusterWithBGPIsRead() throws {
        let resources = [
            Self.pool,
            Self.manifest(
                "BGPAdvertisement", "routes",
                "{ipAddressPools: [far], aggregationLength: 24, aggregationLengthV6: 128, localPref: 100, communities: [quiet, 64512:7, big]}"
            ),
            Self.manifest(
                "Community", "names",
                "{communities: [{name: quiet, value: 65535:65282}, {name: big, value: large:1:2:3}]}"),
            Self.manifest("BFDProfile", "quick", "{receiveInterval: 100, transmitInterval: 50, detectMultiplier: 5}"),
            Self.manifest(
                "BGPPeer", "router",
                """
                {myASN: 64512, peerASN: 64513, peerAddress: 192.168.2.1, peerPort: 179, holdTime: 1m30s, keepaliveTime: 10s,
                  password: secret, bfdProfile: quick, ebgpMultiHop: false, disableMP: false, vrf: "",
                  nodeSelectors: [{matchLabels: {rack: upper}}]}
                """, version: "v1beta2"),
        ]
        let text = """
            address-pools:
            - name: far
              protocol: bgp
              addresses: [10.9.0.0/24]
              bgp-advertisements:
              - {aggregation-length: 24, localpref: 100, communities: [quiet, 64512:7, 1:2:3]}
            bgp-communities: {quiet: 65535:65282}
            bfd-profiles: [{name: quick, receive-interval: 100, transmit-interval: 50, detect-multiplier: 5}]
            peers:
            - {my-asn: 64512, peer-asn: 64513, peer-address: 192.168.2.1, hold-time: 90s, keepalive-time: 10s, password: secret,
               bfd-profile: quick, node-selectors: [{match-labels: {rack: upper}}]}
            """
        var expected = try WrappedPoolsTests.read(text)
        #expect(expected.warnings.isEmpty && expected.pools.pools.count == 1 && expected.pools.peers.count == 1)
        expected.pools.peers[0].resourceName = "router"
        // They may come in any order.
        for order in [resources, resources.reversed()] {
            let found = try WrappedPoolsTests.read(order.joined())
            #expect(found.pools == expected.pools && found.warnings.isEmpty)
        }
    }

    /// One pool may be announced both ways, and by some nodes alone.
    @Test func aPoolMayHaveBothKindsOfAdvertisement() throws {
        let selectors = "nodeSelectors: [{matchLabels: {rack: upper}}], serviceSelectors: [{matchLabels: {tier: web}}]"
        let text =
            Self.pool + Self.manifest("L2Advertisement", "near", "{}")
            + Self.manifest("BGPAdvertisement", "far", "{\(selectors)}")
        let pool = try WrappedPoolsTests.read(text).pools.pools[0]
        var advertisement = Advertisement()
        advertisement.nodeSelectors = [
            LabelSelector(requirements: [.init(key: "rack", comparison: .isIn, values: ["upper"])])
        ]
        advertisement.serviceSelectors = [
            LabelSelector(requirements: [.init(key: "tier", comparison: .isIn, values: ["web"])])
        ]
        #expect(pool.announcementProtocol == .layer2 && pool.l2Advertisements == [L2Advertisement()])
        #expect(pool.advertisements == [advertisement])
    }

    /// Such an object is left out, and the others count.
    @Test func whatLbdLacksIsNamed() throws {
        let text =
            Self.pool + Self.manifest("L2Advertisement", "near", "{}")
            + Self.manifest("BGPPeer", "a", "{myASN: 1, peerASN: 2, interface: eth1}")
            + Self.manifest("BGPPeer", "b", "{myASN: 1, peerASN: 2, peerAddress: 10.0.0.1, vrf: red}")
            + Self.manifest("BGPAdvertisement", "c", "{peers: [b, d]}")
        let (pools, warnings) = try WrappedPoolsTests.read(text)
        #expect(pools.peers.isEmpty && pools.pools[0].isAnnounced)
        #expect(
            warnings == [
                "F:15:30: warning: the BGPPeer \"a\" is ignored: lbd does not support interface",
                "F:20:53: warning: the BGPPeer \"b\" is ignored: lbd does not support vrf",
                "F:25:8: warning: there is no BGPPeer \"d\"",
            ])
    }

    @Test func aPeerMayLeaveMuchToTheSession() throws {
        let peers = [
            "{myASN: 1, dynamicASN: external, peerAddress: 10.0.0.1, passwordSecret: {}}",
            "{myASN: 1, dynamicASN: internal, peerAddress: 10.0.0.2, localASN: 7}",
            "{myASN: 1, peerASN: 2, peerAddress: 10.0.0.3, localASN: 8, passwordSecret: {name: router}, connectTime: 5s}",
        ]
        let text =
            Self.pool + peers.enumerated().map { Self.manifest("BGPPeer", "p\($0)", $1) }.joined()
            + Self.manifest("BGPAdvertisement", "some", "{peers: [p0, p2]}")
        let (pools, warnings) = try WrappedPoolsTests.read(text)
        #expect(warnings.isEmpty)
        #expect(pools.peers.map(\.resourceName) == ["p0", "p1", "p2"])
        #expect(pools.peers.map(\.localASN) == [1, 7, 8])
        #expect(pools.peers.map(\.peerASN) == [nil, 7, 2])
        #expect(pools.peers.map(\.passwordSecret) == [nil, nil, "router"])
        #expect(pools.peers.map(\.connectTimeSeconds) == [nil, nil, 5])
        #expect(pools.pools[0].advertisements.map(\.peers) == [["p0", "p2"]])
        // What a ConfigMap cannot say is not in the mirror.
        #expect(try WrappedPoolsTests.read(pools.configuration).pools.peers.map(\.peerASN) == [7])
    }

    @Test(arguments: [
        ("peerASN: 2, dynamicASN: external", "give either peerASN or dynamicASN, not both"),
        ("dynamicASN: other", "dynamicASN must be internal or external, not \"other\""),
        ("peerASN: 2, password: a, passwordSecret: {name: b}", "give either password or passwordSecret, not both"),
    ]) func whatExcludesItselfIsNamed(keys: String, problem: String) {
        let text = Self.pool + Self.manifest("BGPPeer", "a", "{myASN: 1, peerAddress: 10.0.0.1, \(keys)}")
        #expect { try WrappedPoolsTests.read(text) } throws: { "\($0)".contains(problem) }
    }

    /// Mistakes name the keys of the resource. One that concerns several pools is told once.
    @Test func mistakesNameTheKeysOfTheResource() {
        let text =
            Self.pool + Self.manifest("IPAddressPool", "other", "{addresses: [10.8.0.0/24], autoAssign: perhaps}")
            + Self.manifest("BGPAdvertisement", "all", "{aggregationLength: 16, localPref: many}")
            + Self.manifest("BGPPeer", "a", "{myASN: 0, peerAddress: router}")
        let expected = [
            "10:46: error: autoAssign must be true or false, not \"perhaps\"",
            "15:27: error: aggregationLength 16 would announce more than 10.9.0.0-10.9.0.255, whose largest block has the prefix length 24: use 24 to 32",
            "15:27: error: aggregationLength 16 would announce more than 10.8.0.0-10.8.0.255, whose largest block has the prefix length 24: use 24 to 32",
            "15:42: error: localPref must be a whole number from 0 to 4294967295, not \"many\"",
            "17:1: error: the peer has no peerASN: add \"peerASN: NUMBER\"",
            "20:15: error: myASN must be a whole number from 1 to 4294967295, not \"0\"",
            "20:31: error: peerAddress must be an IP address, not \"router\"",
        ]
        #expect { try WrappedPoolsTests.read(text) } throws: { error in
            let found = "\(error)".split(separator: "\n").map { String($0.dropFirst(2)) }
            #expect(Set(found) == Set(expected))
            return true
        }
    }

    /// The mirror holds all of it that a ConfigMap can say.
    @Test func theMirrorHasRoutersToo() throws {
        let text = """
            address-pools:
            - {name: near, protocol: layer2, addresses: [192.168.2.128/25, "::1:0-::1:ff of eth0"], auto-assign: false}
            - name: far
              protocol: bgp
              addresses: [10.9.0.0/24]
              bgp-advertisements:
              - {aggregation-length: 24, localpref: 100, communities: [no-export, 64512:7, 1:2:3]}
              - {}
            peers:
            - {my-asn: 64512, peer-asn: 64513, peer-address: 192.168.2.1, peer-port: 1179, hold-time: 30s, router-id: 1.2.3.4,
               password: "a \\"b\\" \\\\", source-address: 192.168.2.9, graceful-restart: {enabled: false}, bfd: {hops: 3},
               node-selectors: [{match-labels: {rack: upper}, match-expressions: [{key: x, operator: Exists}]}]}
            - {my-asn: 64512, peer-asn: 64513, peer-address: "fd00::1", node-selectors: [{}]}
            """
        let pools = try WrappedPoolsTests.read(text).pools
        #expect(try WrappedPoolsTests.read(pools.configuration).pools == pools)
    }
}

import Model
import Wire
import YAMLParser

/// Reads MetalLB's custom resources for BGP.
extension PoolsReader {
    /// Whether `spec` has one of `keys`, which lbd does not know how to follow. The object is left out then, with a
    /// warning.
    private mutating func lacks(_ keys: [String], of spec: Section, _ object: YAML.Node) -> Bool {
        let isSet = { (key: String) in spec[key].map { $0.content != .sequence([]) } ?? false }
        guard let key = keys.first(where: isSet) else { return false }
        diagnostics.warn(
            "the \(object.objectKind) \(quoted(object.objectName ?? "")) is ignored: lbd does not support \(key)",
            at: spec.location(of: key))
        return true
    }

    // MARK: BGPPeer

    /// The router that a BGPPeer describes.
    mutating func peer(ofResource object: YAML.Node) -> Peer? {
        let names = [
            "myASN": "my-asn", "peerASN": "peer-asn", "peerAddress": "peer-address", "peerPort": "peer-port",
            "holdTime": "hold-time", "keepaliveTime": "keepalive-time", "routerID": "router-id",
            "sourceAddress": "source-address", "password": "password", "ebgpMultiHop": "ebgp-multihop",
            "bfdProfile": "bfd-profile",
        ]
        let lacking = ["interface", "vrf"]
        // `disableMP` and `dualStackAddressFamily` only choose how MetalLB splits the families.
        let others = [
            "dynamicASN", "localASN", "passwordSecret", "nodeSelectors", "enableGracefulRestart", "connectTime",
            "disableMP", "dualStackAddressFamily",
        ]
        return translate(object, names, others: others + lacking) { reader, item, spec in
            guard !reader.lacks(lacking, of: spec, object) else { return nil }
            let dynamicASN = reader.dynamicASN(of: spec)
            guard var peer = reader.peer(item, dynamicASN: dynamicASN) else { return nil }
            // The router is to see this node in another AS.
            if let asn = spec.integer("localASN", in: 1...Int(UInt32.max), &reader.diagnostics) {
                peer.localASN = UInt32(asn)
                if dynamicASN == .internal { peer.peerASN = peer.localASN }
            }
            if let seconds = reader.seconds("connectTime", spec, in: 1...65535) {
                peer.connectTimeSeconds = UInt16(seconds)
            }
            peer.resourceName = object.objectName
            peer.passwordSecret = reader.passwordSecret(of: spec)
            peer.nodeSelectors = reader.selectors("nodeSelectors", of: spec, .resource)
            if spec.boolean("enableGracefulRestart", &reader.diagnostics) == false { peer.restart = nil }
            return peer
        }
    }

    private mutating func dynamicASN(of spec: Section) -> DynamicASN? {
        guard let text = spec.text("dynamicASN", &diagnostics) else { return nil }
        guard let known = DynamicASN(rawValue: text) else {
            diagnostics.error(
                "dynamicASN must be internal or external, not \(quoted(text))", at: spec.location(of: "dynamicASN"))
            return nil
        }
        if spec.integer("peerASN", in: 1...Int(UInt32.max), &diagnostics) != nil {
            diagnostics.error("give either peerASN or dynamicASN, not both", at: spec.location(of: "dynamicASN"))
        }
        return known
    }

    /// The name of the Secret with the password.
    private mutating func passwordSecret(of spec: Section) -> String? {
        let reference = spec.section("passwordSecret", keys: ["name", "namespace"], &diagnostics)
        guard let name = reference?.text("name", &diagnostics) else { return nil }
        if spec["password"] != nil {
            diagnostics.error(
                "give either password or passwordSecret, not both", at: spec.location(of: "passwordSecret"))
        }
        return name
    }

    // MARK: BGPAdvertisement

    private static let advertisementNames = [
        "aggregationLength": "aggregation-length", "aggregationLengthV6": "aggregation-length-v6",
        "localPref": "localpref", "communities": "communities",
    ]
    private static let advertisementKeys = [
        "ipAddressPools", "ipAddressPoolSelectors", "nodeSelectors", "serviceSelectors", "peers",
    ]

    /// The BGPAdvertisement `object`. Its own errors are reported even if it is for no pool.
    mutating func bgpAdvertisement(_ object: YAML.Node) -> Chooser<Advertisement>? {
        translate(object, Self.advertisementNames, others: Self.advertisementKeys) { reader, item, spec in
            guard var advertisement = reader.advertisement(item, [:]) else { return nil }
            let peers = reader.texts("peers", of: spec)
            for name in peers.subtracting(reader.peerNames).sorted() {
                reader.diagnostics.warn("there is no BGPPeer \(quoted(name))", at: spec.location(of: "peers"))
            }
            advertisement.nodeSelectors = reader.selectors("nodeSelectors", of: spec, .resource)
            advertisement.serviceSelectors = reader.selectors("serviceSelectors", of: spec, .resource)
            advertisement.peers = Set(peers.map { reader.twins[$0] ?? $0 })
            return Chooser(advertisement, object, reader.choice(of: spec))
        }
    }

    /// Reports if a BGPAdvertisement would announce more than a pool with these `blocks` has.
    mutating func check(_ chooser: Chooser<Advertisement>, against blocks: Blocks) {
        let advertisement = chooser.advertisement
        guard
            advertisement.aggregationLength < blocks[.ipv4]?.length ?? 0
                || advertisement.aggregationLengthIPv6 < blocks[.ipv6]?.length ?? 0, !diagnostics.isFull
        else { return }
        // Read once more, for the message and its place.
        _ = translate(chooser.object, Self.advertisementNames, others: Self.advertisementKeys) { reader, item, _ in
            reader.advertisement(item, blocks)
        }
    }

    // MARK: BFDProfile and Community

    mutating func readProfile(ofResource object: YAML.Node) {
        let names = [
            "receiveInterval": "receive-interval", "transmitInterval": "transmit-interval",
            "detectMultiplier": "detect-multiplier", "echoInterval": "echo-interval", "echoMode": "echo-mode",
            "passiveMode": "passive-mode", "minimumTtl": "minimum-ttl",
        ]
        translate(object, names, others: [], isNamed: true) { reader, item, _ in reader.readProfile(item) }
    }

    mutating func readCommunity(_ object: YAML.Node) {
        translate(object, [:], others: ["communities"]) { reader, _, spec in
            for item in spec.items("communities", &reader.diagnostics) {
                let keys = ["name", "value"]
                guard let section = Section(item, "the community", keys: keys, &reader.diagnostics) else { continue }
                guard let value = section["value"], let name = section.text("name", &reader.diagnostics) else {
                    reader.diagnostics.error("the community needs name and value", at: section.location)
                    continue
                }
                guard reader.communities[name] == nil, reader.largeCommunities[name] == nil else {
                    reader.diagnostics.error(
                        "another community is already named \(quoted(name)): names must be unique",
                        at: section.location)
                    continue
                }
                reader.name(name, value)
            }
        }
    }
}

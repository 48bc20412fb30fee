import BGP
import YAMLParser

/// An item of `bfd-profiles`.
struct BFDProfile {
    /// The settings for a router on the node's own network.
    var settings = BFD.Settings()
    /// `minimum-ttl`: the lowest TTL that is accepted in packets from a router several hops away.
    var minimumHopLimit: UInt8 = 254
}

/// Reads the settings of BFD: `bfd-profiles`, which MetalLB has since 0.11, and `bfd`, which is lbd's own.
extension PoolsReader {
    private static let profileKeys = [
        "name", "receive-interval", "transmit-interval", "detect-multiplier", "echo-interval", "echo-mode",
        "passive-mode", "minimum-ttl",
    ]

    mutating func readProfiles(_ root: Section) {
        let items = root.items("bfd-profiles", &diagnostics)
        for node in parts(items, named: { ("BFD profile", $0["name"]?.string) }) { readProfile(node) }
    }

    mutating func readProfile(_ node: YAML.Node) {
        guard let section = Section(node, "the BFD profile", keys: Self.profileKeys, &diagnostics) else { return }
        let profile = self.profile(section)
        guard let nameNode = section.required("name", "add \"name: NAME\"", &diagnostics),
            let name = nameNode.text("name", &diagnostics)
        else { return }
        if profiles.updateValue(profile, forKey: name) != nil {
            diagnostics.error(
                "another BFD profile is already named \(quoted(name)): names must be unique",
                at: nameNode.location)
        }
    }

    private mutating func profile(_ section: Section) -> BFDProfile {
        var profile = BFDProfile()
        // In milliseconds.
        let bounds = 10...60_000
        if let interval = section.integer("receive-interval", in: bounds, &diagnostics) {
            profile.settings.receiveInterval = .milliseconds(interval)
        }
        if let interval = section.integer("transmit-interval", in: bounds, &diagnostics) {
            profile.settings.transmitInterval = .milliseconds(interval)
        }
        if let multiplier = section.integer("detect-multiplier", in: 1...255, &diagnostics) {
            profile.settings.detectMultiplier = UInt8(multiplier)
        }
        profile.settings.isPassive = section.boolean("passive-mode", &diagnostics) ?? false
        if let limit = section.integer("minimum-ttl", in: 1...254, &diagnostics) {
            profile.minimumHopLimit = UInt8(limit)
        }
        _ = section.integer("echo-interval", in: bounds, &diagnostics)
        if section.boolean("echo-mode", &diagnostics) == true {
            diagnostics.warn(
                "echo-mode is ignored, since lbd does not support it: BFD uses only control packets",
                at: section.location(of: "echo-mode"))
        }
        return profile
    }

    /// The BFD settings for `peer`; nil for no BFD.
    mutating func bfd(of peer: Section) -> BFD.Settings? {
        let isMultihop = peer.boolean("ebgp-multihop", &diagnostics) ?? false
        let own = peer["bfd"].flatMap { ownBFD($0) }
        guard let node = peer["bfd-profile"], let name = node.text("bfd-profile", &diagnostics) else { return own }
        guard peer["bfd"] == nil else {
            diagnostics.error("bfd-profile and bfd both set BFD for this peer: remove one", at: node.location)
            return nil
        }
        guard let profile = profiles[name] else {
            let names = diagnostics.isFull ? [] : profiles.keys.sorted()
            let known = profiles.isEmpty ? "there are none" : "use one of \(quotedList(names))"
            diagnostics.error(
                "bfd-profile must be the name of one of bfd-profiles, not \(quoted(name)): \(known)", at: node.location)
            return nil
        }
        var settings = profile.settings
        if isMultihop { settings.minimumHopLimit = profile.minimumHopLimit }
        return settings
    }

    private mutating func ownBFD(_ node: YAML.Node) -> BFD.Settings? {
        let keys = ["transmit-interval", "receive-interval", "detect-multiplier", "hops", "password", "key-id"]
        guard let section = Section(node, "bfd", keys: keys, &diagnostics) else { return nil }
        var settings = BFD.Settings()
        if let interval = interval("transmit-interval", section) { settings.transmitInterval = interval }
        if let interval = interval("receive-interval", section) { settings.receiveInterval = interval }
        if let multiplier = section.integer("detect-multiplier", in: 1...255, &diagnostics) {
            settings.detectMultiplier = UInt8(multiplier)
        }
        if let hops = section.integer("hops", in: 1...254, &diagnostics) {
            settings.minimumHopLimit = UInt8(256 - hops)
        }
        settings.authentication = authentication(section)
        return settings
    }

    private mutating func authentication(_ section: Section) -> BFD.Authentication? {
        let keyID = section.integer("key-id", in: 0...255, &diagnostics)
        guard let node = section["password"] else {
            if section["key-id"] != nil { section.missing("password", "add it, or remove key-id", &diagnostics) }
            return nil
        }
        guard let text = node.text("password", &diagnostics) else { return nil }
        guard (1...BFD.Authentication.longestKeyBytes).contains(text.utf8.count) else {
            diagnostics.error(
                "the password of bfd must have 1 to \(BFD.Authentication.longestKeyBytes) bytes, not \(text.utf8.count)",
                at: node.location)
            return nil
        }
        return BFD.Authentication(keyID: UInt8(keyID ?? 1), key: text.utf8, isMeticulous: true)
    }

    /// An interval of BFD. Less than 10 ms would cost a Raspberry Pi more than it is worth.
    private mutating func interval(_ key: String, _ section: Section) -> Duration? {
        let bounds: ClosedRange<Int64> = 10_000_000...60_000_000_000
        return section.value(key, "a duration from 10ms to 60s", &diagnostics) { text in
            guard let nanoseconds = GoDuration.nanoseconds(text), bounds.contains(nanoseconds) else { return nil }
            return Duration.nanoseconds(nanoseconds)
        }
    }
}

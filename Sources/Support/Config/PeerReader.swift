import BGP
import Model
import Wire
import YAMLParser

/// Reads `peers`: the BGP routers.
extension PoolsReader {
    private static let peerKeys = [
        "my-asn", "peer-asn", "peer-address", "peer-port", "hold-time", "keepalive-time", "router-id",
        "node-selectors", "password", "source-address", "ebgp-multihop", "bfd-profile", "ttl-security-hops", "passive",
        "graceful-restart", "bfd",
    ]

    /// The most routers: each may need a socket and timers.
    private static let maximumPeers = 1_000

    /// The routers. Two identical ones are an error, as in MetalLB.
    mutating func peers(_ root: Section) -> [Peer] {
        let items = root.items("peers", &diagnostics)
        return peers(parts(items) { ("peer", $0["peer-address"]?.string) }) { $0.peer($1) }
    }

    /// The routers that `read` finds in `nodes`.
    mutating func peers(_ nodes: [YAML.Node], _ read: (inout PoolsReader, YAML.Node) -> Peer?) -> [Peer] {
        for node in nodes.dropFirst(Self.maximumPeers) {
            diagnostics.error("there are more than \(Self.maximumPeers) peers: remove some", at: node.location)
        }
        var lines: [Peer: Int] = [:]
        var resources: [Peer: String] = [:]
        return nodes.compactMap { node in
            guard let peer = read(&self, node) else { return nil }
            var nameless = peer
            nameless.resourceName = nil
            if let name = peer.resourceName, let twin = resources[nameless] {
                // MetalLB takes both, and the router ends one of the two sessions.
                twins[name] = twin
                return nil
            }
            resources[nameless] = peer.resourceName
            if let line = lines[nameless] {
                diagnostics.error("this peer is the same as the one at line \(line): remove one", at: node.location)
            } else {
                lines[nameless] = node.location.line
            }
            return peer
        }
    }

    /// How a BGPPeer says which AS the router is in, if it does not name the AS (`dynamicASN`).
    enum DynamicASN: String {
        /// The same as this node.
        case `internal` = "internal"
        /// Any other.
        case external = "external"
    }

    mutating func peer(_ node: YAML.Node, dynamicASN: DynamicASN? = nil) -> Peer? {
        guard !node.isNull else {
            diagnostics.error(
                "this peer is empty: give it my-asn, peer-asn and peer-address, or remove the \"-\"", at: node.location)
            return nil
        }
        guard let section = Section(node, "the peer", keys: Self.peerKeys, &diagnostics) else { return nil }
        let localASN = asn("my-asn", section)
        let peerASN = dynamicASN == nil ? asn("peer-asn", section) : nil
        let address = peerAddress(section)
        let port = section.integer("peer-port", in: 1...65535, &diagnostics)
        let holdTime = holdTimeSeconds(section) ?? usualHoldTimeSeconds(section)
        let keepaliveTime = keepaliveTimeSeconds(section, within: holdTime)
        let selectors = selectors("node-selectors", of: section, .configMap)
        let password = self.password(section)
        let source = sourceAddress(section, towards: address)
        let hops = section.integer("ttl-security-hops", in: 1...254, &diagnostics)
        let isPassive = section.boolean("passive", &diagnostics)
        let restart = self.restart(section)
        let bfd = self.bfd(of: section)
        let routerID = section.value("router-id", "an IPv4 address", &diagnostics) { IPv4Address($0) }
        guard let localASN, let address, peerASN != nil || dynamicASN != nil else { return nil }
        return Peer(
            localASN: localASN, peerASN: dynamicASN == .internal ? localASN : peerASN, address: address,
            port: port.map { UInt16($0) } ?? Way.defaultPort,
            holdTimeSeconds: holdTime, keepaliveTimeSeconds: keepaliveTime, routerID: routerID,
            nodeSelectors: selectors,
            password: password, sourceAddress: source, securityHops: hops, isPassive: isPassive ?? false,
            restart: restart, bfd: bfd)
    }

    private mutating func asn(_ key: String, _ section: Section) -> UInt32? {
        guard let node = section.required(key, "add \"\(key): NUMBER\"", &diagnostics) else { return nil }
        return node.integer(key, in: 1...Int(UInt32.max), &diagnostics).map { UInt32($0) }
    }

    private mutating func peerAddress(_ section: Section) -> IPAddress? {
        guard section.required("peer-address", "add the router's IP address", &diagnostics) != nil else { return nil }
        return section.value("peer-address", "an IP address", &diagnostics) { IPAddress($0) }
    }

    private mutating func password(_ section: Section) -> String {
        guard let node = section["password"], let text = node.text("password", &diagnostics) else { return "" }
        if text.utf8.count > Way.longestKeyBytes {
            diagnostics.error(
                "the password is longer than the \(Way.longestKeyBytes) bytes that TCP MD5 allows: shorten it here and "
                    + "on the router",
                at: node.location)
        }
        return text
    }

    private mutating func sourceAddress(_ section: Section, towards peer: IPAddress?) -> IPAddress? {
        section.value("source-address", "an IP address of the same family as peer-address", &diagnostics) { text in
            guard let address = IPAddress(text), peer == nil || peer?.family == address.family else { return nil }
            return address
        }
    }

    /// What the router is asked to do while lbd restarts.
    private mutating func restart(_ peer: Section) -> BGP.Settings.Restart? {
        var restart = BGP.Settings.Restart()
        let keys = ["enabled", "restart-time", "long-lived-stale-time"]
        guard let section = peer.section("graceful-restart", keys: keys, &diagnostics) else { return restart }
        if let seconds = seconds("restart-time", section, in: 1...4095) { restart.restartTimeSeconds = UInt16(seconds) }
        // 24 bits (RFC 9494 section 4.1).
        if let seconds = seconds("long-lived-stale-time", section, in: 1...0xFF_FFFF) {
            restart.longLivedStaleTimeSeconds = UInt32(seconds)
        }
        return section.boolean("enabled", &diagnostics) ?? true ? restart : nil
    }

    /// The duration under `key`, in whole seconds.
    mutating func seconds(_ key: String, _ section: Section, in range: ClosedRange<Int64>) -> Int64? {
        let second: Int64 = 1_000_000_000
        let expected = "a duration from \(range.lowerBound)s to \(range.upperBound)s in whole seconds"
        return section.value(key, expected, &diagnostics) { text in
            guard let nanoseconds = GoDuration.nanoseconds(text), nanoseconds % second == 0 else { return nil }
            return range.contains(nanoseconds / second) ? nanoseconds / second : nil
        }
    }

    private mutating func holdTimeSeconds(_ section: Section) -> UInt16? {
        guard let node = section["hold-time"], let text = node.text("hold-time", &diagnostics) else { return nil }
        let right = "write 0s, or 3s to 18h12m15s in whole seconds, such as 90s or 1m30s"
        guard let nanoseconds = GoDuration.nanoseconds(text) else {
            diagnostics.error("hold-time must be a duration, not \(quoted(text)): \(right)", at: node.location)
            return nil
        }
        // Fractions of a second are ignored, as in MetalLB.
        let seconds = nanoseconds / 1_000_000_000
        guard nanoseconds == 0 || (3...65535).contains(seconds) else {
            diagnostics.error("hold-time \(quoted(text)) is out of range: \(right)", at: node.location)
            return nil
        }
        return UInt16(seconds)
    }

    /// Three times the keepalive time, if that alone is given (RFC 4271 section 4.4).
    private func usualHoldTimeSeconds(_ section: Section) -> UInt16 {
        guard section["hold-time"] == nil, let text = section["keepalive-time"]?.string,
            let nanoseconds = GoDuration.nanoseconds(text), nanoseconds >= 1_000_000_000
        else { return 90 }
        return UInt16(clamping: 3 * (nanoseconds / 1_000_000_000))
    }

    private mutating func keepaliveTimeSeconds(_ section: Section, within holdTime: UInt16) -> UInt16? {
        let expected = "a duration in whole seconds, at most the hold-time of \(holdTime)s"
        let seconds: UInt16? = section.value("keepalive-time", expected, &diagnostics) { text in
            guard let nanoseconds = GoDuration.nanoseconds(text) else { return nil }
            let seconds = nanoseconds / 1_000_000_000
            return seconds <= Int64(holdTime) ? UInt16(seconds) : nil
        }
        return seconds == 0 ? nil : seconds
    }
}

/// Durations as Go writes them: `90s`, `1m30s`, `1.5h`.
enum GoDuration {
    /// The nanoseconds of `text`, from 0 to 292 years; nil for anything else.
    static func nanoseconds(_ text: String) -> Int64? {
        guard text != "0" else { return 0 }
        let units: [(String, Double)] = [
            ("ns", 1), ("us", 1e3), ("µs", 1e3), ("ms", 1e6), ("s", 1e9), ("m", 6e10), ("h", 3.6e12),
        ]
        var rest = text[...]
        guard !rest.isEmpty else { return nil }
        var total = 0.0
        while !rest.isEmpty {
            let digits = rest.prefix { $0 == "." || ("0"..."9").contains($0) }
            rest = rest.dropFirst(digits.count)
            let unit = rest.prefix { $0 != "." && !("0"..."9").contains($0) }
            rest = rest.dropFirst(unit.count)
            guard let number = Double(digits), let scale = units.first(where: { $0.0 == unit })?.1 else { return nil }
            total += number * scale
        }
        return total < 9e18 ? Int64(total.rounded()) : nil
    }
}

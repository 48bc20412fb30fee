import BGP
import Model
import Wire
import YAMLParser

/// Reads `pools.yaml` and the text of the ConfigMap's `config` key: MetalLB's configuration of the ConfigMap era, as
/// strictly as MetalLB read it.
package struct PoolsReader {
    static let rootKeys = ["address-pools", "peers", "bgp-communities", "bfd-profiles"]
    private static let poolKeys = [
        "name", "protocol", "addresses", "auto-assign", "avoid-buggy-ips", "bgp-advertisements",
    ]

    /// The longest name of a pool, as for an IPAddressPool: it is in annotations, messages and metrics.
    private static let maximumNameLength = 253
    /// The most addresses that follow an interface: each is compared with all others when a network changes.
    private static let maximumHostRanges = 256
    /// The most parts that are left out for their errors, and how often the text is read to find them.
    static let (maximumErrors, maximumRounds) = (100, 10)

    /// A range of a pool and its location in the text, to report overlaps.
    struct Placed {
        var range: AddressRange
        var text: String
        var pool: String
        var location: YAML.Location
    }

    /// A part of the configuration that can be left out while the rest is active: a pool, a router, an object.
    package struct Part: Hashable {
        var location: YAML.Location
        /// As messages name it: `pool`, `BGPPeer`.
        var kind: String
        var name: String?
    }

    var diagnostics: Diagnostics
    /// The parts, in the order of the text. An entry with an empty `kind` marks text that belongs to no part.
    private var parts: [Part] = []
    /// Where the parts begin that are left out.
    private let leftOut: Set<YAML.Location>
    var communities: [String: Community] = [:]
    /// The names of large communities, which only Community resources have.
    var largeCommunities: [String: LargeCommunity] = [:]
    var profiles: [String: BFDProfile] = [:]
    /// The names of the BGPPeers.
    var peerNames: Set<String> = []
    /// The BGPPeers that differ from an earlier one in their names alone, and the name of that one.
    var twins: [String: String] = [:]
    /// The names of the IPAddressPools.
    var poolNames: Set<String> = []
    /// How many labels and values the selectors have, by the location of the mapping that has them.
    var selectorTerms: [YAML.Location: Int] = [:]
    private var placed: [Placed] = []
    private var placedHosts: [Placed] = []
    private var names: [String: YAML.Location] = [:]

    /// The pools in `bytes`; `file` is their name in messages. Where the API server has checked and stored them,
    /// unknown keys are ignored. `warn` gets a warning for each part that is ignored.
    ///
    /// - Throws: `ConfigurationError` with all errors.
    package static func read(
        _ bytes: [UInt8], file: String, isStored: Bool = false, warn: (Diagnostic) -> Void = { _ in }
    ) throws(ConfigurationError) -> Pools {
        if let (message, location) = YAML.excess(in: bytes) {
            throw ConfigurationError(file: file, message: message, at: location)
        }
        let mirrored = Mirror.manifests(in: bytes)
        if let mirrored {
            var reader = PoolsReader(diagnostics: Diagnostics(file: file, ignoresUnknownKeys: true))
            let pools = reader.pools(Array(mirrored.text.utf8))
            if reader.diagnostics.found.isEmpty, pools.configurationWithoutLeases == mirrored.rest {
                return pools.addingConfigMapPools(Mirror.poolsBeside(in: bytes, file: file))
            }
        }
        var reader = PoolsReader(diagnostics: Diagnostics(file: file, ignoresUnknownKeys: isStored))
        let pools = reader.pools(bytes)
        do throws(ConfigurationError) {
            try reader.diagnostics.check()
        } catch {
            if isFolded(bytes) {
                throw ConfigurationError(
                    file: file, message: "\"config: >\" joins the lines of the text below it: write \"config: |\"")
            }
            // A stored object is a single line, which does not show where a placeholder is.
            throw isStored ? error : Placeholders(in: bytes).explaining(error, in: file)
        }
        reader.diagnostics.warnings.forEach(warn)
        return mirrored == nil ? pools : pools.addingConfigMapPools(Mirror.poolsBeside(in: bytes, file: file))
    }

    private init(diagnostics: Diagnostics, leavingOut leftOut: Set<YAML.Location> = []) {
        self.diagnostics = diagnostics
        self.leftOut = leftOut
    }

    /// The same for a text that is to be active: an error leaves out the part that has it, and not the rest. Returns
    /// the first error of each such part, in the order in which they were found.
    ///
    /// - Throws: `ConfigurationError` with all errors if one of them is in no part, if they are too many, or if they
    ///   leave no pool.
    package static func readRight(
        _ bytes: [UInt8], file: String, warn: (Diagnostic) -> Void = { _ in }
    ) throws(ConfigurationError) -> (pools: Pools, mistakes: [(part: Part, diagnostic: Diagnostic)]) {
        let all: ConfigurationError
        do {
            return (try read(bytes, file: file, warn: warn), [])
        } catch {
            all = error
        }
        var mistakes: [(part: Part, diagnostic: Diagnostic)] = []
        // Each round leaves out more parts, which may cause new errors in the parts that refer to them.
        for _ in 0..<maximumRounds {
            let count = mistakes.count
            var reader = PoolsReader(
                diagnostics: Diagnostics(file: file), leavingOut: Set(mistakes.map(\.part.location)))
            let pools = reader.pools(bytes)
            for diagnostic in reader.diagnostics.found {
                guard let part = reader.part(with: diagnostic) else { throw all }
                if !mistakes.contains(where: { $0.part == part }) { mistakes.append((part, diagnostic)) }
            }
            guard reader.diagnostics.found.isEmpty else {
                // An error of the YAML itself, such as a repeated key, remains when its part is left out.
                guard mistakes.count > count, mistakes.count <= maximumErrors else { break }
                continue
            }
            guard !pools.pools.isEmpty else { throw all }
            reader.diagnostics.warnings.forEach(warn)
            return (pools, mistakes)
        }
        throw all
    }

    /// The part that has an error; nil if that is in none, or in a text whose places are not known.
    private func part(with diagnostic: Diagnostic) -> Part? {
        guard let location = diagnostic.location,
            let part = parts.lazy.filter({ $0.location <= location }).max(by: { $0.location < $1.location }),
            !part.kind.isEmpty, parts.count(where: { $0.location == part.location }) == 1
        else { return nil }
        return part
    }

    /// Those of the `nodes` that are not left out. `name` tells what each is.
    mutating func parts(_ nodes: [YAML.Node], named name: (YAML.Node) -> (kind: String, name: String?)) -> [YAML.Node] {
        nodes.filter { node in
            let (kind, name) = name(node)
            return has(Part(location: node.location, kind: kind, name: name))
        }
    }

    /// Records a part of the text. Returns whether it counts, and is not left out.
    mutating func has(_ part: Part) -> Bool {
        parts.append(part)
        return !leftOut.contains(part.location)
    }

    /// Whether `config: >` in a ConfigMap has joined the lines of the text, or will join them.
    private static func isFolded(_ bytes: [UInt8]) -> Bool {
        let lines = String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isNewline)
        return lines.contains { line in
            line.drop { $0 == " " }.hasPrefix("config: >") || rootKeys.contains { line.contains("\($0): - ") }
        }
    }

    private mutating func pools(_ bytes: [UInt8]) -> Pools {
        var documents = YAML.Documents(bytes)
        guard let root = documents.next(&diagnostics) else { return Pools() }
        let pools: Pools
        if root["apiVersion"] != nil || root["kind"] != nil || root["data"] != nil {
            pools = self.pools(ofObjects: root, &documents)
        } else if let text = root["config"], text.string != nil {
            pools = self.pools(inText: text, of: documents)
        } else {
            pools = self.pools(in: root, &documents)
        }
        checkOverlaps(of: placed)
        checkOverlaps(of: placedHosts)
        checkSelectorTerms()
        return pools
    }

    /// The pools that the mapping `root` describes, the first of `documents`.
    mutating func pools(in root: YAML.Node, _ documents: inout YAML.Documents) -> Pools {
        if documents.next(&diagnostics) != nil {
            diagnostics.warn(
                "everything after this \"---\" is ignored, as it is by MetalLB",
                at: documents.start)
        }
        let root = inline(root) ?? root
        guard let section = Section(root, "the configuration", keys: Self.rootKeys, &diagnostics) else {
            return Pools()
        }
        // What is beside the lists belongs to no part.
        if case .mapping(let entries) = root.content {
            parts += entries.map { Part(location: $0.keyLocation, kind: "", name: nil) }
        }
        // First the parts that others refer to by name.
        if let node = section["bgp-communities"] { readCommunities(node) }
        readProfiles(section)
        let items = section.items("address-pools", &diagnostics)
        let pools = parts(items) { ("pool", $0["name"]?.string) }.compactMap { pool($0) }
        return Pools(pools: pools, peers: peers(section), communities: communities).markingKeptPools
    }

    /// The value of `configInline`, if `root` has the values of MetalLB's Helm chart.
    private func inline(_ root: YAML.Node) -> YAML.Node? {
        Self.rootKeys.contains { root[$0] != nil } ? nil : root.inline
    }
}

// MARK: - Pools

extension PoolsReader {
    /// The pool that `node` describes; `given` is its protocol if that is not written there.
    mutating func pool(_ node: YAML.Node, announcement given: Pool.AnnouncementProtocol? = nil) -> Pool? {
        guard !node.isNull else {
            diagnostics.error(
                "this pool is empty: give it name, protocol and addresses, or remove the \"-\"", at: node.location)
            return nil
        }
        guard let section = Section(node, "the pool", keys: Self.poolKeys, &diagnostics) else { return nil }
        let name = poolName(section)
        let announcement = given ?? announcementProtocol(section)
        let (ranges, hosts, isLeased) = addresses(section, announcement, pool: name ?? "")
        let advertisements = self.advertisements(section, announcement, ranges)
        let pool = Pool(
            name: name ?? "", announcementProtocol: announcement ?? .layer2, ranges: ranges, hosts: hosts,
            isLeased: isLeased,
            isAutoAssigned: section.boolean("auto-assign", &diagnostics) ?? true,
            avoidsBuggyIPs: section.boolean("avoid-buggy-ips", &diagnostics) ?? false, advertisements: advertisements)
        // A range without any other address has two at most: the last of one /24 and the first of the next.
        if !pool.ranges.isEmpty, hosts.isEmpty,
            pool.ranges.allSatisfy({ $0.count <= 2 && !pool.contains($0.first) && !pool.contains($0.last) })
        {
            diagnostics.error(
                "the pool has no addresses left: avoid-buggy-ips excludes those that end in .0 or .255",
                at: section.location(of: "avoid-buggy-ips"))
        }
        return pool
    }

    private mutating func poolName(_ section: Section) -> String? {
        guard let node = section.required("name", "add \"name: NAME\"", &diagnostics),
            let name = node.text("name", &diagnostics)
        else { return nil }
        let location = node.location
        guard name.utf8.count <= Self.maximumNameLength else {
            diagnostics.error(
                "the name has \(name.utf8.count) bytes, but the limit is \(Self.maximumNameLength): shorten it",
                at: location)
            return nil
        }
        if let first = names[name] {
            diagnostics.error(
                "the pool at line \(first.line) is already named \(quoted(name)): names must be unique",
                at: location)
        } else {
            names[name] = location
        }
        return name
    }

    private mutating func announcementProtocol(_ section: Section) -> Pool.AnnouncementProtocol? {
        guard section.required("protocol", "add \"protocol: layer2\" (or bgp)", &diagnostics) != nil else { return nil }
        return section.value(
            "protocol", "layer2 or bgp", &diagnostics, parse: Pool.AnnouncementProtocol.init(rawValue:))
    }

    private mutating func addresses(
        _ section: Section, _ announcement: Pool.AnnouncementProtocol?, pool: String
    ) -> (ranges: [AddressRange], hosts: [HostRange], isLeased: Bool) {
        let mend = "add \"addresses:\" with a list such as \"- 192.168.2.128/25\""
        guard let list = section.required("addresses", mend, &diagnostics),
            let items = list.items("addresses", &diagnostics)
        else { return ([], [], false) }
        if items.isEmpty {
            diagnostics.error(
                "the list of addresses is empty: add one such as \"- 192.168.2.128/25\"", at: list.location)
        }
        var ranges: [AddressRange] = []
        var hosts: [HostRange] = []
        var lease: YAML.Location?
        for item in items {
            guard let text = item.text("an address", &diagnostics) else { continue }
            guard text.lowercased() != "dhcp" else {
                lease = item.location
                continue
            }
            let words = text.split(separator: " ")
            let written = words.prefix { $0 != "of" }
            let isFollowing = written.count < words.count
            guard let range = range(written.joined(separator: " "), at: item.location) else {
                continue
            }
            let place = Placed(range: range, text: text, pool: pool, location: item.location)
            if !isFollowing {
                placed.append(place)
                ranges.append(range)
            } else if let host = host(
                place, of: words.dropFirst(written.count + 1).joined(separator: " "), announcement)
            {
                placedHosts.append(place)
                hosts.append(host)
            }
        }
        if let lease { checkLease(at: lease, announcement, ranges) }
        return (ranges, hosts, lease != nil)
    }

    /// Checks what is beside `dhcp`.
    private mutating func checkLease(
        at location: YAML.Location, _ announcement: Pool.AnnouncementProtocol?, _ ranges: [AddressRange]
    ) {
        if announcement == .bgp {
            diagnostics.error(
                "\"dhcp\" needs protocol layer2: a DHCP server leases addresses on the nodes' own network", at: location
            )
        } else if ranges.contains(where: { $0.family == .ipv4 }) {
            diagnostics.error(
                "a pool can have \"dhcp\" or fixed IPv4 addresses, not both: create a second pool", at: location)
        }
    }

    /// The host parts at `place`, which follow the network of `interface`.
    private mutating func host(
        _ place: Placed, of interface: String, _ announcement: Pool.AnnouncementProtocol?
    ) -> HostRange? {
        let example = "for example \"::1:0-::1:ff of eth0\""
        // The kernel's names: IFNAMSIZ is 16, with the NUL (netdevice(7)).
        guard (1...15).contains(interface.utf8.count), !interface.contains(where: { $0 == "/" || $0 == " " }),
            !interface.dropLast().contains("*")
        else {
            diagnostics.error(
                "\(quoted(place.text)) must end with an interface name, or a name prefix followed by \"*\": "
                    + example, at: place.location)
            return nil
        }
        guard announcement != .bgp else {
            diagnostics.error(
                "\(quoted(place.text)) follows the network of an interface, but a pool with protocol bgp has none: "
                    + "write a CIDR or range", at: place.location)
            return nil
        }
        guard let host = HostRange(place.range, of: interface) else {
            diagnostics.error(
                "\(quoted(place.text)) must give only the lower 64 bits of IPv6 addresses, since the upper 64 come "
                    + "from the interface: \(example)",
                at: place.location)
            return nil
        }
        guard placedHosts.count < Self.maximumHostRanges else {
            diagnostics.error(
                "more than \(Self.maximumHostRanges) ranges follow the network of an interface: merge them",
                at: place.location)
            return nil
        }
        return host
    }

    private mutating func range(_ text: String, at location: YAML.Location) -> AddressRange? {
        // Word processors and blogs turn the hyphen into a longer dash.
        guard let dash = text.firstIndex(where: { "-–—".contains($0) }) else { return block(text, at: location) }
        let ends = [text[..<dash], text[text.index(after: dash)...]].map { end in
            end.split(separator: " ").joined(separator: " ")
        }
        let parsed = ends.map { IPAddress($0) }
        for (end, address) in zip(ends, parsed) where address == nil {
            diagnostics.error(
                "\(quoted(end)) in the range \(quoted(text)) is not an IP address: write FIRST-LAST, for example "
                    + "192.168.2.128-192.168.2.254", at: location)
        }
        guard let first = parsed[0], let last = parsed[1] else { return nil }
        guard first.family == last.family else {
            diagnostics.error(
                "the range \(quoted(text)) goes from \(first.family.rawValue) to \(last.family.rawValue): both ends "
                    + "must be in the same address family", at: location)
            return nil
        }
        guard let range = AddressRange(first, last) else {
            diagnostics.error(
                "the range \(quoted(text)) is reversed: write \(last)-\(first)", at: location)
            return nil
        }
        return range
    }

    private mutating func block(_ text: String, at location: YAML.Location) -> AddressRange? {
        if let prefix = Prefix(text) { return prefix.range }
        let hint =
            switch (text.contains("/"), IPAddress(text)) {
            case (false, .some(let address)): "for a single address write \(address)/\(address.family.bitWidth)"
            case (true, _): "write an IP address, a slash, and a prefix length from 0 to 32 (to 128 for IPv6)"
            case (false, nil) where !diagnostics.isFull && Spelling.nearest(to: text, among: ["dhcp"]) != nil:
                "did you mean dhcp?"
            case (false, nil): "write a CIDR such as 192.168.2.128/25, or a range such as 192.168.2.128-192.168.2.254"
            }
        diagnostics.error("\(quoted(text)) is not a CIDR or range: \(hint)", at: location)
        return nil
    }

    /// Reports each range that overlaps an earlier one in the text.
    private mutating func checkOverlaps(of placed: [Placed]) {
        let sorted = placed.enumerated().sorted { ($0.element.range, $0.offset) < ($1.element.range, $1.offset) }
        var widest: (offset: Int, element: Placed)?
        for current in sorted {
            if let widest, widest.element.range.overlaps(current.element.range) {
                let (earlier, later) = widest.offset < current.offset ? (widest, current) : (current, widest)
                let pool =
                    earlier.element.pool == later.element.pool ? "" : " of the pool \(quoted(earlier.element.pool))"
                diagnostics.error(
                    "\(quoted(later.element.text)) overlaps \(quoted(earlier.element.text))\(pool) at line "
                        + "\(earlier.element.location.line): each address may appear only once, in one pool",
                    at: later.element.location)
            }
            if widest.map({ $0.element.range.last < current.element.range.last }) ?? true { widest = current }
        }
    }
}

import BGP
import Model
import Wire
import YAMLParser

/// Reads `bgp-advertisements` and `bgp-communities`: how pools are announced to routers.
extension PoolsReader {
    /// The most advertisements of one pool: they are gone through for each of its addresses.
    static let maximumAdvertisements = 256
    /// Among more names of communities than this, none is suggested for a misspelt one.
    private static let maximumSuggestions = 100

    /// For each family, the range of a pool that limits its aggregation length, and that limit.
    typealias Blocks = [AddressFamily: (range: AddressRange, length: Int)]

    /// The blocks of a pool with these `ranges`. Only the largest block of a range counts, as in MetalLB: an
    /// announcement may reach beyond the ends of the range.
    static func blocks(of ranges: [AddressRange]) -> Blocks {
        Blocks(ranges.map { ($0.family, (range: $0, length: $0.shortestPrefix)) }) { $0.length < $1.length ? $1 : $0 }
    }

    mutating func advertisements(
        _ section: Section, _ announcement: Pool.AnnouncementProtocol?, _ ranges: [AddressRange]
    ) -> [Advertisement] {
        let key = "bgp-advertisements"
        let items = section.items(key, &diagnostics)
        if announcement == .layer2, !items.isEmpty {
            diagnostics.error(
                "\(key) is for pools with protocol bgp: remove it, or change the protocol",
                at: section.location(of: key))
            return []
        }
        guard items.count <= Self.maximumAdvertisements else {
            diagnostics.error(
                "\(key) has \(items.count) items, but the limit is \(Self.maximumAdvertisements): remove some",
                at: section.location(of: key))
            return []
        }
        let blocks = items.isEmpty ? [:] : Self.blocks(of: ranges)
        return items.compactMap { advertisement($0, blocks) }
    }

    mutating func advertisement(_ node: YAML.Node, _ blocks: Blocks) -> Advertisement? {
        guard !node.isNull else { return Advertisement() }
        let keys = ["aggregation-length", "aggregation-length-v6", "localpref", "communities"]
        guard let section = Section(node, "the advertisement", keys: keys, &diagnostics) else { return nil }
        var advertisement = Advertisement()
        if let length = aggregationLength("aggregation-length", .ipv4, section, blocks) {
            advertisement.aggregationLength = length
        }
        if let length = aggregationLength("aggregation-length-v6", .ipv6, section, blocks) {
            advertisement.aggregationLengthIPv6 = length
        }
        if let preference = section.integer("localpref", in: 0...Int(UInt32.max), &diagnostics) {
            advertisement.localPreference = UInt32(preference)
        }
        readCommunities(section, into: &advertisement)
        return advertisement
    }

    private mutating func aggregationLength(
        _ key: String, _ family: AddressFamily, _ section: Section, _ blocks: Blocks
    ) -> Int? {
        guard let length = section.integer(key, in: 0...family.bitWidth, &diagnostics) else { return nil }
        if let longest = blocks[family], length < longest.length {
            diagnostics.error(
                "\(key) \(length) would announce more than \(longest.range), whose largest block has the prefix length "
                    + "\(longest.length): use \(longest.length) to \(family.bitWidth)",
                at: section[key]?.location ?? section.location)
        }
        return length
    }

    private mutating func readCommunities(_ section: Section, into advertisement: inout Advertisement) {
        var standard: Set<Community> = []
        var large: Set<LargeCommunity> = []
        for item in section.items("communities", &diagnostics) {
            guard let text = item.text("a community", &diagnostics) else { continue }
            if let community = LargeCommunity(text) ?? largeCommunities[text] {
                large.insert(community)
            } else if let community = communities[text] ?? Community.wellKnown[text]
                ?? community(text, mayBeName: true, at: item.location)
            {
                standard.insert(community)
            }
        }
        if max(standard.count, large.count) > BGP.Path.maximumCommunities {
            diagnostics.error(
                "an advertisement can have at most \(BGP.Path.maximumCommunities) communities of each kind",
                at: section["communities"]?.location ?? section.location)
        }
        advertisement.communities = standard.sorted()
        advertisement.largeCommunities = large.sorted()
    }

    mutating func readCommunities(_ node: YAML.Node) {
        guard case .mapping(let entries) = node.content else {
            diagnostics.error("bgp-communities must be a mapping of names to communities", at: node.location)
            return
        }
        for entry in entries {
            guard has(Part(location: entry.keyLocation, kind: "community", name: entry.key)),
                let text = entry.value.text("the community \(quoted(entry.key))", &diagnostics)
            else { continue }
            communities[entry.key] = community(text, at: entry.value.location)
        }
    }

    /// Records a name for a community, which may be a large one here.
    mutating func name(_ name: String, _ value: YAML.Node) {
        guard let text = value.text("the community \(quoted(name))", &diagnostics) else { return }
        if let large = LargeCommunity(text) {
            largeCommunities[name] = large
        } else {
            communities[name] = community(text, at: value.location)
        }
    }

    private mutating func community(
        _ text: String, mayBeName: Bool = false, at location: YAML.Location
    ) -> Community? {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        if parts.count == 2, let high = UInt16(parts[0]), let low = UInt16(parts[1]) {
            return Community(high: high, low: low)
        }
        let isHinted = mayBeName && !diagnostics.isFull
        let known = isHinted && communities.count <= Self.maximumSuggestions ? communities.keys.sorted() : []
        let aliases = known.isEmpty ? "" : ", or one of bgp-communities: \(quotedList(known))"
        let names = known.filter { $0.utf8.count <= 64 } + Community.wellKnown.keys.sorted()
        let nearest = isHinted ? Spelling.nearest(to: text, among: names) : nil
        let hint = nearest.map { "did you mean \(quoted($0))? " } ?? ""
        diagnostics.error(
            "\(quoted(text)) is not a community: \(hint)write two numbers from 0 to 65535, such as 64512:100\(aliases)",
            at: location)
        return nil
    }
}

extension LargeCommunity {
    /// Parses three numbers joined by colons (RFC 8092 section 5), perhaps after MetalLB's `large:`; nil for anything
    /// else.
    fileprivate init?(_ text: String) {
        let mark = "large:"
        let bare = text.dropFirst(text.hasPrefix(mark) ? mark.count : 0)
        let numbers = bare.split(separator: ":", omittingEmptySubsequences: false).map { UInt32($0) }
        guard numbers.count == 3, let administrator = numbers[0], let first = numbers[1], let second = numbers[2] else {
            return nil
        }
        self.init(administrator, first, second)
    }
}

extension AddressRange {
    /// The prefix length of the largest block among the CIDR blocks that make up the range.
    var shortestPrefix: Int {
        var start = first.rawValue
        var shortest = family.bitWidth
        while true {
            // The largest block that begins at `start` and ends within the range.
            var hostBits = min(start.trailingZeroBitCount, family.bitWidth)
            while Self.hostMask(hostBits) > last.rawValue - start { hostBits -= 1 }
            shortest = min(shortest, family.bitWidth - hostBits)
            let end = start + Self.hostMask(hostBits)
            guard end < last.rawValue else { return shortest }
            start = end + 1
        }
    }

    /// A number whose lowest `bits` bits, up to 128, are set.
    private static func hostMask(_ bits: Int) -> UInt128 {
        bits == 128 ? .max : (1 << UInt128(bits)) - 1
    }
}

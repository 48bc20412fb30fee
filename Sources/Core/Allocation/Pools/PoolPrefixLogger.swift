import Wire

/// Logs the IPv6 prefixes from which the pools derive their addresses.
struct PoolPrefixLogger {
    private var lastMessage: String?

    /// Logs which networks of this `node` the pools follow, if that has changed.
    mutating func logFollowedPrefixesIfChanged(node: String, pools current: Pools, in turn: inout Turn) {
        let pools = current.pools
        let hosts = pools.flatMap(\.hosts)
        let interfaces = Set(hosts.map(\.interface)).sorted().joined(separator: ", ")
        let followed = Set(hosts.compactMap(\.network)).sorted()
        let former = Set(pools.flatMap(\.deprecatedRanges).compactMap { Prefix($0.first, length: 64)?.range }).sorted()
            .compactMap { Prefix($0.first, length: 64) }
        var text = "there is no global IPv6 prefix on \(interfaces) for the pools to follow"
        if !followed.isEmpty { text = "the pools follow the network \(followed.words) of \(interfaces)" }
        if !former.isEmpty { text += "; \(former.words) is deprecated, and Services leave it" }
        guard text != lastMessage else { return }
        lastMessage = text
        turn.log(.notice, .networkChanged, text, node: node, interface: hosts.count == 1 ? interfaces : nil)
    }
}

extension [Prefix] {
    /// The networks as messages name them.
    fileprivate var words: String { map(\.description).joined(separator: ", ") }
}

public import BGP

/// How a prefix is announced to each router. BGPAdvertisements may be for some of them only.
public struct PeerPaths: Hashable, Sendable {
    /// What the routers get that are not in `named`; nil for nothing.
    public var others: Path?
    /// What certain BGPPeers get, by their names.
    public var named: [String: Path]

    /// These paths.
    public init(_ others: Path?, named: [String: Path] = [:]) {
        self.others = others
        self.named = named
    }

    /// What `peer` gets; nil for nothing.
    public func path(for peer: Peer) -> Path? { peer.resourceName.flatMap { named[$0] } ?? others }

    /// The same while the node drains.
    var draining: PeerPaths { PeerPaths(others?.draining, named: named.mapValues(\.draining)) }
}

extension PeerPaths {
    /// How a prefix is announced for which these `routes` ask; nil if there are none.
    init?(merging routes: some Collection<RouteTable.Route>) {
        guard !routes.isEmpty else { return nil }
        let common = routes.filter(\.peers.isEmpty)
        let names = Set(routes.flatMap(\.peers))
        self.init(
            common.isEmpty ? nil : Path(merging: common.map(\.path)),
            named: Dictionary(
                uniqueKeysWithValues: names.map { name in
                    let asked = routes.filter { $0.peers.isEmpty || $0.peers.contains(name) }
                    return (name, Path(merging: asked.map(\.path)))
                }))
    }
}

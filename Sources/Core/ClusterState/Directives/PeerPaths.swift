public import BGP

/// How a prefix is announced to each router. BGPAdvertisements may be for some of them only.
public struct PeerPaths: Hashable, Sendable {
    /// What the routers get that are not in `named`; nil for nothing.
    public var others: Path?
    /// What certain BGPPeers get, by their names.
    public var named: [String: Path]

    /// The paths for the `named` peers, and one for all `others`.
    public init(_ others: Path?, named: [String: Path] = [:]) {
        self.others = others
        self.named = named
    }

    /// What `peer` gets; nil for nothing.
    public func path(for peer: Peer) -> Path? { peer.resourceName.flatMap { named[$0] } ?? others }

    /// The paths to advertise while the node drains.
    package var draining: PeerPaths { PeerPaths(others?.draining, named: named.mapValues(\.draining)) }
}

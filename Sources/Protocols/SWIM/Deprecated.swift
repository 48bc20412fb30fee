/// The name of `GossipProtocol` up to 0.6.
@available(*, deprecated, renamed: "GossipProtocol") public typealias Instance = GossipProtocol

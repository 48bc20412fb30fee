/// The receivers of a direct message, which goes from daemon to daemon by the gossip's port.
public enum Audience: Hashable, Sendable {
    /// All nodes on this node's networks.
    case network
    /// Every lbd daemon that the gossip reaches, one message each.
    case group
    /// The daemon on the node of this name, if its address is known.
    case member(String)
    /// The daemon on the node of this name, which multicast does not reach. Not needed if each member gets a message of
    /// its own for `network` anyway.
    case unreached(String)
}

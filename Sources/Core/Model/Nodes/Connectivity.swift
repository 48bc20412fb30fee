/// Whether this node reaches the rest of the network, and so can trust its verdicts about other nodes.
package enum Connectivity: Hashable, Sendable {
    /// No fault of its own is suspected.
    case connected
    /// Some node is missing, and no gateway has shown yet that the fault is not on this side.
    case doubtful
    /// Nothing replies: no other node, no gateway and no client.
    case cutOff
}

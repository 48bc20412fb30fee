public import Wire

/// Addresses that this node is about to take over from their owner, with their open connections.
public struct HandoverRequest: Hashable, Sendable {
    /// The addresses, ascending. An optional request has one.
    public var addresses: [IPAddress]
    /// The previous owner, which announces them now and is the source of the connections.
    public var donor: String
    /// Whether the addresses are to stay where they are unless all connections can go along.
    public var isOptional: Bool
    /// The other nodes that can rewrite the connections of their pods.
    public var participants: Set<String>
    /// The nodes that are unreachable, whose connections can only be fetched later. In a failover the `donor` is one.
    public var absent: Set<String>
    /// Whether clients have stopped waiting for the `donor`, so that their UDP flows may have new pods for good.
    public var isLate = false

    /// Whether the `donor` has lost the addresses without handing them over.
    public var isFailover: Bool { absent.contains(donor) }

    /// A value with these fields.
    package init(
        addresses: [IPAddress], donor: String, isOptional: Bool, participants: Set<String>, absent: Set<String> = []
    ) {
        self.absent = absent
        (self.addresses, self.donor, self.isOptional, self.participants) = (addresses, donor, isOptional, participants)
    }
}

/// The progress of a handover of connections.
public enum HandoverReport: Hashable, Sendable {
    /// This node can give and take connections.
    case supported
    /// The connections of these addresses lead through this node now, as far as that was possible. A request that was
    /// given up gets no report.
    case fetched([IPAddress], from: String)
    /// The unknown connections of these addresses are safe from resets now, until their unreachable owner returns.
    case held([IPAddress])
    /// The nodes that are still fetching connections from this one.
    case donatingTo(Set<String>)
    /// Whether there is such a node. Released; the daemon reports `donatingTo` instead.
    case donating(Bool)
}

/// What a `FailureDetector` reports to the application.
public enum Report: Hashable, Sendable {
    /// Two heartbeats of a node with addresses are missing without notice, and it is being probed. Comes with each
    /// probe round.
    case overdue(String)
    /// An address owner is unreachable: neither this node, for this time, nor a prober has heard from it.
    case silent(String, for: Duration)
    /// The same for a node that sent heartbeats without having an address.
    case lost(String)
    /// A `silent` or `lost` node is reachable again, or one is that the gossip does not call alive. The latter is
    /// reported once a second at most.
    case heard(String)
    /// The node that is `heard` next has another daemon than the one that the gossip knows.
    case replaced(String)
    /// Whether a node announces addresses, according to its heartbeats. While it does, `silent` reports its failure. A
    /// node that is being restarted is reported only after the pause that it has asked for.
    case answering(String, Bool)
    /// Whether a node's heartbeats say that it keeps sending them without addresses. While they do, `lost` reports when
    /// it is gone.
    case steady(String, Bool)
    /// Whether no other node is reachable now, although one should be. True comes before any node is reported `silent`
    /// for this reason; false comes with the next packet of any node.
    case alone(Bool)
    /// A node announces other addresses than this one believes. Reported every 50 ms at most.
    case differs(String)
    /// This process was stopped or starved for this time. Other nodes may have taken over meanwhile.
    case late(by: Duration)
}

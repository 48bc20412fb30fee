public import KubeWatch
public import Wire

/// What a feature can report to the Balancer.
public enum FeatureReport: Hashable, Sendable {
    /// Write a Kubernetes Event of the type Warning about this Service.
    case warning(about: ObjectKey, reason: String, message: String)
    /// The same, of the type Normal.
    case notice(about: ObjectKey, reason: String, message: String)
    /// Write a Kubernetes Event about any other object.
    case event(EventRecord)
    /// Try once to write this text into a Lease, whose name begins with `lbd-`. The view shows the result.
    case store(String, inLease: String)
    /// The ports that the router may forward, after each change of their Lease and before the next event.
    case forwarded([ForwardedPort])
    /// List the Services anew, until that succeeds. The view's `servicesListedAt` shows the result.
    case listServices
    /// What keeps this node from forwarding traffic to the pods, after each change; nil for nothing.
    case diagnosis(Diagnosis?)
    /// Whether this node has lost the routes to its own pods, or to those of all other nodes, after each change.
    case lostPodRoutes(Bool)
    /// Whether this node has just booted and lost its pods, after each change. Meanwhile other nodes come first.
    case justBooted(Bool)
    /// The hosts that the previous daemon has found unreachable, with their addresses.
    case inherited(unreachable: [String: [IPAddress]])
    /// The progress of a handover of open connections.
    case handover(HandoverReport)
}

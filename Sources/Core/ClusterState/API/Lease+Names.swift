import KubeWatch

extension Lease {
    /// The name of the Lease that the leader holds.
    package static let leaderName = "lbd-controller"
    /// The name of the Lease that stores the Services' previous addresses.
    package static let historyName = "lbd-bindings"
}

import EventLoop
import KubeWatch
import Model
import Reporting
import Wire

/// A part of the daemon that reacts to the Balancer's decisions and makes none itself. It runs on the daemon's loop, so
/// it must not block, and it has its own timers.
package protocol Feature: AnyObject {
    /// These parts of the host's `view` have changed. The Balancer's directives have been carried out by now.
    func update(_ changes: Set<ViewPart>)

    /// Adds the feature's present state to a status. The result is called on another thread.
    var statusPart: @Sendable (inout NodeStatus) -> Void { get }

    /// The process is about to end. If it `isRestart`, the next daemon takes over at once.
    func stop(isRestart: Bool)

    /// Handles a datagram of another daemon's `FeatureHost.sendDatagram`. Returns whether it is for this feature.
    func receive(_ bytes: [UInt8]) -> Bool

    /// This node is about to take addresses from their owner, and waits for a `FeatureReport.handover`.
    func prepare(_ request: HandoverRequest)
}

extension Feature {
    /// Adds nothing.
    package var statusPart: @Sendable (inout NodeStatus) -> Void { { _ in } }
    /// Does nothing.
    package func stop(isRestart: Bool) {}
    /// Leaves the message to others.
    package func receive(_ bytes: [UInt8]) -> Bool { false }
    /// Does nothing.
    package func prepare(_ request: HandoverRequest) {}
}

/// What the daemon offers to its features.
package protocol FeatureHost: AnyObject {
    /// The loop for the feature's timers and sockets.
    var loop: Loop { get }
    /// The journal.
    var report: Reporter { get }
    /// The Balancer's current view of the cluster.
    var view: any ClusterView { get }
    /// Whether Services are known to be rules in this node's netfilter. It changes with `ViewPart.kubeProxy`.
    var hasKubeProxyRules: Bool { get }
    /// Whether this daemon has seen the node without these rules, as after a boot. No `ViewPart` reports a change.
    var wereKubeProxyRulesMissing: Bool { get }

    /// Starts to list and watch the routes. Call it once the view's phase is `current`.
    func watchRoutes()

    /// Sends one request to the API server. `completion` gets nil if there is no response.
    func call(_ call: APICall, completion: @escaping (Reply?) -> Void)

    /// Passes `report` to the Balancer. Features may be called again before this returns.
    func reportToBalancer(_ report: FeatureReport)

    /// Says that a feature's `statusPart` has changed in a way that bears on which apps are up.
    func scheduleAppsUpdate()

    /// Sends one datagram to the daemon of `node`, through the gossip port. The first byte identifies the feature.
    func sendDatagram(_ bytes: [UInt8], to node: String)

    /// Whether this node gets the traffic of `client` for an `address` with `lbd.io/share`; nil for an unknown client.
    func isShareNode(for client: IPAddress, at address: IPAddress) -> Bool?

    /// The folder for what the next daemon needs after a restart. A boot or a stop empties it.
    var runtimeFolder: String { get }

    /// What a feature has saved under `key` in the state file, in this process or an earlier one.
    func savedTable(_ key: String) -> [String: [String]]
    /// Saves `table` under `key`. This rewrites the whole file, so collect changes first.
    func save(_ table: [String: [String]], as key: String)
}

import EventLoop
import KubeWatch
import Model
import Reporting
import Wire

/// A part of the daemon that reacts to the Balancer's decisions and changes none. It runs on the daemon's loop, so it
/// must not block, and it has its own timers.
package protocol Feature: AnyObject {
    /// These parts of the host's `view` have changed. The Balancer's directives have been carried out by now.
    func update(_ changes: Set<ViewPart>)

    /// Adds the feature's present state to a status. The result is called on another thread.
    var statusPart: @Sendable (inout NodeStatus) -> Void { get }

    /// The process is about to end. If it `isRestart`, the next daemon takes over at once.
    func stop(isRestart: Bool)
}

/// What the daemon offers to its features.
package protocol FeatureHost: AnyObject {
    /// The loop for the feature's timers and sockets.
    var loop: Loop { get }
    /// The journal.
    var report: Reporter { get }
    /// The cluster as the Balancer sees it now.
    var view: any ClusterView { get }

    /// Has the Ingresses listed and watched from now on. Call it once the view's phase is `current`.
    func watchIngresses()

    /// Has a Kubernetes Event of the type Warning written about a Service.
    func warn(about service: ObjectKey, reason: String, message: String)
    /// The same, of the type Normal.
    func inform(about service: ObjectKey, reason: String, message: String)

    /// Tries once to write `text` into the view's `namesLease`.
    func storeNames(_ text: String)
    /// The same for its `forwardsLease`.
    func storeForwards(_ text: String)

    /// Whether this node gets the traffic of `client` for an `address` with `lbd.io/share`; nil for an unknown client.
    func carries(_ client: IPAddress, at address: IPAddress) -> Bool?

    /// The folder for what the next daemon needs after a restart. A boot or a stop empties it.
    var runtimeFolder: String { get }

    /// What a feature has saved under `key` in the state file, in this process or an earlier one.
    func savedTable(_ key: String) -> [String: [String]]
    /// Saves `table` under `key`. This rewrites the whole file, so collect changes first.
    func save(_ table: [String: [String]], as key: String)
}

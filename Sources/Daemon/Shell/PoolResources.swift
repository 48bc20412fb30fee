import Config
import EventLoop
import KubeWatch
import System

/// The pools in MetalLB's custom resources. Users apply several at once, and each alone may be invalid, so they are
/// read once the changes stop.
///
/// They take precedence over the ConfigMap. At the start its changes are deferred until it is known whether there are
/// any resources, or its pools would be active for a moment.
final class PoolResources {
    private static let debounceTime = Duration.milliseconds(500)
    /// How long the ConfigMap waits at most. A server may not say whether it has the resources.
    private static let configMapTimeout = Duration.seconds(3)

    private let loop: Loop
    private let onRead: ([CustomResource]) -> Void
    private let onConfigMap: (Change) -> Void
    private var debounceTimer: EventLoop.Timer?
    private var limit: EventLoop.Timer?
    private var manifests = ClusterManifests()
    private var active: [CustomResource] = []
    /// The changes of the ConfigMap that wait; nil once they do not wait any more.
    private var waiting: [Change]? = []

    /// `onRead` gets the resources after each change of their text; none if there is no IPAddressPool any more.
    /// `onConfigMap` gets the changes that have waited.
    ///
    /// - Throws: `Errno` if the loop cannot add a timer.
    init(
        loop: Loop, onRead: @escaping ([CustomResource]) -> Void, onConfigMap: @escaping (Change) -> Void
    ) throws(Errno) {
        self.loop = loop
        self.onRead = onRead
        self.onConfigMap = onConfigMap
        debounceTimer = try loop.timer { [unowned self] in deliverResourcesIfChanged() }
        limit = try loop.timer { [unowned self] in stopDeferringConfigMapChanges() }
    }

    /// Applies a change of a custom resource. Returns true if the change is deferred: one of the ConfigMap, until it is
    /// known whether there are custom resources.
    func storeResourceOrDeferConfigMap(_ change: Change) -> Bool {
        if waiting != nil, change.kind == .configMap {
            if waiting?.isEmpty == true { limit?.arm(at: loop.now.advanced(by: Self.configMapTimeout)) }
            waiting?.append(change)
            return true
        }
        guard Kind.custom.contains(change.kind) else { return false }
        manifests.apply(change)
        let hasNothing = waiting != nil && manifests.activeResources.isEmpty
        debounceTimer?.arm(at: loop.now.advanced(by: hasNothing ? .zero : Self.debounceTime))
        return false
    }

    private func deliverResourcesIfChanged() {
        guard manifests.isAnswered else { return }
        if manifests.isComplete, manifests.activeResources.text != active.text {
            active = manifests.activeResources
            onRead(active)
        }
        stopDeferringConfigMapChanges()
    }

    private func stopDeferringConfigMapChanges() {
        let changes = waiting ?? []
        waiting = nil
        changes.forEach(onConfigMap)
    }
}

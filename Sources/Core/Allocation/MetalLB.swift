import ClusterState
import KubeWatch
import Wire

/// What is seen of a MetalLB in the cluster: its Pods.
struct MetalLB {
    /// The Pods of its controller that run.
    private var controllers: Set<ObjectKey> = []
    /// The Pods of its speakers that run, with their nodes.
    private var speakers: [ObjectKey: String] = [:]
    /// When a speaker was last seen to run.
    private var spokeAt: Instant?
    /// Whether it is known if a controller runs: its Pods were listed, or the server does not show them, which counts
    /// as none.
    private(set) var isKnown = false
    /// Whether it is known at present. While the watch on Pods is broken, a controller may start unseen.
    private(set) var isCurrent = false
    /// Whether a speaker answers for addresses by itself, as far as this was noted.
    private var isServing = false
    /// The controller that was last reported in the journal.
    private var toldController: ObjectKey?

    /// The controller that runs: the first by name.
    var controller: ObjectKey? { controllers.min() }

    /// The first node by name whose speaker runs and is not in the gossip group, by `isHeard`. It and lbd could then
    /// both answer for an address.
    func stranger(isHeard: (String) -> Bool) -> String? { speakers.values.filter { !isHeard($0) }.min() }

    /// How long after the last speaker the nodes are chosen as it chose them: it may still answer for a while.
    private static let echo = Duration.seconds(60)

    /// Whether speakers run, or did until lately.
    mutating func hasSpeakers(at now: Instant) -> Bool {
        if !speakers.isEmpty { spokeAt = now }
        return spokeAt.map { $0.duration(to: now) < Self.echo } ?? false
    }

    /// Notes whether a speaker answers for addresses by itself. Returns whether that is news.
    mutating func note(isServing new: Bool) -> Bool {
        defer { isServing = new }
        return new != isServing
    }

    /// Takes a version of a Pod in its namespace. A Pod that is being deleted gives no more addresses; if its node is
    /// gone, it stays in that state for ever.
    mutating func update(_ pod: Pod) {
        removePod(pod.metadata.key)
        guard pod.phase == "Running", !pod.isBeingDeleted else { return }
        switch pod.component {
        case .controller: controllers.insert(pod.metadata.key)
        case .speaker: speakers[pod.metadata.key] = pod.nodeName ?? ""
        case nil: break
        }
    }

    mutating func removePod(_ key: ObjectKey) {
        controllers.remove(key)
        speakers[key] = nil
    }

    /// All Pods of its controller have been listed.
    mutating func synced() {
        isKnown = true
        isCurrent = true
    }

    /// The watch on Pods has broken.
    mutating func interrupted() {
        isCurrent = false
    }

    /// The server does not show Pods.
    mutating func forbidden() {
        isKnown = true
        isCurrent = true
        controllers = []
        speakers = [:]
    }

    /// Reports that MetalLB's controller keeps the allocation, and when it is gone. Only the node that holds the
    /// leader's Lease reports: `isHolder` says whether that is this one.
    mutating func tell(isHolder: Bool, in turn: inout Turn) {
        let controller = isHolder ? controller : nil
        defer { toldController = controller }
        switch (toldController, controller) {
        case (nil, let controller?):
            turn.record(
                .notice, .allocationYielded,
                "MetalLB's controller is running (pod \(controller)) and still assigns addresses to Services, so lbd "
                    + "only announces them. To have lbd assign them, stop the controller or set `allocate: "
                    + "always` in lbd.yaml"
            )
        case (_?, nil) where isHolder:
            turn.record(
                .notice, .allocationResumed, "MetalLB's controller is gone: lbd now assigns addresses to Services")
        default: break
        }
    }
}

import KubeWatch
import Wire

/// The running Pods of a MetalLB in the cluster.
struct MetalLBPods {
    /// The Pods of its controller that run.
    private var controllers: Set<ObjectKey> = []
    /// The Pods of its speakers that run, with their nodes.
    private var speakers: [ObjectKey: String] = [:]
    /// When a speaker was last seen to run.
    private var speakerSeenAt: Instant?
    /// Whether it is known if a controller runs: its Pods were listed, or the server does not show them, which counts
    /// as none.
    private(set) var isKnown = false
    /// Whether that knowledge is up to date. While the watch on Pods is broken, a controller may start unseen.
    private(set) var isCurrent = false
    /// Whether a speaker announces addresses independently of lbd, as last recorded.
    private var isServing = false
    /// The controller that was last reported in the journal.
    private var reportedController: ObjectKey?

    /// The controller that runs: the first by name.
    var controller: ObjectKey? { controllers.min() }

    /// The first node by name whose speaker runs and is not in the gossip group. That speaker and lbd could both
    /// announce an address.
    func firstSpeakerOutsideGossip(isInGossip: (String) -> Bool) -> String? {
        speakers.values.filter { !isInGossip($0) }.min()
    }

    /// How long MetalLB's election order is kept after the last speaker, which may still announce for a while.
    private static let speakerLingerTime = Duration.seconds(60)

    /// Whether speakers run, or did until lately.
    mutating func hasRecentSpeakers(at now: Instant) -> Bool {
        if !speakers.isEmpty { speakerSeenAt = now }
        return speakerSeenAt.map { $0.duration(to: now) < Self.speakerLingerTime } ?? false
    }

    /// Records whether a speaker announces addresses independently of lbd. Returns whether that has changed.
    mutating func setIsServingReturningChanged(_ new: Bool) -> Bool {
        defer { isServing = new }
        return new != isServing
    }

    /// Stores a version of a Pod in MetalLB's namespace. One that is being deleted does not count: it assigns no more
    /// addresses, and if its node is gone, it stays in that state for ever.
    mutating func trackPodIfRunning(_ pod: Pod) {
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
    mutating func markSynced() {
        isKnown = true
        isCurrent = true
    }

    /// The watch on Pods has broken.
    mutating func markWatchInterrupted() { isCurrent = false }

    /// The server refuses to list Pods, which counts as having none.
    mutating func assumeNoPodsAfterForbidden() {
        markSynced()
        controllers = []
        speakers = [:]
    }

    /// Logs that MetalLB's controller still assigns addresses, and when it is gone. Only the node that holds the
    /// leader's Lease logs: `isHolder` says whether that is this one.
    mutating func logControllerChange(isHolder: Bool, in turn: inout Turn) {
        let controller = isHolder ? controller : nil
        defer { reportedController = controller }
        switch (reportedController, controller) {
        case (nil, let controller?):
            turn.log(
                .notice, .allocationYielded,
                "MetalLB's controller is running (pod \(controller)) and still assigns addresses to Services, so lbd "
                    + "only announces them. To have lbd assign them, stop the controller or set `allocate: "
                    + "always` in lbd.yaml")
        case (_?, nil) where isHolder:
            turn.log(.notice, .allocationResumed, "MetalLB's controller is gone: lbd now assigns addresses to Services")
        default: break
        }
    }
}

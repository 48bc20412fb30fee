import Wire

@testable import KubeWatch

/// The controller manager, the scheduler and the kubelets of a `ReschedulingRun`. Each node starts with the only pod of
/// an app of its own name.
struct Deployments {
    struct Pod {
        enum State { case creating, lacksImage, running }

        var number: Int
        var app: String
        var node: String
        var state: State
        /// When its kubelet is done with the first pull.
        var pulledAt = Instant.zero
        var isTerminating = false

        var name: String { "\(app)-\(number)" }
        var version: String { "\(state) \(isTerminating)" }

        var json: String {
            let reason = state == .lacksImage ? "ImagePullBackOff" : "ContainerCreating"
            return #"{"metadata":{"namespace":"apps","name":"\#(name)","uid":"\#(number)","labels":{"app":"\#(app)"},"#
                + (isTerminating ? #""deletionTimestamp":"now","# : "")
                + #""resourceVersion":"\#(version)",\#(Deployments.owner("ReplicaSet", of: app))},"#
                + #""spec":{"nodeName":"\#(node)","containers":[{"image":"\#(app)"}]},"status":"#
                + (state == .running
                    ? #"{"phase":"Running"}}"#
                    : #"{"phase":"Pending","containerStatuses":[{"image":"\#(app)","state":{"waiting":"#
                        + #"{"reason":"\#(reason)"}}}]}}"#)
        }
    }

    var pods: [Pod]
    /// Otherwise only an app's first node has its image.
    var isRegistryUp = true
    /// The nodes that the scheduler chooses if it can, the first one first. Otherwise it chooses at random.
    var preferred: [String] = []
    /// The node of each new pod, by app.
    private(set) var placements: [String: [String]] = [:]
    private let apps: [String]
    private var rng: PRNG

    init(nodes: [String], seed: UInt64) {
        (apps, rng) = (nodes, PRNG(seed: seed))
        pods = nodes.map { Pod(number: 0, app: $0, node: $0, state: .running) }
    }

    static func owner(_ kind: String, of app: String) -> String {
        #""ownerReferences":[{"apiVersion":"apps/v1","kind":"\#(kind)","name":"\#(app)","uid":"\#(app)","#
            + #""controller":true}]"#
    }

    /// The node on which the pod of `app` has started.
    func node(of app: String) -> String? {
        pods.first { $0.app == app && $0.state == .running && !$0.isTerminating }?.node
    }

    func slice(of app: String) -> EndpointSlice {
        let endpoints = pods.filter { $0.app == app && $0.state != .creating }
            .map { EndpointSlice.Endpoint(nodeName: $0.node, isServing: $0.state == .running) }
        let metadata = ObjectMeta(key: ObjectKey(namespace: "apps", name: app))
        return EndpointSlice(metadata: metadata, serviceName: app, endpoints: endpoints)
    }

    /// The scheduler knows only the taints, so it may choose a node whose kubelet is not `working`.
    mutating func work(untainted: [String], working: Set<String>, at now: Instant) {
        pods.removeAll { $0.isTerminating && working.contains($0.node) }
        for (index, pod) in pods.enumerated() where working.contains(pod.node) && pod.pulledAt <= now {
            if isRegistryUp || pod.node == pod.app {
                pods[index].state = .running
            } else if pod.state == .creating {
                pods[index].state = .lacksImage
            }
        }
        for app in apps where !pods.contains(where: { $0.app == app && !$0.isTerminating }) {
            guard let node = preferred.first(where: untainted.contains) ?? untainted.randomElement(using: &rng) else {
                return
            }
            placements[app, default: []].append(node)
            let pulledAt = now.advanced(by: .milliseconds(Int.random(in: 500...4_000, using: &rng)))
            let number = placements.values.joined().count
            pods.append(Pod(number: number, app: app, node: node, state: .creating, pulledAt: pulledAt))
        }
    }
}

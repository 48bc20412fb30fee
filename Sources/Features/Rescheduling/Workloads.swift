import KubeWatch

/// The metadata of a pod, a ReplicaSet or a Deployment.
struct Metadata: Decodable, Sendable {
    struct Owner: Decodable, Sendable {
        var apiVersion: String
        var kind: String
        var name: String
        var uid: String
        var controller: Bool?
    }

    var namespace: String
    var name: String
    var uid: String
    var resourceVersion: String?
    var labels: [String: String]?
    var annotations: [String: String]?
    var ownerReferences: [Owner]?
    var deletionTimestamp: String?

    var key: ObjectKey { ObjectKey(namespace: namespace, name: name) }
    var controller: Owner? { ownerReferences?.first { $0.controller == true } }
}

/// The part of core/v1 Pod that decides whether it may be evicted.
struct AppPod: Decodable, Sendable {
    struct Status: Decodable, Sendable {
        var phase: String?
        var containerStatuses: [ContainerStatus]?
        var initContainerStatuses: [ContainerStatus]?
    }

    struct ContainerStatus: Decodable, Sendable {
        struct State: Decodable, Sendable { var waiting: Waiting? }
        struct Waiting: Decodable, Sendable { var reason: String? }

        var image: String?
        var state: State?
    }

    /// Why a kubelet says that a container waits, if its node cannot get the image.
    private static let imageFailures: Set<String?> = [
        "ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "RegistryUnavailable",
    ]

    var metadata: Metadata
    var spec: PodSpec
    var status: Status?

    /// Whether some container has never started.
    var isPending: Bool { status?.phase == "Pending" }

    /// An image that its node has failed to get. A first pull that is still under way does not count.
    var missingImage: String? {
        ((status?.initContainerStatuses ?? []) + (status?.containerStatuses ?? []))
            .first { Self.imageFailures.contains($0.state?.waiting?.reason) }?.image
    }

    /// The first image of a pod for which its node has started nothing, and reports no error. That may be a slow pull,
    /// or a sandbox that cannot be made, as without the pause image: the kubelet tells that only in an Event.
    var imageBeingCreated: String? {
        let all = (status?.initContainerStatuses ?? []) + (status?.containerStatuses ?? [])
        let isCreating = all.allSatisfy {
            ["ContainerCreating", "PodInitializing"].contains($0.state?.waiting?.reason)
        }
        return isCreating ? all.first?.image : nil
    }
}

/// The part of an apps/v1 ReplicaSet or Deployment that decides whether its pods may be evicted.
struct Workload: Decodable, Sendable {
    struct Spec: Decodable, Sendable {
        var strategy: Strategy?
        var template: Template
    }

    struct Strategy: Decodable, Sendable {
        var type: String?
        var rollingUpdate: [String: JSONValue]?

        /// Whether a rollout starts the new pod before the old one has ended.
        var overlaps: Bool {
            switch rollingUpdate?["maxSurge"] {
            case .integer(0), .string("0%"): false
            default: type != "Recreate"
            }
        }
    }

    struct Template: Decodable, Sendable { var spec: PodSpec }

    var metadata: Metadata
    var spec: Spec
}

/// The spec of a pod or of a template.
struct PodSpec: Decodable, Sendable {
    struct Container: Decodable, Sendable {
        var image: String?
        var imagePullPolicy: String?
        var ports: [Port]?
        var resources: Resources?
    }

    struct Port: Decodable, Sendable { var hostPort: Int? }

    struct Resources: Decodable, Sendable {
        var limits: [String: JSONValue]?
        var claims: [JSONValue]?
    }

    struct Toleration: Decodable, Sendable {
        var key: String?
        var `operator`: String?
        var value: String?
        var effect: String?
        var tolerationSeconds: Int?

        func matches(_ taint: Taint) -> Bool {
            ["", taint.key].contains(key ?? "") && ["", taint.effect].contains(effect ?? "")
                && (self.operator == "Exists" || value ?? "" == taint.value ?? "")
        }
    }

    struct SpreadConstraint: Decodable, Sendable {
        var maxSkew: Int
        var minDomains: Int?
        var topologyKey: String
        var whenUnsatisfiable: String
        var labelSelector: JSONValue?
        var matchLabelKeys: [String]?
        var nodeAffinityPolicy: String?
        var nodeTaintsPolicy: String?
    }

    var nodeName: String?
    var nodeSelector: [String: String]?
    var affinity: JSONValue?
    var topologySpreadConstraints: [SpreadConstraint]?
    var tolerations: [Toleration]?
    var hostNetwork: Bool?
    var containers: [Container]?
    var initContainers: [Container]?
    var volumes: [[String: JSONValue]]?

    /// The images of its containers and volumes, each with its pull policy.
    var images: [(reference: String, policy: String?)] {
        let all =
            ((initContainers ?? []) + (containers ?? [])).map { ($0.image, $0.imagePullPolicy) }
            + (volumes ?? []).map { ($0["image"]?["reference"]?.string, $0["image"]?["pullPolicy"]?.string) }
        return all.compactMap { reference, policy in reference.map { ($0, policy) } }
    }
}

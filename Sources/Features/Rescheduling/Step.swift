import FoundationEssentials
import KubeWatch

/// A pod that may be evicted, and a Service that is down for lack of it.
struct Candidate: Sendable {
    var node: String
    var pod: AppPod
    var service: ObjectKey
    /// Whether it is a replacement without its image. Otherwise its node is lost.
    var isReplacement = false
    /// All Services that select it, for the status.
    var services: [ObjectKey] = []

    /// `NAMESPACE/NAME`.
    var name: String { pod.metadata.key.description }
}

/// One request to the API server.
enum Step: Sendable {
    /// Is rescheduling switched on?
    case permission
    case lease(node: String)
    case taint(Node, isSet: Bool)
    case pods(node: String)
    /// For the `Survey` on behalf of a lost node: read the images of all nodes, or the pods of another node.
    case images(lost: String)
    case neighbours(node: String, lost: String)
    case pendingPods
    /// Read the pod's ReplicaSet, or that one's Deployment.
    case owner(Metadata.Owner, of: Candidate)
    /// Kubernetes before 1.22 knows only `v1beta1`.
    case evict(Candidate, version: String = "v1")

    enum Answer: Sendable {
        case done
        case lease(KubeletLease)
        case pods([AppPod])
        case images([String: Set<Image>])
        case owner(Workload)
        /// `status` is 0 without a readable answer.
        case failed(status: Int, problem: String)
    }

    var candidate: Candidate? {
        switch self {
        case .owner(_, of: let candidate), .evict(let candidate, _): candidate
        case .permission, .lease, .taint, .pods, .images, .neighbours, .pendingPods: nil
        }
    }

    /// Whether `Recovery` has asked for it.
    var isOfRecovery: Bool { if case .pendingPods = self { true } else { candidate?.isReplacement == true } }

    var call: APICall {
        let namespace = "namespaces/\(candidate?.pod.metadata.namespace.percentEncoded ?? "kube-node-lease")"
        switch self {
        case .permission: return .rescheduling
        case .lease(let node):
            return APICall(.get, "/apis/coordination.k8s.io/v1/\(namespace)/leases/\(node.percentEncoded)")
        case .taint(let node, let isSet): return node.patch(isTainted: isSet)
        case .images: return APICall(.get, "/api/v1/nodes")
        case .pendingPods: return APICall(.get, "/api/v1/pods?fieldSelector=\("status.phase=Pending".percentEncoded)")
        case .pods(let node), .neighbours(let node, _):
            let selector = "spec.nodeName=\(node),status.phase!=Succeeded,status.phase!=Failed"
            return APICall(.get, "/api/v1/pods?fieldSelector=\(selector.percentEncoded)")
        case .owner(let owner, _):
            return APICall(.get, "/apis/apps/v1/\(namespace)/\(owner.kind.lowercased())s/\(owner.name.percentEncoded)")
        case .evict(let candidate, let version):
            let pod = candidate.pod.metadata
            // A replacement that has started since it was listed must stay.
            let conditions = ["uid": pod.uid, "resourceVersion": candidate.isReplacement ? pod.resourceVersion : nil]
            let eviction: JSONValue = [
                "apiVersion": .string("policy/\(version)"), "kind": "Eviction",
                "metadata": ["namespace": .string(pod.namespace), "name": .string(pod.name)],
                "deleteOptions": ["preconditions": .object(conditions.compactMapValues { $0.map(JSONValue.string) })],
            ]
            return APICall(.post, "/api/v1/\(namespace)/pods/\(pod.name.percentEncoded)/eviction", eviction)
        }
    }

    struct LeaseObject: Decodable { var spec: KubeletLease }
    struct PodList: Decodable { var items: [AppPod]? }

    /// Reads the reply to `call`. A list of pods takes too long for the loop.
    func read(_ reply: Reply?) -> Answer {
        guard let reply else { return .failed(status: 0, problem: "the API server did not answer") }
        guard (200..<300).contains(reply.status) else { return .failed(status: reply.status, problem: reply.problem) }
        let (decoder, data) = (JSONDecoder(), Data(reply.body))
        let answer: Answer? =
            switch self {
            case .lease: try? .lease(decoder.decode(LeaseObject.self, from: data).spec)
            case .images: try? .images(decoder.decode(NodeList.self, from: data).images)
            case .pods, .neighbours, .pendingPods: try? .pods(decoder.decode(PodList.self, from: data).items ?? [])
            case .owner: try? .owner(decoder.decode(Workload.self, from: data))
            case .permission, .taint, .evict: .done
            }
        return answer ?? .failed(status: 0, problem: "the API server's answer is malformed")
    }
}

/// The part of a core/v1 NodeList that names the images.
struct NodeList: Decodable {
    struct Item: Decodable {
        var metadata: Name
        var status: Status?
    }

    struct Name: Decodable { var name: String }
    struct Status: Decodable { var images: [Names]? }
    struct Names: Decodable { var names: [String]? }

    var items: [Item]?

    var images: [String: Set<Image>] {
        (items ?? []).reduce(into: [:]) { all, node in
            all[node.metadata.name] = Set((node.status?.images ?? []).flatMap { $0.names ?? [] }.map(Image.init))
        }
    }
}

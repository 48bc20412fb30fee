import KubeWatch
import Model

// Silence does not prove that a node is off: an evicted pod may go on running beside its replacement. Each objection
// is a reason why a pod stays.

extension AppPod {
    /// The volumes that hold nothing beyond the pod's life. Any other kind, also an unknown one, may.
    private static let harmlessVolumes: Set = ["configMap", "secret", "projected", "downwardAPI", "emptyDir", "image"]
    /// The toleration that the API server gives every pod.
    private static let defaultTolerationSeconds = 300

    /// Whether it mounts a folder of the node, other than the system's, such as /etc/localtime or a device.
    var hasLocalData: Bool {
        (spec.volumes ?? []).compactMap { $0["hostPath"]?["path"]?.string }.contains { path in
            !["/dev/", "/etc/", "/lib/", "/proc/", "/run/", "/sys/", "/usr/", "/var/run/"].contains {
                "\(path)/".hasPrefix($0)
            }
        }
    }

    /// The objection that the pod itself shows.
    var objection: String? {
        if let objection = metadata.objection(unlessOwnedBy: "ReplicaSet") ?? metadata.annotations?.optOut(of: "it") {
            return objection
        }
        for volume in spec.volumes ?? [] where Self.harmlessVolumes.isDisjoint(with: volume.keys) {
            let kind = volume.keys.filter { $0 != "name" }.min() ?? "unknown"
            return "it may still be writing to its \(kind) volume \"\(volume["name"]?.string ?? "")\""
        }
        if let tie = spec.tie { return "it is tied to that node by \(tie)" }
        return spec.toleration(longerThanSeconds: Self.defaultTolerationSeconds)
    }
}

extension Workload {
    /// The objection of the pod's ReplicaSet, whose template shows what the user has asked for.
    var objectionOfReplicaSet: String? {
        if spec.template.spec.nodeName?.isEmpty == false { return "it is tied to that node by nodeName" }
        return metadata.objection(unlessOwnedBy: "Deployment")
            ?? spec.template.spec.toleration(longerThanSeconds: Suspect.waitSeconds)
    }

    /// The objection of the pod's Deployment.
    var objectionOfDeployment: String? {
        spec.strategy?.overlaps == false
            ? "its Deployment does not allow two pods at once (Recreate, or maxSurge 0)"
            : metadata.annotations?.optOut(of: "its Deployment")
    }
}

extension [String: String] {
    /// The objection in these annotations. A misspelt key or value counts too.
    func optOut(of subject: String) -> String? {
        let key = Service.rescheduleAnnotation
        let isAsked = contains { Spelling.nearest(to: $0, among: [key]) != nil && $1.lowercased() != "true" }
        return isAsked ? "\(subject) opts out by the annotation \(key)" : nil
    }
}

extension Metadata {
    fileprivate func objection(unlessOwnedBy kind: String) -> String? {
        guard controller?.kind != kind || controller?.apiVersion != "apps/v1" else { return nil }
        return "it belongs to \(controller.map { "the \($0.kind) \($0.name), not to a" } ?? "no") Deployment"
    }
}

extension PodSpec {
    fileprivate var tie: String? {
        if hostNetwork == true { return "hostNetwork" }
        for container in (containers ?? []) + (initContainers ?? []) {
            if container.ports?.contains(where: { $0.hostPort ?? 0 != 0 }) == true { return "a hostPort" }
            // Device plugins name their resources with a domain.
            let hasDevice = container.resources?.limits?.keys.contains { $0.contains("/") } == true
            if hasDevice || container.resources?.claims?.isEmpty == false { return "a device" }
        }
        return affinity?["podAffinity"]?[Self.required]?.elements.isEmpty == false ? "pod affinity" : nil
    }

    /// The replacement of a pod that tolerates lbd's taint could get the same node again.
    fileprivate func toleration(longerThanSeconds limit: Int) -> String? {
        let isAsked = tolerations?.contains {
            $0.matches(.unreachable) || $0.matches(.evicting) && $0.tolerationSeconds ?? .max > limit
        }
        return isAsked == true ? "it has a toleration of its own for an unreachable node" : nil
    }
}

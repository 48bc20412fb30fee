import KubeWatch
import Model
import Wire

/// Where clients' packets end without a reply. The cause may be intended, or on another node.
enum Symptom: Hashable, Comparable, Sendable {
    /// Those for a Service's pod on this node do not pass this node's firewall.
    case denied(ObjectKey)
    /// They pass it and begin TCP connections in vain, while the pod replies to this node.
    case shielded(ObjectKey)
    /// The pod does not reply to this node either.
    case hung(ObjectKey)
    /// Those for its pods on other nodes do not pass this node's firewall.
    case dropped(ObjectKey)
    /// kube-proxy's rules do not translate those for this address.
    case untranslated(IPAddress)
    /// They leave by a path on which this node's own connections fail too.
    case unreachable(Targets.Path)

    /// How many readings must show it. kube-proxy may take 10 s to write the rules for a new Service.
    var readingThreshold: Int {
        switch self {
        case .untranslated: DataPathChecker.faultThreshold + 5
        // `OwnPods` has confirmed it.
        case .hung: 1
        case .denied, .shielded, .dropped, .unreachable: DataPathChecker.faultThreshold
        }
    }

    var service: ObjectKey? {
        switch self {
        case .denied(let service), .shielded(let service), .hung(let service), .dropped(let service): service
        case .untranslated, .unreachable: nil
        }
    }

    /// Whether its subject is among the `targets`.
    func concerns(_ targets: Targets) -> Bool {
        switch self {
        case .denied, .shielded, .hung, .dropped: targets.pods.values.contains { $0.service == service }
        case .untranslated(let address): targets.addresses.contains(address)
        case .unreachable(let path): targets.samples[path] != nil
        }
    }

    /// The Services whose clients it may have hit on the node `nodeName`. The kernel's records name only the pod, which
    /// several Services may share.
    func services(in targets: Targets, nodeName: String) -> Set<ObjectKey> {
        if case .untranslated(let address) = self { return targets.services(at: address) }
        let pods: [IPAddress: Targets.Pod] = targets.pods.filter { _, pod in
            switch self {
            case .unreachable(let path): pod.path == path
            case .dropped: pod.service == service && pod.path.node != nodeName
            default: pod.service == service && pod.path.node == nodeName
            }
        }
        return Set(pods.keys.flatMap(targets.services(of:)))
    }

    private static func policyCure(for service: ObjectKey) -> String {
        "A NetworkPolicy sees the client's own address here, not one of the pod network: if there is one (`kubectl "
            + "-n \(service.namespace) get networkpolicy`) that is not meant to deny them, add the clients' network "
            + "to it as an `ipBlock`"
    }

    /// What was seen, the causes that fit it, and their cures.
    var warning: String {
        switch self {
        case .denied(let service):
            "this node dropped clients' packets before they reached its pod of \(service). "
                + "\(Self.policyCure(for: service)). Without a policy, \(Diagnosis.allowForwarding)"
        case .shielded(let service):
            "clients got no reply from a pod of \(service) on this node, although it replies to the node itself. "
                + "\(Self.policyCure(for: service)). Without a policy, check the pod's own routes, as with a VPN"
        case .hung(let service):
            "a pod of \(service) on this node replies neither to clients nor to the node itself, so it hangs or is "
                + "overloaded: read its log, and delete it to get a new one (`kubectl -n \(service.namespace) get "
                + "pods -o wide` lists it)"
        case .dropped(let service):
            "this node dropped clients' packets for the pods of \(service) on other nodes: unless that is intended, "
                + Diagnosis.allowForwarding
        case .untranslated(let address):
            "kube-proxy's rules on this node did not lead the clients of \(address) to a pod: \(Diagnosis.restartProxy)"
        case .unreachable(let path):
            "this node got no reply from the pod network on \"\(path.node)\", and knows of no node that does: check "
                + "that k3s or the pod network runs there; if it does, \(Diagnosis.allowOverlay)"
        }
    }
}

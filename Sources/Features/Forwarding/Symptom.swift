import KubeWatch
import Model
import Wire

/// Where clients' packets end without a reply. The cause may be intended, or on another node.
enum Symptom: Hashable, Comparable, Sendable {
    /// Those for a Service's pod on this node do not pass, or begin a TCP connection in vain.
    case denied(ObjectKey)
    /// Those for its pods on other nodes do not pass this node's firewall.
    case dropped(ObjectKey)
    /// kube-proxy's rules do not translate those for this address.
    case untranslated(IPAddress)
    /// They leave by a path on which this node's own connections fail too.
    case unreachable(Targets.Path)

    /// How many readings must show it. kube-proxy may take 10 s to write the rules for a new Service.
    var readingThreshold: Int {
        if case .untranslated = self { DataPathChecker.faultThreshold + 5 } else { DataPathChecker.faultThreshold }
    }

    var service: ObjectKey? {
        switch self {
        case .denied(let service), .dropped(let service): service
        case .untranslated, .unreachable: nil
        }
    }

    /// Whether its subject is among the `targets`.
    func concerns(_ targets: Targets) -> Bool {
        switch self {
        case .denied, .dropped: targets.pods.values.contains { $0.service == service }
        case .untranslated(let address): targets.addresses.contains(address)
        case .unreachable(let path): targets.samples[path] != nil
        }
    }

    /// The likely causes and their cures.
    var warning: String {
        switch self {
        case .denied(let service):
            "clients got no reply from a pod of \(service) on this node. A NetworkPolicy sees the client's own "
                + "address here, not one of the pod network: unless it is meant to deny them, add the clients' network "
                + "to it as an `ipBlock` (`kubectl -n \(service.namespace) get networkpolicy`). Without a policy, "
                + "check the pod and \(Diagnosis.allowForwarding)"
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

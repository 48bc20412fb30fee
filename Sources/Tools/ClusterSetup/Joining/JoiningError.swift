/// Why a node cannot fetch its kubeconfig.
package enum JoiningError: Error, Hashable, CustomStringConvertible {
    /// No kubelet's kubeconfig is on this host.
    case noKubelet
    /// The kubelet's kubeconfig in `file` does not lead to an API server that accepts it.
    case unusable(file: String, reason: String)
    /// The cluster does not give the account's token to its nodes.
    case notEnrolled
    /// The API server refuses the kubelet, and is not ready.
    case serverStarting
    /// The kubeconfig cannot be read or written.
    case file(String)

    /// The error in words, with what to do about it.
    package var description: String {
        switch self {
        case .noKubelet:
            "this host is not in a cluster yet (no kubelet kubeconfig): lbd joins once Kubernetes is installed"
        case .unusable(let file, let reason): "the kubelet's credentials in \(file) do not work either: \(reason)"
        case .notEnrolled: "run `sudo lbd enroll` on a control plane node; this node then joins automatically"
        case .serverStarting: "the API server is not ready: lbd keeps trying to join"
        case .file(let problem): problem
        }
    }
}

import KubeWatch
import System
import YAMLParser

/// Why a cluster cannot be prepared for lbd.
package enum EnrollmentError: Error, CustomStringConvertible {
    /// No admin's kubeconfig can be read; the value lists each place that was tried, and the reason.
    case noKubeconfig([String])
    /// The admin's kubeconfig, or the manifest, is wrong.
    case file(ConfigurationError)
    /// A system call failed.
    case system(Errno)
    /// The API server at `server` cannot be reached.
    case unreachable(server: String, ConnectionError)
    /// The API server does not accept the credentials in `file`.
    case unauthorized(file: String, server: String, message: String)
    /// The API server forbids `action` to the user of `file`.
    case forbidden(file: String, action: String, message: String)
    /// The API server refuses `action` for another reason.
    case refused(action: String, message: String)
    /// The cluster has not made a token for the account.
    case noToken(secret: String, seconds: Int64)
    /// A namespace in which something is to be made does not end.
    case namespaceStays(String)
    /// The admin's kubeconfig names the server by a loopback address, and this host has no other.
    case noAddress(server: String)
    /// The nodes' kubeconfig does not work from here. `server` was derived, not given by the user.
    case notAtAddress(server: String, reason: String)

    /// The error in words, with what to do about it.
    package var description: String {
        switch self {
        case .noKubeconfig(let problems):
            "cannot read an admin kubeconfig; tried\n"
                + problems.map { "  \($0)\n" }.joined()
                + "run this as root on a control plane node, or use --kubeconfig FILE"
        case .file(let error): error.description
        case .system(let error): error.description
        case .unreachable(let server, let error): "the API server at \(server) cannot be reached: \(error)"
        case .unauthorized(let file, let server, let message):
            "the API server at \(server) does not accept the credentials in \(file): \(message)"
        case .forbidden(let file, let action, let message):
            "cannot \(action): \(message); \(file) lacks admin permissions: "
                + "use --kubeconfig FILE with an admin kubeconfig"
        case .refused(let action, let message): "cannot \(action): \(message)"
        case .noToken(let secret, let seconds):
            "the cluster has not put a token into the Secret \(secret) within \(seconds) s: check that the controller "
                + "manager is running, and try again"
        case .namespaceStays(let name):
            "the namespace \(name) is stuck in Terminating, probably because of a pod on a dead node: run "
                + "kubectl -n \(name) delete pod --all --force, and try again"
        case .noAddress(let server):
            "\(server) is a loopback address, and this host has no default route from which to derive an address "
                + "for the nodes: use --server https://ADDRESS:PORT"
        case .notAtAddress(let server, let reason):
            "the nodes would not reach the API server at \(server): \(reason); use --server "
                + "https://HOST:PORT with an address that they can reach"
        }
    }
}

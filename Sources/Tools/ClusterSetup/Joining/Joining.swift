/// What `lbd join` does with a node's kubeconfig.
package enum Joining {
    /// The first line of a kubeconfig that lbd has fetched. Without it, the file is somebody's own.
    package static let mark =
        "# Fetched by lbd, which replaces this file when the cluster has another token or place for it."

    /// What is to be done.
    package enum Step: Hashable {
        /// The kubeconfig gets this text.
        case write(String)
        /// It stays as it is, for this reason.
        case tell(String)
        /// It is as it should be, or nothing can be said.
        case rest
    }

    /// Whether lbd has written the kubeconfig.
    static func isOurs(_ kubeconfig: [UInt8]) -> Bool { kubeconfig.starts(with: (mark + "\n").utf8) }

    /// What follows from the kubeconfig at `path`, nil if there is none, and from the text that was `fetched` for it.
    /// `isAccepted` tells whether the cluster accepts the present one.
    package static func step(
        at path: String, present: [UInt8]?, fetched: Result<String, JoiningError>, isAccepted: () -> Bool
    ) -> Step {
        guard let present else {
            return switch fetched {
            case .success(let text): .write(text)
            case .failure(let error): .tell("\(error)")
            }
        }
        switch fetched {
        case .success(let text) where isOurs(present): return Array(text.utf8) == present ? .rest : .write(text)
        case .success:
            // Somebody has put it there, and it stays active.
            guard !isAccepted() else { return .rest }
            return .tell("\(path) does not work, and lbd did not create it: delete it, and lbd fetches a new one")
        // Any other failure needs no message: the cluster is unreachable, or still accepts the kubeconfig.
        case .failure(.notEnrolled) where isOurs(present) && !isAccepted():
            return .tell("the cluster no longer accepts \(path): \(JoiningError.notEnrolled)")
        case .failure: return .rest
        }
    }
}

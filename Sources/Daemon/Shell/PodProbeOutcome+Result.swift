internal import Glibc
import Model
import System

extension PodProbeOutcome {
    /// The outcome of a `TCPProbe` that has awaited the server's close.
    init(_ result: Result<String, Errno>, isConnected: Bool) {
        switch result {
        case .success: self = .accepted
        case .failure(let error) where error.code == ECONNREFUSED: self = .refused
        case .failure(let error) where error.code == ETIMEDOUT: self = isConnected ? .queued : .failed
        // Some programs end an empty connection with a reset.
        case .failure(let error): self = error.code == ECONNRESET || isConnected ? .accepted : .failed
        }
    }
}

internal import Glibc
import System

/// Why the daemon cannot start.
package enum DaemonError: Error, CustomStringConvertible {
    /// An indispensable system call failed.
    case system(Errno)
    /// Another daemon holds the state folder at `path`.
    case alreadyRunning(path: String)
    /// The process has neither of the capabilities that the daemon needs.
    case unprivileged

    /// The closest error number of the kernel (errno(3)).
    package var code: Int32 {
        switch self {
        case .system(let error): error.code
        case .alreadyRunning: EBUSY
        case .unprivileged: EPERM
        }
    }

    /// The error in words, with what to do about it.
    package var description: String {
        switch self {
        case .system(let error): "\(error)"
        case .alreadyRunning(let path):
            "another lbd uses the state directory \(path); stop it first, or set `state` in lbd.yaml to "
                + "another directory"
        case .unprivileged:
            "the daemon needs CAP_NET_RAW and CAP_NET_ADMIN: start it with `sudo systemctl start lbd`, or as root"
        }
    }
}

internal import Glibc
import System

/// A file that one process at a time can lock (flock(2)). The lock ends with this object, or with the process.
final class LockFile {
    private let descriptor: FileDescriptor

    /// Takes the lock, and creates the file if it is missing.
    ///
    /// - Throws: `Errno`: EWOULDBLOCK if another process holds the lock.
    init(_ path: String) throws(Errno) {
        descriptor = try FileDescriptor(result: open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600), "open \(path)")
        guard flock(descriptor.rawValue, LOCK_EX | LOCK_NB) == 0 else { throw Errno.last("lock \(path)") }
    }
}

internal import Glibc

/// An open file descriptor with one owner, closed when this value is destroyed.
public struct FileDescriptor: ~Copyable, Sendable {
    /// The kernel's number, for calls that borrow the descriptor.
    public let rawValue: Int32
    /// Whether close(2) blocks for this kind of descriptor, so that a background thread calls it.
    var isSlowToClose = false

    /// Takes ownership of an open descriptor.
    public init(owning rawValue: Int32) {
        self.rawValue = rawValue
    }

    /// Takes ownership of the result of a system call that returns a descriptor, or -1 with `errno` set.
    ///
    /// - Throws: `Errno` with `action` if the call failed.
    public init(result: Int32, _ action: @autoclosure () -> String) throws(Errno) {
        guard result >= 0 else { throw Errno.last(action()) }
        rawValue = result
    }

    deinit {
        let number = rawValue
        if isSlowToClose, (try? BackgroundThread.start("close a descriptor") { _ = close(number) }) != nil { return }
        _ = close(number)
    }
}

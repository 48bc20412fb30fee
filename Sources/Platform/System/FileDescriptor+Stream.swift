internal import CLinux
internal import Glibc

/// What the stream sockets of all families have in common.
extension FileDescriptor {
    /// The next waiting connection; nil if there is none, or if the client has given it up.
    ///
    /// - Throws: `Errno`: EMFILE or ENFILE if there are no more descriptors; the connection goes on waiting.
    func acceptConnection() throws(Errno) -> FileDescriptor? {
        let accepted = accept(rawValue, nil, nil)
        if accepted < 0 && [EAGAIN, EINTR, ECONNABORTED].contains(errno) { return nil }
        let connection = try FileDescriptor(result: accepted, "accept a connection")
        guard fcntl(accepted, F_SETFL, O_NONBLOCK) == 0, fcntl(accepted, F_SETFD, FD_CLOEXEC) == 0 else {
            throw Errno.last("set up a connection")
        }
        return connection
    }

    /// Puts received bytes into the front of `buffer` and returns their number: 0 at the end, nil if nothing waits.
    ///
    /// - Throws: `Errno`: ECONNRESET if the other side went away.
    func receiveBytes(into buffer: inout [UInt8]) throws(Errno) -> Int? {
        let count = recv(rawValue, &buffer, buffer.count, 0)
        if count < 0 && (errno == EAGAIN || errno == EINTR) { return nil }
        guard count >= 0 else { throw Errno.last("receive from a socket") }
        return count
    }

    /// Sends as many of `bytes` as the kernel takes now, and returns their number; 0 if it takes none.
    ///
    /// - Throws: `Errno`: EPIPE if the other side went away.
    func sendBytes(_ bytes: ArraySlice<UInt8>) throws(Errno) -> Int {
        let count = bytes.withUnsafeBytes { send(rawValue, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL)) }
        if count < 0 && (errno == EAGAIN || errno == EINTR) { return 0 }
        guard count >= 0 else { throw Errno.last("send to a socket") }
        return count
    }
}

internal import Glibc
internal import Wire

/// Has another process replace a file that this one may not write. The request goes over a Unix socket: the file's path
/// and its new text, each followed by a NUL. The answer is the error's number in digits, or 0 if the file was written,
/// also followed by a NUL.
public enum DelegatedFile {
    /// How long each step may take the other process, which may have to be started first.
    private static let timeoutSeconds = 30
    /// The longest answer, in bytes.
    private static let maximumAnswerLength = 16

    /// Has the process behind `socket` replace the file at `path` by `contents`, which must not be empty or contain a
    /// NUL.
    ///
    /// - Throws: `Errno` from the other process; ENOENT or ECONNREFUSED if there is none.
    public static func write(path: String, contents: [UInt8], by socket: String) throws(Errno) {
        guard !contents.isEmpty, !contents.contains(0) else { throw Errno(EINVAL, "write \(path)") }
        let connection = try UnixSocket(connectingTo: socket, timeoutSeconds: timeoutSeconds)
        let code: Int32
        do throws(Errno) {
            try send(Array(path.utf8) + [0] + contents + [0], over: connection)
            let answer = try receive(1, from: connection, limit: maximumAnswerLength)[0]
            code = Int32(String(decoding: answer, as: UTF8.self)) ?? EBADMSG
        } catch {
            code = error.code
        }
        guard code == 0 else { throw Errno(code, "write \(path)") }
    }

    /// Handles one such request, which comes over `input`: replaces the file at `path` as `AtomicFile.write` does.
    /// Nothing changes if the request names another file, is incomplete, or is longer than `limit`.
    ///
    /// - Throws: `Errno`, which is sent to the other process as well.
    public static func serve(
        path: String, mode: UInt32, limit: Int, input: consuming FileDescriptor
    ) throws(Errno) {
        let connection = UnixSocket(owning: input)
        do throws(Errno) {
            let parts = try receive(2, from: connection, limit: limit)
            guard parts[0] == Array(path.utf8) else { throw Errno(EPERM, "write a file other than \(path)") }
            try AtomicFile.write(path: path, contents: parts[1], mode: mode)
        } catch {
            try? send(Array("\(error.code)\0".utf8), over: connection)
            throw error
        }
        try send(Array("0\0".utf8), over: connection)
    }

    private static func send(_ bytes: [UInt8], over connection: borrowing UnixSocket) throws(Errno) {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = try connection.send(rest)
            guard count > 0 else { throw Errno(ETIMEDOUT, "send to a socket") }
            rest = rest.dropFirst(count)
        }
    }

    /// The next `count` parts, each of which ends with a NUL.
    private static func receive(
        _ count: Int, from connection: borrowing UnixSocket, limit: Int
    ) throws(Errno) -> [[UInt8]] {
        var buffer = DelimitedBuffer(delimiter: 0, limitBytes: limit)
        var piece = [UInt8](repeating: 0, count: 65_536)
        var parts: [[UInt8]] = []
        while parts.count < count {
            guard let length = try connection.receive(into: &piece) else {
                throw Errno(ETIMEDOUT, "receive from a socket")
            }
            guard length > 0 else { throw Errno(ECONNRESET, "receive from a socket") }
            parts += buffer.append(Array(piece[..<length]))
            guard !buffer.isOverflowing else { throw Errno(EFBIG, "receive beyond \(limit) bytes") }
        }
        return parts
    }
}

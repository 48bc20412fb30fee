internal import Glibc
import System
import Varlink
import Wire

/// Asks the daemon on this node for its status.
package enum StatusClient {
    /// Why the daemon gave no status.
    package struct Failure: Error {
        /// The reason, and what to do about it.
        package var message: String
        /// Whether no daemon is running.
        package var isAbsent: Bool
    }

    /// The status of the daemon whose runtime folder is `folder`. Each step may take up to `timeoutSeconds`.
    package static func fetchStatus(folder: String, timeoutSeconds: Int) throws(Failure) -> NodeStatus {
        try call(StatusInterface.getStatus, folder: folder, timeoutSeconds: timeoutSeconds)
    }

    /// What happened last on the node of that daemon, the oldest first.
    package static func history(folder: String, timeoutSeconds: Int) throws(Failure) -> [HistoryEntry] {
        let reply: StatusInterface.HistoryReply = try call(
            StatusInterface.getHistory, folder: folder, timeoutSeconds: timeoutSeconds)
        return reply.entries
    }

    private static func call<Parameters: Decodable>(
        _ method: String, folder: String, timeoutSeconds: Int
    ) throws(Failure) -> Parameters {
        let path = "\(folder)/\(StatusInterface.socketName)"
        let message: [UInt8]
        do throws(Errno) {
            let socket = try UnixSocket(connectingTo: path, timeoutSeconds: timeoutSeconds)
            var rest = Call.message(method)[...]
            while !rest.isEmpty {
                let count = try socket.send(rest)
                guard count > 0 else { throw Errno(ETIMEDOUT, "ask") }
                rest = rest.dropFirst(count)
            }
            message = try receive(from: socket)
        } catch {
            throw Failure(
                message: explanation(of: error, path, timeoutSeconds),
                isAbsent: error.code == ENOENT || error.code == ECONNREFUSED)
        }
        do throws(VarlinkError) {
            return try Reply.parameters(Parameters.self, in: message)
        } catch {
            throw Failure(message: "the daemon at \(path) has an incompatible version: \(error)", isAbsent: false)
        }
    }

    private static func receive(from socket: borrowing UnixSocket) throws(Errno) -> [UInt8] {
        var buffer = DelimitedBuffer(delimiter: 0, limitBytes: Limit.replyBytes)
        var piece = [UInt8](repeating: 0, count: 65_536)
        while true {
            guard let count = try socket.receive(into: &piece) else { throw Errno(ETIMEDOUT, "receive the answer") }
            guard count > 0 else { throw Errno(ECONNRESET, "receive the answer") }
            if let message = buffer.append(Array(piece[..<count])).first { return message }
            guard !buffer.isOverflowing else { throw Errno(EMSGSIZE, "receive the answer") }
        }
    }

    private static func explanation(of error: Errno, _ path: String, _ timeoutSeconds: Int) -> String {
        switch error.code {
        case ENOENT, ECONNREFUSED: "the daemon is not running (nothing listens at \(path)): see systemctl status lbd"
        case EACCES, EPERM: "permission denied for \(path): use sudo, or join the group adm"
        case ETIMEDOUT, EAGAIN: "the daemon at \(path) did not respond within \(timeoutSeconds) s"
        case ECONNRESET, EPIPE: "the daemon at \(path) closed the connection: it just stopped, or has too many clients"
        default: "\(error)"
        }
    }
}

internal import Glibc
public import System
internal import Wire

/// Reads and changes single entries of the kernel's connection tracking.
public struct ConntrackSocket: ~Copyable {
    private let socket: NetlinkSocket

    /// - Throws: `Errno` if the kernel gives no socket.
    public init() throws(Errno) {
        socket = try NetlinkSocket(.netfilter, groups: 0, receiveBufferBytes: 16_384)
    }

    /// The entry that packets from the connection's client to its destination match; nil if there is none.
    public func find(_ connection: TrackedConnection) throws(Errno) -> Flow? {
        try socket.request([connection.lookup]).first.flatMap { try? Flow($0) }
    }

    /// Carries out requests of `TrackedConnection`, in one system call. One that fails does not stop the others.
    ///
    /// - Throws: `Errno` with the kernel's first refusal. Deleting an entry that does not exist is no error.
    public func send(_ requests: Message...) throws(Errno) {
        for (request, answer) in zip(requests, try socket.request(requests)) where answer.type == Message.Kind.error {
            var reader = ByteReader(answer.payload)
            let code = 0 &- Int32(bitPattern: (try? reader.readNative()) ?? 0)
            if code == 0 || code == ENOENT && request.type == Flow.delete { continue }
            throw Errno(code, "change a conntrack entry")
        }
    }
}

public import System
internal import Wire

/// Reads and changes single entries of the kernel's connection tracking.
public struct ConntrackSocket: ~Copyable {
    private let socket: NetlinkSocket

    /// - Throws: `Errno` if the kernel gives no socket.
    public init() throws(Errno) {
        socket = try NetlinkSocket(.netfilter, groups: 0, receiveBufferBytes: 8_192)
    }

    /// The entry that packets from the connection's client to its destination match; nil if there is none.
    public func find(_ connection: TrackedConnection) throws(Errno) -> TrackedConnection? {
        try socket.ask(connection.lookup).flatMap { try? Flow($0) }?.connection
    }

    /// Carries out a request of `TrackedConnection`.
    ///
    /// - Throws: `Errno` with the kernel's refusal.
    public func send(_ request: Message) throws(Errno) {
        guard let answer = try socket.ask(request), answer.type == Message.Kind.error else { return }
        var reader = ByteReader(answer.payload)
        let code = 0 &- Int32(bitPattern: (try? reader.readNative()) ?? 0)
        guard code == 0 else { throw Errno(code, "change a conntrack entry") }
    }
}

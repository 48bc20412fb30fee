import EventLoop
import System
import Wire

/// A socket that owns nftables tables of lbd. The kernel removes them when it is closed, so they never outlive a
/// daemon that is killed, and `nft flush ruleset` spares them.
package final class NFTables: Sendable {
    /// The socket's name in the service manager's store.
    package static let storedName = "nftables"
    private static let bufferBytes = 65_536

    let socket: NetlinkSocket

    private init(_ socket: consuming NetlinkSocket) { self.socket = socket }

    /// Takes over the previous daemon's socket, and with it the tables.
    package convenience init(adopting descriptor: consuming FileDescriptor) {
        ServiceManager.unstore(name: Self.storedName)
        self.init(NetlinkSocket(adopting: descriptor))
    }

    /// A socket that owns no table yet.
    package static func open() throws(Errno) -> NFTables {
        NFTables(try NetlinkSocket(.netfilter, groups: 0, receiveBufferBytes: Int32(bufferBytes)))
    }

    /// Has the service manager keep the socket for the next daemon.
    func bequeath() {
        ServiceManager.store(socket.rawValue, name: Self.storedName)
        ServiceManager.synchronize(within: .milliseconds(500))
    }

    /// Carries out a transaction. The kernel does that while it is being sent, and replies only with errors.
    func send(_ batch: Batch) throws(Errno) {
        socket.allowRequests(ofBytes: batch.bytes.count + Self.bufferBytes)
        _ = drainFirstError()
        try socket.send(batch.bytes)
        if let code = drainFirstError() { throw Errno(code, "load nftables rules") }
    }

    /// Reads all replies, and returns the first error among them.
    private func drainFirstError() -> Int32? {
        var buffer = [UInt8](repeating: 0, count: Self.bufferBytes)
        var first: Int32?
        // A reply has at least 36 bytes, so the socket's buffer holds no more.
        for _ in 0..<Self.bufferBytes / 16 {
            do throws(Errno) {
                guard let reception = try socket.receive(into: &buffer) else { break }
                // The header of NLMSG_ERROR, then the negative number. A copy of the request follows, and may be cut.
                var reader = ByteReader(buffer.prefix(reception.count).dropFirst(16))
                let code = (try? reader.readNative(UInt32.self)).map { 0 &- Int32(bitPattern: $0) } ?? 0
                if reception.senderPortID == 0, code > 0 { first = first ?? code }
            } catch {
                // An overrun is reported first, and the errors that fit are still there.
                continue
            }
        }
        return first
    }
}

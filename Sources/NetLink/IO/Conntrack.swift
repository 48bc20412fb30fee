public import System
internal import Wire

/// The kernel's connection tracking. With many entries these calls take long, so they are not for the loop.
public enum Conntrack {
    private static let bufferBytes = 32_768
    /// How many datagrams of the list are read, each with some 150 entries.
    private static let datagramLimit = 16_384

    /// The entries of a `dump` that `isWanted` accepts. The kernel makes each part while the one before is read.
    ///
    /// - Throws: `Errno` if the kernel gives no socket.
    public static func flows(in dump: Message = Flow.dump, where isWanted: (Flow) -> Bool) throws(Errno) -> [Flow] {
        let socket = try NetlinkSocket(.netfilter, groups: 0, receiveBufferBytes: Int32(4 * bufferBytes))
        try socket.send(dump.bytes)
        var buffer = [UInt8](repeating: 0, count: bufferBytes)
        var flows: [Flow] = []
        for _ in 0..<datagramLimit {
            guard let reception = try socket.receive(into: &buffer), reception.senderPortID == 0 else { break }
            var reader = ByteReader(buffer.prefix(reception.count))
            while let message = try? Message.next(in: &reader) {
                if let flow = try? Flow(message), isWanted(flow) { flows.append(flow) }
            }
        }
        return flows
    }

    /// Deletes these entries. One that is gone already is no error.
    ///
    /// - Throws: `Errno` if the kernel gives no socket.
    public static func delete(_ flows: [Flow]) throws(Errno) {
        guard !flows.isEmpty else { return }
        let socket = try NetlinkSocket(.netfilter, groups: 0, receiveBufferBytes: Int32(bufferBytes))
        for flow in flows { try socket.send(flow.deletion.bytes) }
    }
}

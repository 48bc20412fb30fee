internal import System
internal import Wire

extension NetlinkSocket {
    /// Sends a request that has one short answer, and returns that. This does not wait: the kernel answers while the
    /// request is being sent.
    func ask(_ request: Message) throws(Errno) -> Message? {
        try send(request.bytes)
        var buffer = [UInt8](repeating: 0, count: 1_024)
        while let reception = try receive(into: &buffer) {
            guard reception.senderPortID == 0 else { continue }
            var reader = ByteReader(buffer.prefix(reception.count))
            return try? Message.next(in: &reader)
        }
        return nil
    }
}

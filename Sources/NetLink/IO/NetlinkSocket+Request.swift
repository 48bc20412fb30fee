internal import System
internal import Wire

extension NetlinkSocket {
    /// Sends requests that each have one short answer, and returns the answers. This does not wait: the kernel answers
    /// while the requests are being sent.
    func request(_ requests: [Message], replyBytes: Int = 1_024) throws(Errno) -> [Message] {
        try send(requests.flatMap(\.bytes))
        var buffer = [UInt8](repeating: 0, count: replyBytes)
        var answers: [Message] = []
        for _ in requests {
            guard let reception = try receive(into: &buffer), reception.senderPortID == 0 else { break }
            var reader = ByteReader(buffer.prefix(reception.count))
            if let answer = try? Message.next(in: &reader) { answers.append(answer) }
        }
        return answers
    }
}

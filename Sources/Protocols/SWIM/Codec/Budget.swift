/// The room that is left in a datagram.
struct Budget {
    /// How many bytes the messages may take together, with the header that joins them.
    private let limitBytes: Int
    private var count = 0
    private var messageBytes = 0

    /// Room for the messages of one datagram of `limitBytes` bytes, encryption and checksum included.
    init(limitBytes: Int = Limit.datagramBytes) {
        self.limitBytes = limitBytes - Limit.wrappingBytes
    }

    /// The longest message that still fits, in bytes; negative if there is no room.
    var remainingBytes: Int {
        guard count < Limit.messagesPerDatagram else { return -1 }
        // A single message has no header. Several have one of two bytes, and two more for each message.
        return limitBytes - messageBytes - (count == 0 ? 0 : 2 + 2 * (count + 1))
    }

    /// Counts a message of `encodedLength` bytes in. Returns false if there is no room for it.
    mutating func spend(encodedLength: Int) -> Bool {
        guard encodedLength <= remainingBytes else { return false }
        count += 1
        messageBytes += encodedLength
        return true
    }
}

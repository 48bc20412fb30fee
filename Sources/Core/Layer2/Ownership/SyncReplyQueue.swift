import Membership
import Wire

/// The unsent parts of replies to requests for all owner records. A socket buffers about a hundred datagrams, and every
/// node replies at the same time. An overflow would drop the last part, which the requester waits for, so a long reply
/// is sent in bursts.
struct SyncReplyQueue {
    /// How many messages leave for one node at a time.
    static let burstSize = 16
    /// At this rate 10,000 owner records are sent before the request is repeated.
    static let period = Duration.milliseconds(10)

    private struct Reply {
        var requestID: UInt32
        var unsent: ArraySlice<DirectMessage.Body>
        var dueAt: Instant
    }

    private var byRequester: [String: Reply] = [:]

    /// Queues these `parts` of the owner records as the reply to the request `requestID` of the node `name`, unless
    /// that reply is under way.
    mutating func enqueueReply(to requestID: UInt32, from name: String, at now: Instant, parts: () -> [[UInt8]]) {
        guard byRequester[name]?.requestID != requestID else { return }
        // The last part is marked as the reply, and is sent even if there are no records.
        let parts = parts()
        let bodies =
            parts.dropLast().map(DirectMessage.Body.ownerRecords) + [.syncReply(parts.last ?? [], to: requestID)]
        byRequester[name] = Reply(requestID: requestID, unsent: bodies[...], dueAt: now)
    }

    /// Removes and returns the messages to send now, ordered by the requesters' names.
    mutating func drainDueMessages(at now: Instant) -> [(requester: String, body: DirectMessage.Body)] {
        var due: [(requester: String, body: DirectMessage.Body)] = []
        for (name, var reply) in byRequester.sorted(by: { $0.key < $1.key }) where reply.dueAt <= now {
            due += reply.unsent.prefix(Self.burstSize).map { (name, $0) }
            reply.unsent = reply.unsent.dropFirst(Self.burstSize)
            reply.dueAt = now.advanced(by: Self.period)
            byRequester[name] = reply.unsent.isEmpty ? nil : reply
        }
        return due
    }

    var nextDeadline: Instant? { byRequester.values.map(\.dueAt).min() }
}

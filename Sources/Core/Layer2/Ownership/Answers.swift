import ClusterState
import Membership
import Wire

/// The unsent parts of replies to requests for all owner records. A socket buffers about a hundred datagrams, and every
/// node replies at the same time. An overflow would drop the last part, which the requester waits for, so a long reply
/// is sent in bursts.
struct Answers {
    /// How many messages leave for one node at a time.
    static let burst = 16
    /// At this rate 10,000 owner records are sent before the request is repeated.
    static let period = Duration.milliseconds(10)

    private struct Answer {
        var question: UInt32
        var unsent: ArraySlice<DirectMessage.Body>
        var dueAt: Instant
    }

    private var byAsker: [String: Answer] = [:]

    /// Queues these `parts` of the owner records as the reply to the request `requestID` of the node `name`, unless
    /// that reply is under way.
    mutating func begin(_ requestID: UInt32, of name: String, at now: Instant, parts: () -> [[UInt8]]) {
        guard byAsker[name]?.question != requestID else { return }
        // The last part is marked as the reply, and is sent even if there are no records.
        let parts = parts()
        let bodies = parts.dropLast().map(DirectMessage.Body.registers) + [.answer(parts.last ?? [], to: requestID)]
        byAsker[name] = Answer(question: requestID, unsent: bodies[...], dueAt: now)
    }

    /// Removes and returns the messages to send now, ordered by the requesters' names.
    mutating func takeDue(at now: Instant) -> [(asker: String, body: DirectMessage.Body)] {
        var due: [(asker: String, body: DirectMessage.Body)] = []
        for (name, var reply) in byAsker.sorted(by: { $0.key < $1.key }) where reply.dueAt <= now {
            due += reply.unsent.prefix(Self.burst).map { (name, $0) }
            reply.unsent = reply.unsent.dropFirst(Self.burst)
            reply.dueAt = now.advanced(by: Self.period)
            byAsker[name] = reply.unsent.isEmpty ? nil : reply
        }
        return due
    }

    var nextDeadline: Instant? { byAsker.values.map(\.dueAt).min() }
}

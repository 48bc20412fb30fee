import ClusterState
import Membership
import Wire

/// The rest of long answers to nodes that have asked for all registers. A socket holds about a hundred datagrams, and
/// every node answers at the same time. What does not fit is the end, which the asker waits for, so a long answer
/// leaves in bursts.
struct Answers {
    /// How many messages leave for one node at a time.
    static let burst = 16
    /// At this pace 10,000 registers are told before the question is repeated.
    static let period = Duration.milliseconds(10)

    private struct Answer {
        var question: UInt32
        var unsent: ArraySlice<DirectMessage.Body>
        var dueAt: Instant
    }

    private var byAsker: [String: Answer] = [:]

    /// Begins to answer the `question` of the node `name` with these `parts` of the registers, unless that is under
    /// way.
    mutating func begin(_ question: UInt32, of name: String, at now: Instant, parts: () -> [[UInt8]]) {
        guard byAsker[name]?.question != question else { return }
        // The last part is marked as the answer. A daemon that knows nothing says so.
        let parts = parts()
        let bodies = parts.dropLast().map(DirectMessage.Body.registers) + [.answer(parts.last ?? [], to: question)]
        byAsker[name] = Answer(question: question, unsent: bodies[...], dueAt: now)
    }

    /// The messages to send now, ordered by the askers' names.
    mutating func takeDue(at now: Instant) -> [(asker: String, body: DirectMessage.Body)] {
        var due: [(asker: String, body: DirectMessage.Body)] = []
        for (name, var answer) in byAsker.sorted(by: { $0.key < $1.key }) where answer.dueAt <= now {
            due += answer.unsent.prefix(Self.burst).map { (name, $0) }
            answer.unsent = answer.unsent.dropFirst(Self.burst)
            answer.dueAt = now.advanced(by: Self.period)
            byAsker[name] = answer.unsent.isEmpty ? nil : answer
        }
        return due
    }

    var nextDeadline: Instant? { byAsker.values.map(\.dueAt).min() }
}

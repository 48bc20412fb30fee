import ARP
import ClusterState
import Wire

/// Asks now and then by ARP or NDP for an address that another node answers for, as a client would, and tells that node
/// whether it was heard. A node cannot know that itself.
struct Inspection {
    /// How often this node asks for an address. The addresses take turns.
    static let period = Duration.seconds(10)
    /// How soon it asks again if nobody answers; and after that, how soon it asks for the next address.
    static let repeatPeriod = Duration.seconds(2)
    /// How much the period varies, so that the nodes do not all ask at the same time.
    private static let jitter = 0.3
    /// How long after any answer this node counts as able to hear.
    private static let hearingTime = Duration.seconds(60)

    /// The question under way, and the node that should answer.
    struct Subject: Hashable {
        var question: ScopedAddress
        var owner: String
    }

    private(set) var subject: Subject?
    private(set) var dueAt: Instant?
    /// The address that was asked for last.
    private(set) var last: IPAddress?
    /// The address to ask for next, out of turn.
    private(set) var wanted: IPAddress?
    private var heardAt: Instant?
    /// The last address for which nobody answered, and how many times in a row.
    private var missed: (address: IPAddress, times: Int)?

    /// Begins, unless it has begun already.
    mutating func begin(at now: Instant, using rng: inout PRNG) {
        if dueAt == nil { dueAt = now.advanced(by: rng.jittered(Self.period, by: Self.jitter)) }
    }

    /// The owner of this address doubts whether it is heard: the address is asked for soon.
    mutating func want(_ address: IPAddress, at now: Instant) {
        guard let due = dueAt else { return }
        wanted = address
        dueAt = min(due, now.advanced(by: Self.repeatPeriod / 2))
    }

    /// Begins the question that is due: `new`, or none if there is no node to ask about.
    mutating func ask(_ new: Subject?, at now: Instant, using rng: inout PRNG) {
        subject = new
        wanted = nil
        if let new { last = new.question.address }
        dueAt = now.advanced(by: rng.jittered(Self.period, by: Self.jitter))
    }

    /// Notes an answer or the end of a question, also of one that was asked for another reason. Returns what to tell
    /// the owner.
    mutating func hear(
        _ report: ARP.Resolver.Report, at now: Instant
    ) -> (owner: String, question: ScopedAddress, finding: Finding)? {
        switch report {
        case .answered:
            heardAt = now
            return nil
        case .failed(let question):
            if question == subject?.question { subject = nil }
            return nil
        case .ended(let question, answers: let answers):
            guard let subject, subject.question == question else { return nil }
            self.subject = nil
            let before = missed.map { $0.address == question.address ? $0.times : 0 } ?? 0
            missed = answers.isEmpty ? (question.address, before + 1) : nil
            let isHearing = heardAt.map { $0.duration(to: now) <= Self.hearingTime } ?? false
            return (
                subject.owner, question, Finding(address: question.address, isHearing: isHearing, stations: answers)
            )
        }
    }

    /// How many times in a row nobody has answered for `address`, if it is the last such address; else 0.
    func misses(of address: IPAddress) -> Int { missed.map { $0.address == address ? $0.times : 0 } ?? 0 }

    /// Nobody has answered. The next question follows soon: for `address`, or for the next one in turn if it is nil.
    mutating func repeatSoon(_ address: IPAddress?, at now: Instant) {
        wanted = address
        dueAt = now.advanced(by: Self.repeatPeriod)
    }
}

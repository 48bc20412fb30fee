import ClusterState
import Heartbeat
import Membership
import SWIM
import Wire

/// What this daemon tells the others about which node answers for which address: what has changed, and what they ask
/// for or lack.
struct Exchange {
    /// How long changes are collected before the whole state is encoded again.
    private static let statePeriod = Duration.milliseconds(500)
    /// How long a node is not asked for its registers again after an answer that held nothing new.
    private static let fruitlessPause = Duration.milliseconds(300)
    /// The first bytes of lbd's part in the state that memberlist's members exchange.
    private static let stateMark = SWIM.Member.mark + [1]

    /// What this node answers for.
    private struct Own: Hashable {
        var count = 0
        var digest: UInt64 = 0
    }

    private let nodeName: String
    /// What was told last, so that only changes are sent.
    private var toldOwn = Own()
    private var toldVersion = -1
    private var toldState: [UInt8] = []
    /// When the whole state is to be told.
    private var stateDue: Instant? = .zero
    /// The nodes whose last answer held nothing new, and when it came.
    private var fruitless: [String: Instant] = [:]
    private(set) var answers = Answers()
    var concessions = Concessions()

    init(nodeName: String) {
        self.nodeName = nodeName
    }

    // MARK: Messages

    func post(_ body: DirectMessage.Body, to audience: Audience, in turn: inout Turn) {
        turn.emit(.post(DirectMessage(sender: nodeName, body).bytes, to: audience))
    }

    /// Sends these registers, in as many messages as they need.
    func send(_ registers: Registers.Entries, to audience: Audience, in turn: inout Turn) {
        for part in Self.encode(registers) { post(.registers(part), to: audience, in: &turn) }
    }

    /// Answers the `question` of the node `name` for all registers.
    mutating func answer(_ question: UInt32, of name: String, with registers: Registers, in turn: inout Turn) {
        answers.begin(question, of: name, at: turn.now) { Self.encode(registers.all) }
        sendAnswers(in: &turn)
    }

    /// Sends what is due of the answers that are under way.
    mutating func sendAnswers(in turn: inout Turn) {
        for (name, body) in answers.takeDue(at: turn.now) { post(body, to: .member(name), in: &turn) }
    }

    private static func encode(_ registers: Registers.Entries) -> [[UInt8]] {
        Registers.encode(registers, maximumBytes: DirectMessage.maximumRegisterBytes)
    }

    // MARK: What has changed

    /// Tells the others what this node knows, if that has changed. It answers for `count` addresses.
    mutating func tell(_ registers: Registers, answeringFor count: Int, in turn: inout Turn) {
        let own = Own(count: count, digest: registers.digests[nodeName] ?? 0)
        if own != toldOwn {
            toldOwn = own
            turn.emit(.heartbeat(.claims(count: own.count, digest: own.digest)))
        }
        if toldVersion != registers.version {
            toldVersion = registers.version
            turn.emit(.heartbeat(.digests(registers.digests)))
            stateDue = stateDue ?? turn.now.advanced(by: Self.statePeriod)
        }
        guard let due = stateDue, due <= turn.now else { return }
        stateDue = nil
        toldState = Self.stateMark + Registers.encode(registers.all, maximumBytes: .max).joined()
        turn.emit(.gossip(.userState(toldState)))
    }

    /// When the whole state is to be told.
    var nextDeadline: Instant? { stateDue }

    /// The registers in the state of another member; nil if that is no lbd daemon, or knows just what this
    /// one has told, as it does nearly always.
    func news(inState state: [UInt8]) -> ArraySlice<UInt8>? {
        state != toldState && state.starts(with: Self.stateMark) ? state.dropFirst(Self.stateMark.count) : nil
    }

    // MARK: Questions

    /// Asks the node `name`, which knows other registers. It is not asked at once if its last answer held nothing new.
    /// If it did not answer, the question may have been lost.
    func ask(_ name: String, question: UInt32, in turn: inout Turn) {
        if let last = fruitless[name], last.duration(to: turn.now) < Self.fruitlessPause { return }
        post(.wanted(question: question), to: .member(name), in: &turn)
    }

    /// The node `name` has answered. Whether that `isNews` is seen once its registers are merged.
    mutating func note(answerOf name: String, isNews: Bool, at now: Instant) {
        fruitless[name] = isNews ? nil : now
    }

    // MARK: Concessions

    /// Sends the new owners the concessions that they have not answered yet.
    mutating func tellConcessions(in turn: inout Turn) {
        for (owner, registers) in concessions.takeDue(at: turn.now) { send(registers, to: .member(owner), in: &turn) }
    }
}

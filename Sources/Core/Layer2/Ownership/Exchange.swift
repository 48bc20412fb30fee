import ClusterState
import Heartbeat
import Membership
import SWIM
import Wire

/// Sends this daemon's owner records to the others: the changes, and the records that they request or lack.
struct Exchange {
    /// How long changes are collected before the whole state is encoded again.
    private static let statePeriod = Duration.milliseconds(500)
    /// How long a node is not asked for its records again after a reply that held nothing new.
    private static let fruitlessPause = Duration.milliseconds(300)
    /// The first bytes of lbd's part in the state that memberlist's members exchange.
    private static let stateMark = SWIM.Member.mark + [1]

    /// The number and the digest of this node's addresses.
    private struct Own: Hashable {
        var count = 0
        var digest: UInt64 = 0
    }

    private let nodeName: String
    /// What was published last, so that only changes are sent.
    private var toldOwn = Own()
    private var toldVersion = -1
    private var toldState: [UInt8] = []
    /// When the whole state is to be published.
    private var stateDue: Instant? = .zero
    /// The nodes whose last reply held nothing new, and when it came.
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

    /// Sends these owner records, in as many messages as they need.
    func send(_ records: Registers.Entries, to audience: Audience, in turn: inout Turn) {
        for part in Self.encode(records) { post(.registers(part), to: audience, in: &turn) }
    }

    /// Replies to the request of the node `name` for all owner records.
    mutating func answer(_ requestID: UInt32, of name: String, with records: Registers, in turn: inout Turn) {
        answers.begin(requestID, of: name, at: turn.now) { Self.encode(records.all) }
        sendAnswers(in: &turn)
    }

    /// Sends the parts of queued replies that are due.
    mutating func sendAnswers(in turn: inout Turn) {
        for (name, body) in answers.takeDue(at: turn.now) { post(body, to: .member(name), in: &turn) }
    }

    private static func encode(_ records: Registers.Entries) -> [[UInt8]] {
        Registers.encode(records, maximumBytes: DirectMessage.maximumRegisterBytes)
    }

    // MARK: What has changed

    /// Passes changed digests to the heartbeats, and later all records to the gossip. `count` addresses are announced.
    mutating func tell(_ records: Registers, answeringFor count: Int, in turn: inout Turn) {
        let own = Own(count: count, digest: records.digests[nodeName] ?? 0)
        if own != toldOwn {
            toldOwn = own
            turn.emit(.heartbeat(.claims(count: own.count, digest: own.digest)))
        }
        if toldVersion != records.version {
            toldVersion = records.version
            turn.emit(.heartbeat(.digests(records.digests)))
            stateDue = stateDue ?? turn.now.advanced(by: Self.statePeriod)
        }
        guard let due = stateDue, due <= turn.now else { return }
        stateDue = nil
        toldState = Self.stateMark + Registers.encode(records.all, maximumBytes: .max).joined()
        turn.emit(.gossip(.userState(toldState)))
    }

    /// When the whole state is to be published.
    var nextDeadline: Instant? { stateDue }

    /// The encoded owner records in another member's gossip state; nil if that is no lbd daemon, or if the state equals
    /// the one that this node has published, as it nearly always does.
    func news(inState state: [UInt8]) -> ArraySlice<UInt8>? {
        state != toldState && state.starts(with: Self.stateMark) ? state.dropFirst(Self.stateMark.count) : nil
    }

    // MARK: Requests

    /// Requests the owner records of the node `name`, which has different ones, unless its last reply was recent and
    /// held nothing new. If it did not reply, the request may have been lost.
    func ask(_ name: String, question requestID: UInt32, in turn: inout Turn) {
        if let last = fruitless[name], last.duration(to: turn.now) < Self.fruitlessPause { return }
        post(.wanted(question: requestID), to: .member(name), in: &turn)
    }

    /// Starts or ends the pause in requests to the node `name`. Only merging its reply shows whether that had news.
    mutating func note(answerOf name: String, isNews replyHadNews: Bool, at now: Instant) {
        fruitless[name] = replyHadNews ? nil : now
    }

    // MARK: Release notices

    /// Sends the new owners the release notices that they have not acknowledged yet.
    mutating func tellConcessions(in turn: inout Turn) {
        for (owner, records) in concessions.takeDue(at: turn.now) { send(records, to: .member(owner), in: &turn) }
    }
}

import Heartbeat
import Membership
import SWIM
import Wire

/// Sends this daemon's owner records to the others: the changes, and the records that they request or lack.
struct OwnerRecordExchange {
    /// How long changes are collected before the whole state is encoded again.
    private static let statePeriod = Duration.milliseconds(500)
    /// How long a node is not asked for its records again after a reply that held nothing new.
    private static let requestCooldown = Duration.milliseconds(300)
    /// The first bytes of lbd's part in the state that memberlist's members exchange.
    private static let statePrefix = SWIM.Member.mark + [1]

    /// The number and the digest of this node's addresses.
    private struct OwnClaims: Hashable {
        var count = 0
        var digest: UInt64 = 0
    }

    private let nodeName: String
    /// What was published last, so that only changes are sent.
    private var publishedClaims = OwnClaims()
    private var publishedVersion = -1
    private var publishedState: [UInt8] = []
    /// When the whole state is to be published.
    private(set) var stateDue: Instant? = .zero
    /// The nodes whose last reply held nothing new, and when it came.
    private var lastReplyWithoutNews: [String: Instant] = [:]
    private(set) var replies = SyncReplyQueue()
    var releaseNotices = ReleaseNotices()

    init(nodeName: String) { self.nodeName = nodeName }

    // MARK: Messages

    func sendMessage(_ body: DirectMessage.Body, to audience: Audience, in turn: inout Turn) {
        turn.emit(.post(DirectMessage(sender: nodeName, body).bytes, to: audience))
    }

    /// Sends these owner records, in as many messages as they need.
    func sendRecords(_ records: OwnerRecords.Entries, to audience: Audience, in turn: inout Turn) {
        for part in Self.encodeInParts(records) { sendMessage(.ownerRecords(part), to: audience, in: &turn) }
    }

    /// Replies to the request of the node `name` for all owner records.
    mutating func replyToSyncRequest(
        _ requestID: UInt32, from name: String, with records: OwnerRecords, in turn: inout Turn
    ) {
        replies.enqueueReply(to: requestID, from: name, at: turn.now) { Self.encodeInParts(records.all) }
        sendDueSyncReplies(in: &turn)
    }

    /// Sends the parts of queued replies that are due.
    mutating func sendDueSyncReplies(in turn: inout Turn) {
        for (name, body) in replies.drainDueMessages(at: turn.now) { sendMessage(body, to: .member(name), in: &turn) }
    }

    private static func encodeInParts(_ records: OwnerRecords.Entries) -> [[UInt8]] {
        OwnerRecords.encode(records, maximumBytes: DirectMessage.maximumRecordBytes)
    }

    // MARK: What has changed

    /// Passes changed digests to the heartbeats, and later all records to the gossip. `count` addresses are announced.
    mutating func publishDigestsAndState(of records: OwnerRecords, announcedCount count: Int, in turn: inout Turn) {
        let own = OwnClaims(count: count, digest: records.digests[nodeName] ?? 0)
        if own != publishedClaims {
            publishedClaims = own
            turn.emit(.heartbeat(.claims(count: own.count, digest: own.digest)))
        }
        if publishedVersion != records.version {
            publishedVersion = records.version
            turn.emit(.heartbeat(.digests(records.digests)))
            stateDue = stateDue ?? turn.now.advanced(by: Self.statePeriod)
        }
        guard let due = stateDue, due <= turn.now else { return }
        stateDue = nil
        publishedState = Self.statePrefix + OwnerRecords.encode(records.all, maximumBytes: .max).joined()
        turn.emit(.gossip(.userState(publishedState)))
    }

    /// The encoded owner records in another member's gossip state; nil if that is no lbd daemon, or if the state equals
    /// the one that this node has published, as it nearly always does.
    func recordBytesIfDifferent(inGossipState state: [UInt8]) -> ArraySlice<UInt8>? {
        state != publishedState && state.starts(with: Self.statePrefix) ? state.dropFirst(Self.statePrefix.count) : nil
    }

    // MARK: Requests

    /// Requests the owner records of the node `name`, which has different ones, unless its last reply was recent and
    /// held nothing new. If it did not reply, the request may have been lost.
    func requestRecordsUnlessInCooldown(from name: String, requestID: UInt32, in turn: inout Turn) {
        if let last = lastReplyWithoutNews[name], last.duration(to: turn.now) < Self.requestCooldown { return }
        sendMessage(.syncRequest(id: requestID), to: .member(name), in: &turn)
    }

    /// Starts or ends the pause in requests to the node `name`. Only merging its reply shows whether that had news.
    mutating func updateRequestCooldown(for name: String, replyHadNews: Bool, at now: Instant) {
        lastReplyWithoutNews[name] = replyHadNews ? nil : now
    }

    // MARK: Release notices

    /// Sends the new owners the release notices that they have not acknowledged yet.
    mutating func sendDueReleaseNotices(in turn: inout Turn) {
        for (owner, records) in releaseNotices.collectDueAndScheduleRetries(at: turn.now) {
            sendRecords(records, to: .member(owner), in: &turn)
        }
    }
}

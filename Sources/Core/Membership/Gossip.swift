import ClusterState
import Heartbeat
import Liveness
import SWIM
import Wire

/// The members of the gossip group, with their state according to the gossip and the heartbeats.
struct Gossip {
    /// A member, and since when it has its present state.
    private struct Known {
        var member: SWIM.Member
        var metadata: Metadata?
        var since: Instant
        /// Whether it announced addresses, and no node receives its heartbeats any more.
        var isSilent = false
        /// The same if it had no address. Only features act on that.
        var isLost = false
        /// Whether heartbeats have come from another daemon than that of the `metadata`.
        var isReplaced = false
        /// When a node last received its heartbeat; set if `hasFailedAsOwner`.
        var heardAt: Instant?
        /// Whether its heartbeats say that it announces addresses. While they do, only missed heartbeats mark it as
        /// failed: a gossip report may come from a node that was cut off itself.
        var isAnswering = false
        /// Whether it sends heartbeats without having an address.
        var isSteady = false
        /// Whether it replies to the gossip by TCP although it is otherwise unreachable.
        var answersByStream = false
        /// Whether TCP shows that it is alive while none of its datagrams arrive.
        var lacksDatagrams = false
        /// Whether the gossip has dropped it for not replying to pings. Its heartbeats arrive, or did until recently.
        var isForgotten = false
        /// The factor by which the gossip extends its timeout.
        var stretch = 1

        /// Whether the failure detector has to monitor it.
        var isWatched: Bool { member.isListening || isAnswering }

        /// Whether it is reachable, as far as is known.
        var isHeard: Bool { isWatched && !isSilent && !lacksDatagrams }

        var status: Evidence.Status {
            guard isHeard else { return member.status == .left ? .left : .silent }
            return isLost || member.status != .alive ? .suspected : .heard
        }

        /// The same member after the gossip has reported `fresh`.
        func updated(_ fresh: SWIM.Member, at now: Instant) -> Known {
            var known = self
            known.member = fresh
            known.isForgotten = false
            let reported = Metadata(fresh.metadata)
            let isSameDaemon = reported?.instance == metadata?.instance
            // A direct message may have brought newer metadata.
            if !isSameDaemon || reported?.sequence ?? 0 >= metadata?.sequence ?? 0 { known.metadata = reported }
            // The heartbeat state starts afresh with each new daemon, and whenever a member returns.
            let isUnbroken = isSameDaemon && (member.isListening || !fresh.isListening)
            known.isSilent = isSilent && isUnbroken
            known.isLost = isLost && isUnbroken
            known.isReplaced = isReplaced && isSameDaemon
            known.isSteady = isSteady && isSameDaemon && fresh.isListening
            known.isAnswering = isAnswering && isSameDaemon && fresh.status != .left
            if fresh.address != member.address { known.stretch = 1 }
            known.lacksDatagrams = lacksDatagrams && fresh.isListening
            known.answersByStream = answersByStream && fresh.isListening && (isSilent || lacksDatagrams)
            // The gossip may report a change later than the heartbeats did.
            if known.isHeard != isHeard { known.since = now }
            return known
        }
    }

    /// The state of a node, according to the gossip and the heartbeats.
    enum Verdict: Hashable {
        /// The member is reachable and ready to announce. MetalLB's speakers exchange no owner records.
        case alive(Presence, knowsRegisters: Bool)
        /// The member is reachable but announces nothing: it has just started, or is about to leave.
        case away
        /// The member has been unreachable since this instant.
        case dead(since: Instant)
        /// The gossip does not know the node yet, but it has replied directly, so it exchanges owner records.
        case met
        /// The gossip says nothing about it.
        case unknown

        var isAlive: Bool {
            if case .alive = self { true } else { false }
        }

        var isDead: Bool {
            if case .dead = self { true } else { false }
        }
    }

    /// The shortest time between two log entries about CPU starvation, which comes in bursts and lasts a while.
    private static let starvedPause = Duration.seconds(60)
    /// How long a daemon that sends heartbeats but is no member is remembered after a report. It is reported every
    /// second, so by then it has gone or joined.
    private static let strangerTime = Duration.seconds(3)
    private static let strangerLimit = 128
    /// The largest group in which nodes without addresses send heartbeats. Each node reads those of all others.
    private static let steadyLimit = 10
    /// The most former members that are remembered.
    private static let formerLimit = 128

    private let nodeName: String
    private var members: [String: Known] = [:]
    /// Dead nodes that the gossip has forgotten. An old Lease must not make them look alive.
    private var former: [String: Known] = [:]
    /// The daemons that have replied directly but are not members yet, and when each entry expires.
    private var strangers: [String: Instant] = [:]
    private var impostor: SocketAddress?
    private var starvedUntil = Instant.zero
    /// Whether this node is in the process of leaving the group.
    private(set) var isLeaving = false
    /// Whether that has finished.
    private(set) var hasLeft = false
    /// The metadata that this node last published.
    private(set) var told: Metadata?
    private var sequence: UInt32 = 0
    private var toldMembers: [String: UInt64]?
    private var toldAlive: [String] = []
    /// Whether this node sends heartbeats also without addresses.
    private(set) var isSteady = false
    /// False once all heartbeats have stopped at once. No indirect prober replies then, so no owner is reported failed.
    private var hearsBeats = true
    private var pace = Pace()
    /// Whether the gossip port is open: another program may hold it.
    var isPortOpen = true
    /// The unreachable nodes that still reply to ARP or NDP probes for an address.
    var answering: Set<String> = []

    init(nodeName: String) {
        self.nodeName = nodeName
    }

    /// Applies a report of the gossip protocol to the table.
    mutating func hear(_ report: SWIM.Report, in turn: inout Turn) {
        switch report {
        case .changed(let member): update(member, in: &turn)
        case .forgotten(let name):
            members[name]?.isForgotten = true
            if let known = members[name], !known.isAnswering || known.isSilent { retire(name) }
        case .stretched(let name, by: let factor): stretch(name, by: factor, in: &turn)
        case .nameTaken(let address): tell(impostorAt: address, in: &turn)
        case .late(let duration): tell(starvedFor: duration, in: &turn)
        case .hasLeft:
            hasLeft = isLeaving
            isLeaving = false
        case .answeredByStreamAlone(let name):
            if members[name]?.isHeard == false { members[name]?.answersByStream = true }
        case .heard(let name, let isHeard):
            members[name]?.lacksDatagrams = !isHeard
            members[name]?.answersByStream = !isHeard
        case .told, .merged: break
        }
    }

    /// Tells the group that this node leaves, if another member is alive.
    mutating func leave(in turn: inout Turn) {
        guard !isLeaving, !hasLeft else { return }
        let others = members.values.filter { $0.member.name != nodeName && $0.member.status == .alive }
        guard !others.isEmpty else { return }
        isLeaving = true
        turn.emit(.gossip(.leave))
    }

    private mutating func retire(_ name: String) {
        if former.count >= Self.formerLimit { former = [:] }
        former[name] = members.removeValue(forKey: name)
    }

    private mutating func update(_ member: SWIM.Member, in turn: inout Turn) {
        let old = members[member.name] ?? former.removeValue(forKey: member.name)
        strangers[member.name] = nil
        let isSame = old?.member.status == member.status
        members[member.name] =
            old?.updated(member, at: turn.now)
            ?? Known(member: member, metadata: Metadata(member.metadata), since: turn.now)
        guard member.name != nodeName, !isSame || old?.member.address != member.address else { return }
        let (priority, id, text): (Record.Priority, Record.MessageID, String) =
            switch member.status {
            case .alive: (.notice, .memberAlive, "is alive at \(member.address)")
            case .suspect: (.notice, .memberSuspected, "does not answer at \(member.address)")
            case .dead: (.warning, .memberDead, "is dead: it did not answer at \(member.address)")
            case .left: (.notice, .memberLeft, "has left")
            }
        turn.record(priority, id, "gossip: member \"\(member.name)\" \(text)", node: member.name)
    }

    private mutating func stretch(_ name: String, by factor: Int, in turn: inout Turn) {
        guard let old = members[name]?.stretch, factor != old else { return }
        members[name]?.stretch = factor
        let text =
            factor > 1
            ? "answers slowly, or its link loses packets: its timeout is now \(factor) times the usual one"
            : "answers at normal speed again"
        turn.record(.notice, .memberStretched, "gossip: member \"\(name)\" \(text)", node: name)
    }

    private mutating func tell(impostorAt address: SocketAddress, in turn: inout Turn) {
        guard address != impostor else { return }
        impostor = address
        turn.record(
            .error, .nameTaken,
            "gossip: the member at \(address) has the same name as this node, \"\(nodeName)\": set `node` in lbd.yaml "
                + "on one of the two",
            node: nodeName)
    }

    private mutating func tell(starvedFor duration: Duration, in turn: inout Turn) {
        guard starvedUntil <= turn.now else { return }
        starvedUntil = turn.now.advanced(by: Self.starvedPause)
        let milliseconds = duration.nanoseconds / 1_000_000
        turn.record(.notice, .starved, "gossip: this daemon was paused or starved of CPU for \(milliseconds) ms")
    }

    // MARK: Heartbeats

    /// Applies a report of the failure detector to the table.
    mutating func hear(_ report: Heartbeat.Report, in turn: inout Turn) {
        switch report {
        case .silent(let name, for: let silence):
            guard members[name]?.isHeard == true else { return }
            members[name]?.isSilent = true
            members[name]?.answersByStream = false
            members[name]?.isAnswering = false
            members[name]?.since = turn.now
            members[name]?.heardAt = turn.now.advanced(by: .zero - silence)
            if members[name]?.isForgotten == true { retire(name) }
        case .lost(let name):
            members[name]?.isLost = true
        case .replaced(let name):
            members[name]?.isReplaced = true
        case .heard(let name):
            members[name]?.isLost = false
            if strangers[name] != nil { strangers[name] = turn.now.advanced(by: Self.strangerTime) }
            members[name]?.isSilent = false
        case .answering(let name, let isAnnouncing):
            // The last heartbeat of a node that leaves may arrive after its leave message.
            if members[name]?.member.status != .left || !isAnnouncing { members[name]?.isAnswering = isAnnouncing }
        case .steady(let name, let isSteady):
            members[name]?.isSteady = isSteady
        case .late(by: let duration):
            tell(starvedFor: duration, in: &turn)
        case .alone(let isAlone):
            hearsBeats = !isAlone
        case .differs, .overdue:
            break
        }
    }

    /// Records that the daemon on `name`, not yet a member, has replied to a direct request: it is reachable and
    /// exchanges owner records. Returns whether it was added.
    mutating func meet(_ name: String, at now: Instant) -> Bool {
        guard members[name] == nil, strangers[name] == nil, strangers.count < Self.strangerLimit else { return false }
        strangers[name] = now.advanced(by: Self.strangerTime)
        return true
    }

    /// Marks the node `name` as announcing after it has sent a claim of its own: it is alive even if it replies to no
    /// ping. From now on its heartbeats decide. Returns whether it was unreachable and has been marked.
    mutating func hearClaim(of name: String) -> Bool {
        guard let known = members[name], !known.isHeard, known.metadata != nil, known.member.status != .left else {
            return false
        }
        members[name]?.isAnswering = true
        members[name]?.isSilent = false
        return true
    }

    /// Forgets the unknown senders whose entries have expired. Returns whether there were any.
    mutating func forgetStrangers(at now: Instant) -> Bool {
        guard strangers.contains(where: { $0.value <= now }) else { return false }
        strangers = strangers.filter { $0.value > now }
        return true
    }

    /// Stores the metadata that the member `name` has sent directly. Returns whether they were newer.
    mutating func hear(metadata bytes: [UInt8], from name: String) -> Bool {
        guard let new = Metadata(bytes), let known = members[name]?.metadata, new.instance == known.instance,
            new.sequence > known.sequence
        else { return false }
        members[name]?.metadata = new
        return true
    }

    /// Publishes this node's metadata, the members to monitor and those known to be alive, each if it has changed.
    mutating func tell(_ metadata: Metadata, in turn: inout Turn) {
        var metadata = metadata
        metadata.sequence = sequence
        if metadata != told {
            sequence += 1
            metadata.sequence = sequence
            told = metadata
            let bytes = metadata.bytes
            turn.emit(.gossip(.metadata(bytes)))
            // The gossip is slow, so the metadata are also sent directly.
            turn.emit(.post(DirectMessage(sender: nodeName, .metadata(bytes)).bytes, to: .group))
        }
        let others = members.compactMapValues { known in
            known.isWatched ? known.metadata?.instance : nil
        }.filter { $0.key != nodeName }
        if others != toldMembers ?? [:] {
            toldMembers = others
            turn.emit(.heartbeat(.members(others)))
        }
        // A member that sends heartbeats need not be pinged as often.
        let senders = members.filter { $1.isHeard && ($1.isAnswering || $1.isSteady && !$1.isLost) && $0 != nodeName }
        let alive = hearsBeats ? senders.keys.sorted() : []
        if alive != toldAlive {
            toldAlive = alive
            turn.emit(.gossip(.knownAlive(alive)))
        }
    }

    /// Sends heartbeats even without addresses, if that `isWanted` and the group is small.
    mutating func beatSteadily(_ isWanted: Bool, in turn: inout Turn) {
        let isOn = isWanted && members.count < Self.steadyLimit && knowsOthers
        guard isOn != isSteady else { return }
        isSteady = isOn
        turn.emit(.heartbeat(.steady(isOn)))
    }

    /// Switches the gossip to the timing that suits its members, when that is due.
    mutating func setPace(in turn: inout Turn) {
        let others = members.values.map(\.member).filter { $0.name != nodeName && $0.isListening }
        guard let timing = pace.judge(others, at: turn.now) else { return }
        turn.emit(.gossip(.timing(timing)))
        let text =
            pace.foreigner.map { "uses memberlist's timing, because member \"\($0)\" is not lbd" }
            ?? "uses lbd's own timing, because all members are lbd"
        turn.record(.info, .gossipPace, "gossip: \(text)", node: pace.foreigner)
    }

    /// When the timing may change, or an unknown sender expires.
    var nextDeadline: Instant? { .earlier(pace.nextDeadline, strangers.values.min()) }

    // MARK: Queries

    /// The version of this node's last published attributes; nil before the first.
    var edition: Edition? { told.map { Edition(instance: $0.instance, sequence: sequence) } }

    /// Whether `version` is later than the stored metadata of the node `name`: a message was lost, or can no longer
    /// arrive.
    func lacks(_ version: Edition, of name: String) -> Bool {
        members[name]?.metadata.map { version.follows($0.edition) } ?? false
    }

    /// The members, ascending by name.
    var names: [String] { members.keys.sorted() }

    /// The attributes of the other reachable lbd daemons, by node. Includes those that announce no Service's address.
    var presences: [String: Presence] {
        members.compactMapValues { $0.isHeard ? $0.metadata?.presence : nil }.filter { $0.key != nodeName }
    }

    /// The same for one node.
    func presence(of name: String) -> Presence? { members[name].flatMap { $0.isHeard ? $0.metadata?.presence : nil } }

    /// The last known attributes of the other lbd daemons, reachable or not.
    var lastPresences: [String: Presence] {
        members.merging(former) { $1 }.compactMapValues { $0.metadata?.presence }.filter { $0.key != nodeName }
    }

    /// The same for those that reply by TCP, ARP or NDP although no gossip from them arrives.
    var replyingPresences: [String: Presence] {
        // Called after each event, and nearly always there are none.
        guard !answering.isEmpty || members.contains(where: { $0.value.answersByStream }) else { return [:] }
        return lastPresences.filter { name, _ in (members[name] ?? former[name]).map(onlyReplies) == true }
    }

    /// What the daemon of the node `name` has last published, if it took part then.
    func servingPresence(of name: String) -> Presence? {
        (members[name] ?? former[name])?.metadata.flatMap { $0.takesPart ? $0.presence : nil }
    }

    /// Whether the member `name` is reachable, as far as is known.
    func isHeard(_ name: String) -> Bool { members[name]?.isHeard == true }

    /// Whether the heartbeats of the member `name` have stopped while it had no address.
    func isLost(_ name: String) -> Bool { members[name]?.isLost == true }

    /// Whether every other reachable member that has a network waits for a stalled owner.
    var allHaveGrace: Bool {
        members.allSatisfy { name, known in
            name == nodeName || !known.isHeard
                || known.metadata.map { $0.presence.hasGrace || $0.presence.isNowhere } == true
        }
    }

    /// Whether a node sends no datagrams, but replies. After it has left the group, replies come from another program.
    private func onlyReplies(_ known: Known) -> Bool {
        !known.isHeard && known.member.status != .left && known.metadata != nil
            && (known.answersByStream || answering.contains(known.member.name))
    }

    /// Whether a member reports that it receives no gossip from some other.
    var hasDeafMembers: Bool { members.values.contains { $0.metadata?.presence.unheard.isEmpty == false } }

    /// Whether another lbd daemon is a member, alive or not.
    var knowsOthers: Bool {
        members.contains { $0.key != nodeName && $0.value.metadata != nil && $0.value.member.status != .left }
    }

    /// Whether another member is reachable, as far as is known.
    var hearsOthers: Bool { members.contains { $0.key != nodeName && $0.value.isHeard } }

    /// How many other members can be reached and have not stopped sending heartbeats.
    var heardCount: Int { members.count { $0.key != nodeName && $0.value.isHeard && !$0.value.isLost } }

    /// Whether all other lbd daemons that are members, and have not left, can be reached.
    var hearsAll: Bool {
        members.allSatisfy { name, known in
            name == nodeName || known.metadata == nil || known.member.status == .left || known.isHeard
        }
    }

    /// The state of the node `name`. A member without metadata is a MetalLB speaker.
    func verdict(on name: String) -> Verdict {
        guard let known = members[name] ?? former[name] else { return strangers[name] == nil ? .unknown : .met }
        guard known.isHeard else {
            // That a MetalLB speaker has left says nothing about the lbd that replaces it on its node.
            return known.member.status == .left && known.member.metadata.isEmpty ? .unknown : .dead(since: known.since)
        }
        if let metadata = known.metadata {
            return metadata.takesPart ? .alive(metadata.presence, knowsRegisters: true) : .away
        }
        if known.member.metadata.isEmpty { return .alive(.anywhere, knowsRegisters: false) }
        return Metadata.isYetToCome(known.member.metadata) ? .away : .unknown
    }

    /// What the gossip and the heartbeats show of each other member, also of a former one.
    var evidence: [String: Evidence] {
        members.merging(former) { $1 }.filter { $0.key != nodeName }.mapValues { known in
            var evidence = Evidence(known.status)
            (evidence.since, evidence.hasMissedHeartbeats) = (known.since, known.isSilent || known.isLost)
            evidence.process = known.isReplaced ? nil : known.metadata?.instance
            (evidence.presence, evidence.isReplying) = (known.metadata?.presence, onlyReplies(known))
            (evidence.takesPart, evidence.isAnnouncing) = (known.metadata?.takesPart == true, known.isAnswering)
            evidence.addresses = [known.member.address.address]
            return evidence
        }
    }

    /// The other members whose heartbeats have not stopped, unless they are on Wi-Fi, where that says little.
    var responsive: [String] {
        members.filter { $0.key != nodeName && (!$0.value.isLost || $0.value.metadata?.presence.isWireless == true) }
            .map(\.key)
    }

    /// The members' addresses, in no order.
    var addresses: [IPAddress] { members.values.map(\.member.address.address) }

    /// Where the gossip listens: the port of this node, and of all others.
    var port: UInt16 { members.values.lazy.map(\.member.address.port).min() ?? 7946 }

    /// Whether the node `name` has left the group gracefully.
    func hasLeft(_ name: String) -> Bool { farewell(of: name) != nil }

    /// When it left; nil if it has not.
    func farewell(of name: String) -> Instant? { members[name].flatMap { $0.member.status == .left ? $0.since : nil } }

    /// How long no node has received a heartbeat from the failed owner `name`; nil for any other node.
    func silence(of name: String, at now: Instant) -> Duration? {
        members[name].flatMap { $0.isSilent ? $0.heardAt?.duration(to: now) : nil }
    }

    /// The members, for the overview.
    func overview(at now: Instant) -> [Overview.GossipMember] {
        members.sorted { $0.key < $1.key }.map { name, known in
            Overview.GossipMember(
                // Missed heartbeats show as "suspect" even before the gossip notices.
                name: name,
                status: known.isSilent && known.member.status == .alive ? "suspect" : known.member.status.word,
                address: known.member.address.description,
                seconds: Int(known.since.duration(to: now).components.seconds),
                stretch: known.stretch > 1 ? known.stretch : nil)
        }
    }
}

extension SWIM.Member.Status {
    /// The status as the overview names it.
    fileprivate var word: String {
        switch self {
        case .alive: "alive"
        case .suspect: "suspect"
        case .dead: "dead"
        case .left: "left"
        }
    }
}

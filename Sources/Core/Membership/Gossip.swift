import ClusterState
import Heartbeat
import Liveness
import SWIM
import Wire

/// The group as the gossip and the beats on the network show it.
struct Gossip {
    /// A member, and since when it has its present state.
    private struct Known {
        var member: SWIM.Member
        var metadata: Metadata?
        var since: Instant
        /// Whether it answered for addresses, and no node hears it on the network any more.
        var isSilent = false
        /// The same if it had no address. Only features act on that.
        var isLost = false
        /// Whether heartbeats have come from another daemon than that of the `metadata`.
        var isReplaced = false
        /// When a node last heard it, if it is silent.
        var heardAt: Instant?
        /// Whether it answers for addresses, as its beats show. While it does, only the beats tell when it is gone. A
        /// report of the gossip may come from a node that was cut off itself, and does not count.
        var isAnswering = false
        /// Whether it sends heartbeats without having an address.
        var isSteady = false
        /// Whether it answers the gossip by TCP although it is not heard any more.
        var answersByStream = false
        /// Whether it lives, as TCP shows, and no datagram of its arrives.
        var lacksDatagrams = false
        /// Whether the gossip has forgotten it, since it answers no pings. Its beats are heard, or were until lately.
        var isForgotten = false
        /// By what factor the gossip extends its time to answer.
        var stretch = 1

        /// Whether the heartbeat has to watch it.
        var isWatched: Bool { member.isListening || isAnswering }

        /// Whether it can be reached, for all that is known.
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
            let told = Metadata(fresh.metadata)
            let isSameDaemon = told?.instance == metadata?.instance
            // It may have told something newer directly.
            if !isSameDaemon || told?.sequence ?? 0 >= metadata?.sequence ?? 0 { known.metadata = told }
            // The beats begin anew with each daemon, and with each return.
            let isUnbroken = isSameDaemon && (member.isListening || !fresh.isListening)
            known.isSilent = isSilent && isUnbroken
            known.isLost = isLost && isUnbroken
            known.isReplaced = isReplaced && isSameDaemon
            known.isSteady = isSteady && isSameDaemon && fresh.isListening
            known.isAnswering = isAnswering && isSameDaemon && fresh.status != .left
            if fresh.address != member.address { known.stretch = 1 }
            known.lacksDatagrams = lacksDatagrams && fresh.isListening
            known.answersByStream = answersByStream && fresh.isListening && (isSilent || lacksDatagrams)
            // The gossip may find out later than the beats.
            if known.isHeard != isHeard { known.since = now }
            return known
        }
    }

    /// What is known of a node.
    enum Verdict: Hashable {
        /// It answers for addresses, in this network, and may hear of registers.
        case alive(Presence, knowsRegisters: Bool)
        /// It can be reached and answers for nothing: it has just begun, or is about to leave.
        case away
        /// It cannot be reached, since this instant.
        case dead(since: Instant)
        /// The gossip does not know it yet, but it has answered directly: it hears of registers.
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

    /// How often at most it is reported that this daemon was starved: that comes in fits and lasts for a while.
    private static let starvedPause = Duration.seconds(60)
    /// How long a daemon that beats without being a member is remembered after a report. It is reported every second,
    /// so by then it has gone or joined.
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
    /// The daemons that have answered directly and are no members yet, and until when that counts.
    private var strangers: [String: Instant] = [:]
    private var impostor: SocketAddress?
    private var starvedUntil = Instant.zero
    /// Whether the group is being told that this node leaves.
    private(set) var isLeaving = false
    /// Whether it was told.
    private(set) var hasLeft = false
    /// What this node last told the group about itself.
    private(set) var told: Metadata?
    private var sequence: UInt32 = 0
    private var toldMembers: [String: UInt64]?
    private var toldAlive: [String] = []
    /// Whether this node sends heartbeats also without addresses.
    private(set) var isSteady = false
    /// False once all beats have ceased at a time. Then no witness answers either, so no owner is reported silent.
    private var hearsBeats = true
    private var pace = Pace()
    /// Whether this node can hear the others at all: another program may have its port.
    var isPortOpen = true
    /// The nodes that still answer for an address on the network, of those that are not heard.
    var answering: Set<String> = []

    init(nodeName: String) {
        self.nodeName = nodeName
    }

    /// Notes what the gossip has learnt.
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

    // MARK: The beats

    /// Notes what the beats on the network show.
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
        case .answering(let name, let isAnswering):
            // The last beat of a node that leaves may come after its farewell.
            if members[name]?.member.status != .left || !isAnswering { members[name]?.isAnswering = isAnswering }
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

    /// The daemon of the node `name` has answered what it was asked directly: what is sent to it arrives, and it hears
    /// of registers. Returns whether that is news.
    mutating func meet(_ name: String, at now: Instant) -> Bool {
        guard members[name] == nil, strangers[name] == nil, strangers.count < Self.strangerLimit else { return false }
        strangers[name] = now.advanced(by: Self.strangerTime)
        return true
    }

    /// The node `name` has said directly that it has taken addresses: it lives, even if it answers no ping. From now on
    /// its beats tell how long. Returns whether that is news.
    mutating func hearClaim(of name: String) -> Bool {
        guard let known = members[name], !known.isHeard, known.metadata != nil, known.member.status != .left else {
            return false
        }
        members[name]?.isAnswering = true
        members[name]?.isSilent = false
        return true
    }

    /// Forgets the daemons that are no members and were not heard again. Returns whether there were any.
    mutating func forgetStrangers(at now: Instant) -> Bool {
        guard strangers.contains(where: { $0.value <= now }) else { return false }
        strangers = strangers.filter { $0.value > now }
        return true
    }

    /// Notes what the member `name` has told directly about itself. Returns whether that is news.
    mutating func hear(metadata bytes: [UInt8], from name: String) -> Bool {
        guard let new = Metadata(bytes), let known = members[name]?.metadata, new.instance == known.instance,
            new.sequence > known.sequence
        else { return false }
        members[name]?.metadata = new
        return true
    }

    /// Tells the group about this node, and the heartbeat which nodes to watch, if that has changed.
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
        // A member that beats need not be pinged as often.
        let beating = members.filter { $1.isHeard && ($1.isAnswering || $1.isSteady && !$1.isLost) && $0 != nodeName }
        let alive = hearsBeats ? beating.keys.sorted() : []
        if alive != toldAlive {
            toldAlive = alive
            turn.emit(.gossip(.knownAlive(alive)))
        }
    }

    /// Sends heartbeats also without addresses, if that `isWanted` and the group is small.
    mutating func beatSteadily(_ isWanted: Bool, in turn: inout Turn) {
        let isOn = isWanted && members.count < Self.steadyLimit && knowsOthers
        guard isOn != isSteady else { return }
        isSteady = isOn
        turn.emit(.heartbeat(.steady(isOn)))
    }

    /// Makes the gossip use the times that suit its members, once that is due.
    mutating func setPace(in turn: inout Turn) {
        let others = members.values.map(\.member).filter { $0.name != nodeName && $0.isListening }
        guard let timing = pace.judge(others, at: turn.now) else { return }
        turn.emit(.gossip(.timing(timing)))
        let text =
            pace.foreigner.map { "uses memberlist's timing, because member \"\($0)\" is not lbd" }
            ?? "uses lbd's own timing, because all members are lbd"
        turn.record(.info, .gossipPace, "gossip: \(text)", node: pace.foreigner)
    }

    /// When the pace may change, or a daemon that is no member is forgotten.
    var nextDeadline: Instant? { .earlier(pace.nextDeadline, strangers.values.min()) }

    // MARK: What follows from it

    /// The edition of what this node last told about itself; nil before it has told anything.
    var edition: Edition? { told.map { Edition(instance: $0.instance, sequence: sequence) } }

    /// Whether `edition` is later than what the gossip has of the node `name`: a message was lost, or cannot come any
    /// more.
    func lacks(_ edition: Edition, of name: String) -> Bool {
        members[name]?.metadata.map { edition.follows($0.edition) } ?? false
    }

    /// The members, ascending by name.
    var names: [String] { members.keys.sorted() }

    /// What the other lbd daemons that can be reached tell about themselves, by node. Also those that answer for no
    /// Service's address.
    var presences: [String: Presence] {
        members.compactMapValues { $0.isHeard ? $0.metadata?.presence : nil }.filter { $0.key != nodeName }
    }

    /// The same for one node.
    func presence(of name: String) -> Presence? { members[name].flatMap { $0.isHeard ? $0.metadata?.presence : nil } }

    /// What the other lbd daemons have told last about themselves, whether they can be reached or not.
    var lastPresences: [String: Presence] {
        members.merging(former) { $1 }.compactMapValues { $0.metadata?.presence }.filter { $0.key != nodeName }
    }

    /// The same of those that reply by TCP, ARP or NDP although the gossip brings no news of them.
    var replyingPresences: [String: Presence] {
        // Asked after each event, and nearly always there are none.
        guard !answering.isEmpty || members.contains(where: { $0.value.answersByStream }) else { return [:] }
        return lastPresences.filter { name, _ in (members[name] ?? former[name]).map(onlyReplies) == true }
    }

    /// What the daemon of the node `name` has last published, if it took part then.
    func servingPresence(of name: String) -> Presence? {
        (members[name] ?? former[name])?.metadata.flatMap { $0.takesPart ? $0.presence : nil }
    }

    /// Whether the member `name` can be reached, for all that is known.
    func isHeard(_ name: String) -> Bool { members[name]?.isHeard == true }

    /// Whether the heartbeats of the member `name` have stopped while it had no address.
    func isLost(_ name: String) -> Bool { members[name]?.isLost == true }

    /// Whether each other member that is heard, and has a network, waits for a stalled owner.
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

    /// Whether a member has told that it does not hear some other.
    var hasDeafMembers: Bool { members.values.contains { $0.metadata?.presence.unheard.isEmpty == false } }

    /// Whether another lbd daemon is a member, alive or not.
    var knowsOthers: Bool {
        members.contains { $0.key != nodeName && $0.value.metadata != nil && $0.value.member.status != .left }
    }

    /// Whether another member can be reached, for all that is known.
    var hearsOthers: Bool { members.contains { $0.key != nodeName && $0.value.isHeard } }

    /// How many other members can be reached and have not stopped sending heartbeats.
    var heardCount: Int { members.count { $0.key != nodeName && $0.value.isHeard && !$0.value.isLost } }

    /// Whether all other lbd daemons that are members, and have not left, can be reached.
    var hearsAll: Bool {
        members.allSatisfy { name, known in
            name == nodeName || known.metadata == nil || known.member.status == .left || known.isHeard
        }
    }

    /// What is known of the node `name`. A member that says nothing about itself is a speaker of MetalLB's.
    func verdict(on name: String) -> Verdict {
        guard let known = members[name] ?? former[name] else { return strangers[name] == nil ? .unknown : .met }
        guard known.isHeard else {
            // The farewell of a speaker of MetalLB says nothing of the lbd that follows on its node.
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

    /// Whether the node `name` has said farewell.
    func hasLeft(_ name: String) -> Bool { farewell(of: name) != nil }

    /// When it has.
    func farewell(of name: String) -> Instant? { members[name].flatMap { $0.member.status == .left ? $0.since : nil } }

    /// How long no node has heard the beats of the node `name`; nil if they are heard, or were never.
    func silence(of name: String, at now: Instant) -> Duration? {
        members[name].flatMap { $0.isSilent ? $0.heardAt?.duration(to: now) : nil }
    }

    /// The members, for the overview.
    func overview(at now: Instant) -> [Overview.GossipMember] {
        members.sorted { $0.key < $1.key }.map { name, known in
            Overview.GossipMember(
                // A node that no beats come from is not heard, though the gossip has yet to find out.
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

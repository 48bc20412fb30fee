import Heartbeat
internal import Liveness
import SWIM
import Wire

/// The members of the gossip group, with their state according to the gossip and the heartbeats.
struct MemberTable {
    /// A member, and since when it has its present state.
    private struct Entry {
        var member: SWIM.Member
        var metadata: GossipMetadata?
        var since: Instant
        /// Whether it announced addresses, and no node receives its heartbeats any more.
        var hasFailedAsOwner = false
        /// The same if it had no address. Only features act on that.
        var hasFailedWhileIdle = false
        /// Whether heartbeats have come from another daemon than that of the `metadata`.
        var isReplaced = false
        /// When a node last received its heartbeat; set if `hasFailedAsOwner`.
        var lastHeartbeatAt: Instant?
        /// Whether its heartbeats say that it announces addresses. While they do, only missed heartbeats mark it as
        /// failed: a gossip report may come from a node that was cut off itself.
        var isAnnouncing = false
        /// Whether it sends heartbeats without having an address.
        var sendsIdleHeartbeats = false
        /// Whether it replies to the gossip by TCP although it is otherwise unreachable.
        var repliesOnlyByTCP = false
        /// Whether TCP shows that it is alive while none of its datagrams arrive.
        var lacksDatagrams = false
        /// Whether the gossip has dropped it for not replying to pings. Its heartbeats arrive, or did until recently.
        var isForgotten = false
        /// The factor by which the gossip extends its timeout.
        var timeoutFactor = 1

        /// Whether the failure detector has to monitor it.
        var isMonitored: Bool { member.isListening || isAnnouncing }

        /// Whether it is reachable, as far as is known.
        var isReachable: Bool { isMonitored && !hasFailedAsOwner && !lacksDatagrams }

        var status: NodeEvidence.Status {
            guard isReachable else { return member.status == .left ? .left : .dead }
            return hasFailedWhileIdle || member.status != .alive ? .suspected : .alive
        }

        /// The same member after the gossip has reported `fresh`.
        func updated(with fresh: SWIM.Member, at now: Instant) -> Entry {
            var known = self
            known.member = fresh
            known.isForgotten = false
            let reported = GossipMetadata(fresh.metadata)
            let isSameDaemon = reported?.instance == metadata?.instance
            // A direct message may have brought newer metadata.
            if !isSameDaemon || reported?.sequence ?? 0 >= metadata?.sequence ?? 0 { known.metadata = reported }
            // The heartbeat state starts afresh with each new daemon, and whenever a member returns.
            let isUnbroken = isSameDaemon && (member.isListening || !fresh.isListening)
            known.hasFailedAsOwner = hasFailedAsOwner && isUnbroken
            known.hasFailedWhileIdle = hasFailedWhileIdle && isUnbroken
            known.isReplaced = isReplaced && isSameDaemon
            known.sendsIdleHeartbeats = sendsIdleHeartbeats && isSameDaemon && fresh.isListening
            known.isAnnouncing = isAnnouncing && isSameDaemon && fresh.status != .left
            if fresh.address != member.address { known.timeoutFactor = 1 }
            known.lacksDatagrams = lacksDatagrams && fresh.isListening
            known.repliesOnlyByTCP = repliesOnlyByTCP && fresh.isListening && (hasFailedAsOwner || lacksDatagrams)
            // The gossip may report a change later than the heartbeats did.
            if known.isReachable != isReachable { known.since = now }
            return known
        }
    }

    /// The shortest time between two log entries about CPU starvation, which comes in bursts and lasts a while.
    private static let starvationLogInterval = Duration.seconds(60)
    /// How long a daemon that sends heartbeats but is no member is remembered after a report. It is reported every
    /// second, so by then it has gone or joined.
    private static let unknownSenderLifetime = Duration.seconds(3)
    private static let unknownSenderLimit = 128
    /// The largest group in which nodes without addresses send heartbeats. Each node reads those of all others.
    private static let idleHeartbeatMemberLimit = 10
    /// The most former members that are remembered.
    private static let formerMemberLimit = 128

    private let nodeName: String
    private var members: [String: Entry] = [:]
    /// Dead nodes that the gossip has forgotten. An old Lease must not make them look alive.
    private var formerMembers: [String: Entry] = [:]
    /// The daemons that have replied directly but are not members yet, and when each entry expires.
    private var unknownSenders: [String: Instant] = [:]
    private var duplicateNameAddress: SocketAddress?
    private var nextStarvationLogAt = Instant.zero
    /// Whether this node is in the process of leaving the group.
    private(set) var isLeaving = false
    /// Whether that has finished.
    private(set) var hasLeft = false
    /// The metadata that this node last published.
    private(set) var publishedMetadata: GossipMetadata?
    private var lastMonitoredMembers: [String: UInt64] = [:]
    private var lastKnownAlive: [String] = []
    /// Whether this node sends heartbeats also without addresses.
    private(set) var sendsIdleHeartbeats = false
    /// False once all heartbeats have stopped at once. No indirect prober replies then, so no owner is reported failed.
    private var receivesHeartbeats = true
    private var timingSelector = GossipTimingSelector()
    /// Whether the gossip port is open: another program may hold it.
    var isPortOpen = true
    /// The unreachable nodes that still reply to ARP or NDP probes for an address.
    var nodesReplyingToProbes: Set<String> = []

    init(nodeName: String) { self.nodeName = nodeName }

    /// Applies a report of the gossip protocol to the table.
    mutating func handleGossipReport(_ report: SWIM.Report, in turn: inout Turn) {
        switch report {
        case .changed(let member): updateMember(member, in: &turn)
        case .forgotten(let name):
            members[name]?.isForgotten = true
            if let known = members[name], !known.isAnnouncing || known.hasFailedAsOwner { moveToFormerMembers(name) }
        case .stretched(let name, by: let factor): recordTimeoutFactor(of: name, as: factor, in: &turn)
        case .nameTaken(let address): logDuplicateName(at: address, in: &turn)
        case .late(let duration): logCPUStarvation(for: duration, in: &turn)
        case .hasLeft:
            hasLeft = isLeaving
            isLeaving = false
        case .answeredByStreamAlone(let name):
            if members[name]?.isReachable == false { members[name]?.repliesOnlyByTCP = true }
        case .heard(let name, let receivesDatagrams):
            members[name]?.lacksDatagrams = !receivesDatagrams
            members[name]?.repliesOnlyByTCP = !receivesDatagrams
        case .told, .merged: break
        }
    }

    /// Tells the group that this node leaves, if another member is alive.
    mutating func leaveGroup(in turn: inout Turn) {
        guard !isLeaving, !hasLeft,
            members.values.contains(where: { $0.member.name != nodeName && $0.member.status == .alive })
        else { return }
        isLeaving = true
        turn.emit(.gossip(.leave))
    }

    private mutating func moveToFormerMembers(_ name: String) {
        if formerMembers.count >= Self.formerMemberLimit { formerMembers = [:] }
        formerMembers[name] = members.removeValue(forKey: name)
    }

    private mutating func updateMember(_ member: SWIM.Member, in turn: inout Turn) {
        let old = members[member.name] ?? formerMembers.removeValue(forKey: member.name)
        unknownSenders[member.name] = nil
        let isSame = old?.member.status == member.status
        members[member.name] =
            old?.updated(with: member, at: turn.now)
            ?? Entry(member: member, metadata: GossipMetadata(member.metadata), since: turn.now)
        guard member.name != nodeName, !isSame || old?.member.address != member.address else { return }
        let (priority, id, text): (Record.Priority, Record.MessageID, String) =
            switch member.status {
            case .alive: (.notice, .memberAlive, "is alive at \(member.address)")
            case .suspect: (.notice, .memberSuspected, "does not answer at \(member.address)")
            case .dead: (.warning, .memberDead, "is dead: it did not answer at \(member.address)")
            case .left: (.notice, .memberLeft, "has left")
            }
        turn.log(priority, id, "gossip: member \"\(member.name)\" \(text)", node: member.name)
    }

    private mutating func recordTimeoutFactor(of name: String, as factor: Int, in turn: inout Turn) {
        guard let old = members[name]?.timeoutFactor, factor != old else { return }
        members[name]?.timeoutFactor = factor
        let text =
            factor > 1
            ? "answers slowly, or its link loses packets: its timeout is now \(factor) times the usual one"
            : "answers at normal speed again"
        turn.log(.notice, .memberStretched, "gossip: member \"\(name)\" \(text)", node: name)
    }

    private mutating func logDuplicateName(at address: SocketAddress, in turn: inout Turn) {
        guard address != duplicateNameAddress else { return }
        duplicateNameAddress = address
        turn.log(
            .error, .nameTaken,
            "gossip: the member at \(address) has the same name as this node, \"\(nodeName)\": set `node` in lbd.yaml "
                + "on one of the two", node: nodeName)
    }

    private mutating func logCPUStarvation(for duration: Duration, in turn: inout Turn) {
        guard nextStarvationLogAt <= turn.now else { return }
        nextStarvationLogAt = turn.now.advanced(by: Self.starvationLogInterval)
        let milliseconds = duration.nanoseconds / 1_000_000
        turn.log(.notice, .starved, "gossip: this daemon was paused or starved of CPU for \(milliseconds) ms")
    }

    // MARK: Heartbeats

    /// Applies a report of the failure detector to the table.
    mutating func handleHeartbeatReport(_ report: Heartbeat.Report, in turn: inout Turn) {
        switch report {
        case .silent(let name, for: let silence):
            guard members[name]?.isReachable == true else { return }
            members[name]?.hasFailedAsOwner = true
            members[name]?.repliesOnlyByTCP = false
            members[name]?.isAnnouncing = false
            members[name]?.since = turn.now
            members[name]?.lastHeartbeatAt = turn.now.advanced(by: .zero - silence)
            if members[name]?.isForgotten == true { moveToFormerMembers(name) }
        case .lost(let name): members[name]?.hasFailedWhileIdle = true
        case .replaced(let name): members[name]?.isReplaced = true
        case .heard(let name):
            members[name]?.hasFailedWhileIdle = false
            if unknownSenders[name] != nil { unknownSenders[name] = turn.now.advanced(by: Self.unknownSenderLifetime) }
            members[name]?.hasFailedAsOwner = false
        case .answering(let name, let isAnnouncing):
            // The last heartbeat of a node that leaves may arrive after its leave message.
            if members[name]?.member.status != .left || !isAnnouncing { members[name]?.isAnnouncing = isAnnouncing }
        case .steady(let name, let isSteady): members[name]?.sendsIdleHeartbeats = isSteady
        case .late(by: let duration): logCPUStarvation(for: duration, in: &turn)
        case .alone(let isAlone): receivesHeartbeats = !isAlone
        case .differs, .overdue: break
        }
    }

    /// Records that the daemon on `name`, not yet a member, has replied to a direct request: it is reachable and
    /// exchanges owner records. Returns whether it was added.
    mutating func addNonMemberThatReplied(_ name: String, at now: Instant) -> Bool {
        guard members[name] == nil, unknownSenders[name] == nil, unknownSenders.count < Self.unknownSenderLimit else {
            return false
        }
        unknownSenders[name] = now.advanced(by: Self.unknownSenderLifetime)
        return true
    }

    /// Marks the node `name` as announcing after it has sent a claim of its own: it is alive even if it replies to no
    /// ping. From now on its heartbeats decide. Returns whether it was unreachable and has been marked.
    mutating func markReachableAfterClaim(by name: String) -> Bool {
        guard let known = members[name], !known.isReachable, known.metadata != nil, known.member.status != .left else {
            return false
        }
        members[name]?.isAnnouncing = true
        members[name]?.hasFailedAsOwner = false
        return true
    }

    /// Forgets the unknown senders whose entries have expired. Returns whether there were any.
    mutating func expireUnknownSenders(at now: Instant) -> Bool {
        guard unknownSenders.contains(where: { $0.value <= now }) else { return false }
        unknownSenders = unknownSenders.filter { $0.value > now }
        return true
    }

    /// Stores the metadata that the member `name` has sent directly. Returns whether they were newer.
    mutating func updateMetadataIfNewer(_ bytes: [UInt8], from name: String) -> Bool {
        guard let new = GossipMetadata(bytes), let known = members[name]?.metadata, new.instance == known.instance,
            new.sequence > known.sequence
        else { return false }
        members[name]?.metadata = new
        return true
    }

    /// Publishes this node's metadata, the members to monitor and those known to be alive, each if it has changed.
    mutating func publishMetadataAndSetMonitored(_ metadata: GossipMetadata, in turn: inout Turn) {
        var metadata = metadata
        metadata.sequence = publishedMetadata?.sequence ?? 0
        if metadata != publishedMetadata {
            metadata.sequence += 1
            publishedMetadata = metadata
            let bytes = metadata.bytes
            turn.emit(.gossip(.metadata(bytes)))
            // The gossip is slow, so the metadata are also sent directly.
            turn.emit(.post(DirectMessage(sender: nodeName, .metadata(bytes)).bytes, to: .group))
        }
        let others = members.compactMapValues { known in
            known.isMonitored ? known.metadata?.instance : nil
        }.filter { $0.key != nodeName }
        if others != lastMonitoredMembers {
            lastMonitoredMembers = others
            turn.emit(.heartbeat(.members(others)))
        }
        // A member that sends heartbeats need not be pinged as often.
        let senders = members.filter {
            $1.isReachable && ($1.isAnnouncing || $1.sendsIdleHeartbeats && !$1.hasFailedWhileIdle) && $0 != nodeName
        }
        let alive = receivesHeartbeats ? senders.keys.sorted() : []
        if alive != lastKnownAlive {
            lastKnownAlive = alive
            turn.emit(.gossip(.knownAlive(alive)))
        }
    }

    /// Sends heartbeats even without addresses, if that `isWanted` and the group is small.
    mutating func setIdleHeartbeats(enabled isWanted: Bool, in turn: inout Turn) {
        let isOn = isWanted && members.count < Self.idleHeartbeatMemberLimit && hasPeers
        guard isOn != sendsIdleHeartbeats else { return }
        sendsIdleHeartbeats = isOn
        turn.emit(.heartbeat(.steady(isOn)))
    }

    /// Switches the gossip to the timing that suits its members, when that is due.
    mutating func updateGossipTiming(in turn: inout Turn) {
        let others = members.values.map(\.member).filter { $0.name != nodeName && $0.isListening }
        guard let timing = timingSelector.switchTimingIfDue(forMembers: others, at: turn.now) else { return }
        turn.emit(.gossip(.timing(timing)))
        let text =
            timingSelector.firstNonLbdMember.map { "uses memberlist's timing, because member \"\($0)\" is not lbd" }
            ?? "uses lbd's own timing, because all members are lbd"
        turn.log(.info, .gossipPace, "gossip: \(text)", node: timingSelector.firstNonLbdMember)
    }

    /// When the timing may change, or an unknown sender expires.
    var nextDeadline: Instant? { .earlier(timingSelector.nextDeadline, unknownSenders.values.min()) }

    // MARK: Queries

    /// Whether `version` is later than the stored metadata of the node `name`: a message was lost, or can no longer
    /// arrive.
    func hasMetadataOlder(than version: AttributesVersion, for name: String) -> Bool {
        members[name]?.metadata.map { version.isNewer(than: $0.attributesVersion) } ?? false
    }

    /// Whether the member `name` is reachable, as far as is known.
    func isReachable(_ name: String) -> Bool { members[name]?.isReachable == true }

    /// Whether every other reachable member that has a network waits for a stalled owner.
    var allWaitForStalledOwners: Bool {
        members.allSatisfy { name, known in
            name == nodeName || !known.isReachable
                || known.metadata.map { $0.attributes.waitsForStalledOwner || $0.attributes.hasNoNetwork } == true
        }
    }

    /// Whether a node sends no datagrams, but replies. After it has left the group, replies come from another program.
    private func repliesButSendsNoGossip(_ known: Entry) -> Bool {
        !known.isReachable && known.member.status != .left && known.metadata != nil
            && (known.repliesOnlyByTCP || nodesReplyingToProbes.contains(known.member.name))
    }

    /// Whether a member reports that it receives no gossip from some other.
    var hasOneWayLinks: Bool { members.values.contains { $0.metadata?.attributes.unreachableNodes.isEmpty == false } }

    /// Whether another lbd daemon is a member, alive or not.
    var hasPeers: Bool {
        members.contains { $0.key != nodeName && $0.value.metadata != nil && $0.value.member.status != .left }
    }

    /// Whether another member is reachable, as far as is known.
    var hasReachablePeers: Bool { members.contains { $0.key != nodeName && $0.value.isReachable } }

    /// How many other members can be reached and have not stopped sending heartbeats.
    var reachablePeerCount: Int {
        members.count { $0.key != nodeName && $0.value.isReachable && !$0.value.hasFailedWhileIdle }
    }

    /// Whether all other lbd daemons that are members, and have not left, can be reached.
    var areAllPeersReachable: Bool {
        members.allSatisfy { name, known in
            name == nodeName || known.metadata == nil || known.member.status == .left || known.isReachable
        }
    }

    /// What the gossip and the heartbeats show of each other daemon, also of a former member.
    var evidence: [String: NodeEvidence] {
        var all = members.merging(formerMembers) { $1 }.compactMapValues(evidence)
        for name in unknownSenders.keys where all[name] == nil { all[name, default: .init()].hasRepliedDirectly = true }
        all[nodeName] = nil
        return all
    }

    /// The same for one member; nil if it is neither lbd nor a speaker of MetalLB, which has no metadata.
    private func evidence(about known: Entry) -> NodeEvidence? {
        let isSpeaker = known.metadata == nil && known.member.metadata.isEmpty
        guard isSpeaker || known.metadata != nil || GossipMetadata.isStartupPlaceholder(known.member.metadata) else {
            return nil
        }
        var evidence = NodeEvidence(known.status)
        evidence.addresses = [known.member.address.address]
        if isSpeaker, known.status == .left {
            (evidence.status, evidence.speakerLeftAt) = (.unknown, known.since)
            return evidence
        }
        evidence.since = known.since
        evidence.hasMissedHeartbeats = known.hasFailedAsOwner || known.hasFailedWhileIdle
        evidence.process = known.isReplaced ? nil : known.metadata?.instance
        evidence.attributes = known.metadata?.attributes
        evidence.isMetalLBSpeaker = isSpeaker
        evidence.isReplying = repliesButSendsNoGossip(known)
        evidence.isParticipating = known.metadata?.isParticipating == true
        evidence.isAnnouncing = known.isAnnouncing
        return evidence
    }

    /// Whether another member is reachable and ready to announce.
    var hasReadyPeers: Bool {
        members.contains { name, known in
            name != nodeName && known.isReachable && known.metadata?.isParticipating ?? known.member.metadata.isEmpty
        }
    }

    /// The members' addresses, in no order.
    var addresses: [IPAddress] { members.values.map(\.member.address.address) }

    /// Where the gossip listens: the port of this node, and of all others.
    var port: UInt16 { members.values.lazy.map(\.member.address.port).min() ?? 7946 }

    /// How long no node has received a heartbeat from the failed owner `name`; nil for any other node.
    func heartbeatSilence(ofFailedOwner name: String, at now: Instant) -> Duration? {
        members[name].flatMap { $0.hasFailedAsOwner ? $0.lastHeartbeatAt?.duration(to: now) : nil }
    }

    /// The members, for the overview.
    func overview(at now: Instant) -> [Overview.GossipMember] {
        members.sorted { $0.key < $1.key }.map { name, known in
            Overview.GossipMember(
                // Missed heartbeats show as "suspect" even before the gossip notices.
                name: name,
                status: known.hasFailedAsOwner && known.member.status == .alive ? "suspect" : known.member.status.word,
                address: known.member.address.description,
                seconds: Int(known.since.duration(to: now).components.seconds),
                stretch: known.timeoutFactor > 1 ? known.timeoutFactor : nil)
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

public import Wire

/// Sends heartbeats while this node announces addresses, and detects within a fifth of a second that another such node
/// has failed.
///
/// Heartbeats go to the whole network at once. They take the same path as the packets of clients, and cost the same for
/// one address as for a thousand. If an owner's heartbeats stop, this node probes it directly and through other nodes.
/// The owner counts as unreachable only if none has heard from it, so two lost heartbeats cost a probe and not a
/// failover. A process that was itself stopped or starved declares no node unreachable: it restarts its timeouts, and
/// reports the stall.
public struct FailureDetector: Sendable {
    /// The shortest time between two heartbeats, however often the announced addresses change.
    private static let shortestInterval = Duration.milliseconds(15)
    /// How often an unreachable node is probed. When it is back, it may have no reason to send heartbeats.
    private static let reprobeInterval = Duration.seconds(1)
    /// How often an unknown sender, a node that the gossip does not call alive, is reported as reachable.
    private static let unknownSenderInterval = Duration.seconds(1)
    /// The most unknown senders that are remembered.
    private static let unknownSenderLimit = 128

    /// How long a node must receive nothing, despite its probes, to count as cut off itself.
    private static let isolationTimeout = Duration.milliseconds(400)

    /// How often a digest mismatch is reported: a node announces other addresses than this one believes. When a
    /// heartbeat arrives, the news of a change may still be on its way.
    private static let mismatchReportInterval = Duration.milliseconds(50)

    /// How many packets were an earlier daemon's, were sent again, or came from a node that is not known to be alive.
    public private(set) var droppedCount: UInt64 = 0
    /// How many probe rounds were started for overdue nodes.
    public private(set) var inquiryCount: UInt64 = 0

    private let name: String
    private let instance: UInt64
    private let timing: Timing
    private let nanoseconds: Timing.Nanoseconds
    private let mutations: Mutation

    private var sentCount: UInt64 = 0
    private var claimCount: UInt32 = 0
    private var digest: UInt64 = 0
    private var isSteady = false
    private var farewellsLeft = 0
    private var nextHeartbeatAt: Instant?
    private var lastHeartbeatAt: Instant?

    /// Tracks the members that do not receive this node's multicast.
    private var unicastFallback = UnicastFallback()

    private var members: [String: UInt64] = [:]
    private var digests: [String: UInt64] = [:]
    /// When the digest mismatch of each node was last reported.
    private var mismatchReportedAt: [String: Instant] = [:]
    private var peers: [String: Peer] = [:]
    /// When the last packet of any other node arrived.
    private var lastPacketAt: Instant?
    /// Since when no packet has arrived from any other node, although one should have.
    private var aloneSince: Instant?
    private var probeNumber: UInt32 = 0
    private var unknownSenders: [String: UnknownSender] = [:]
    private var wakeAt: Instant?
    /// The next time at which a peer must be probed or declared unreachable.
    package private(set) var peerDeadline: Instant?

    /// The node `name`. `instance` is a random number that tells its daemon apart from others.
    public init(name: String, instance: UInt64, timing: Timing = Timing()) {
        self.init(name: name, instance: instance, timing: timing, mutations: [])
    }

    /// The same, with bugs planted by the simulation.
    package init(name: String, instance: UInt64, timing: Timing, mutations: Mutation) {
        self.mutations = mutations
        self.name = name
        self.instance = instance
        self.timing = timing
        nanoseconds = Timing.Nanoseconds(timing)
    }

    /// Handles an event and returns what to do about it, in order.
    public mutating func handle(_ event: Event, at now: Instant, using rng: inout PRNG) -> [Directive] {
        if case .timer = event, let (packet, wakeAt) = takeRoutineHeartbeat(at: now) {
            return [.send(packet, to: .network), .wake(at: wakeAt)]
        }
        var directives: [Directive] = []
        restartTimeoutsIfSelfStalled(at: now, &directives)
        switch event {
        case .claims(let count, let digest):
            self.digest = digest
            setOwnAddressCount(UInt32(clamping: count), at: now)
        case .steady(let isOn):
            guard isOn != isSteady else { break }
            isSteady = isOn
            if claimCount == 0 { scheduleImmediateHeartbeat(at: now) }
        case .digests(let digests):
            let steady = peers.keys.filter { !mayOwnAddresses($0) }
            self.digests = digests
            for index in peers.values.indices { peers.values[index].hasExpectedDigest = false }
            // A new owner gets a full timeout: it was just alive, and this node's link may have been down.
            for name in steady where isKnownAddressOwner(name) { peers[name]?.restartTimeout(at: now) }
            monitorOwnersNotYetHeardFrom(at: now)
        case .members(let members):
            self.members = members
            for name in peers.keys where members[name] != peers[name]?.instance { stopMonitoringPeer(name) }
            retractStaleAnnouncingReports(&directives)
            monitorOwnersNotYetHeardFrom(at: now)
        case .received(let packet, age: let age): handlePacket(packet, age: age, at: now, &directives)
        case .pause(let duration):
            let milliseconds = UInt16(clamping: duration.nanoseconds / 1_000_000)
            // Twice, because no later heartbeat would make up for a lost one.
            for _ in 0..<2 { broadcastHeartbeat(at: now, pauseMilliseconds: milliseconds, &directives) }
            nextHeartbeatAt = nil
        case .timer: wakeAt = nil
        }
        sendHeartbeatIfDue(at: now, &directives)
        updatePeerDeadline()
        if hasOverduePeer(at: now) {
            for name in peers.keys.sorted() { probeOrFailPeerIfOverdue(name, at: now, using: &rng, &directives) }
            updatePeerDeadline()
        }
        requestNextWakeUp(&directives)
        return directives
    }

    /// Detects from a late timer that this process was stopped or starved, and restarts all peers' timeouts.
    private mutating func restartTimeoutsIfSelfStalled(at now: Instant, _ directives: inout [Directive]) {
        guard let due = wakeAt, hasStalled(at: now) else { return }
        wakeAt = nil
        for name in peers.keys {
            peers[name]?.restartTimeout(at: now)
            peers[name]?.excludeGapFromJitter()
        }
        lastPacketAt = now
        directives.append(.report(.late(by: due.duration(to: now))))
    }

    private func hasStalled(at now: Instant) -> Bool {
        wakeAt.map { $0.advanced(byNanoseconds: nanoseconds.interval) < now } ?? false
    }

    // MARK: This node

    private mutating func setOwnAddressCount(_ count: UInt32, at now: Instant) {
        guard count != claimCount else { return }
        let hasBegun = claimCount == 0
        claimCount = count
        if hasBegun || count == 0 { scheduleImmediateHeartbeat(at: now) }
    }

    /// Sends a heartbeat as soon as allowed, so that the others start or stop monitoring this node at once.
    private mutating func scheduleImmediateHeartbeat(at now: Instant) {
        farewellsLeft = timing.farewellCount
        nextHeartbeatAt = lastHeartbeatAt.map { max(now, $0.advanced(by: Self.shortestInterval)) } ?? now
    }

    private mutating func sendHeartbeatIfDue(at now: Instant, _ directives: inout [Directive]) {
        guard let due = nextHeartbeatAt, due <= now else { return }
        if !mutations.contains(.sendsNoHeartbeats) { broadcastHeartbeat(at: now, &directives) }
        scheduleHeartbeat(after: due, at: now)
    }

    /// Handles the usual `Event.timer`, at which only this node's heartbeat is due. Returns the packet to multicast and
    /// when to wake again. If the result is nil, the caller has to send the event.
    package mutating func takeRoutineHeartbeat(at now: Instant) -> (packet: Packet, wakeAt: Instant)? {
        guard let due = nextHeartbeatAt, due <= now, claimCount > 0 || isSteady, !hasStalled(at: now),
            !unicastFallback.isActive(at: now), !mutations.contains(.sendsNoHeartbeats)
        else { return nil }
        updatePeerDeadline()
        guard !hasOverduePeer(at: now) else { return nil }
        scheduleHeartbeat(after: due, at: now)
        wakeAt = nextDeadline
        return wakeAt.map { (makeHeartbeat(), $0) }
    }

    private mutating func scheduleHeartbeat(after due: Instant, at now: Instant) {
        lastHeartbeatAt = now
        if claimCount == 0, !isSteady { farewellsLeft -= 1 }
        // Counted from when this heartbeat was due, so that small delays do not add up.
        let next = max(
            due.advanced(byNanoseconds: nanoseconds.interval), now.advanced(byNanoseconds: nanoseconds.interval / 2))
        nextHeartbeatAt = claimCount > 0 || isSteady || farewellsLeft > 0 ? next : nil
    }

    /// Sends one heartbeat by multicast, and by unicast where needed. A receiver drops a duplicate.
    private mutating func broadcastHeartbeat(
        at now: Instant, pauseMilliseconds: UInt16 = 0, _ directives: inout [Directive]
    ) {
        let packet = makeHeartbeat(pauseMilliseconds: pauseMilliseconds)
        directives.append(.send(packet, to: .network))
        guard unicastFallback.isActive(at: now) else { return }
        for name in membersWithoutMulticast(at: now) { directives.append(.send(packet, to: .unreached(name))) }
    }

    /// The members that do not receive this node's multicast, ascending.
    public func membersWithoutMulticast(at now: Instant) -> [String] {
        unicastFallback.nodesNeedingUnicast(at: now).filter { members[$0] != nil }
    }

    private mutating func makeHeartbeat(pauseMilliseconds: UInt16 = 0) -> Packet {
        let interval = UInt16(clamping: nanoseconds.interval / 1_000_000)
        let payload = HeartbeatPayload(
            claimCount: claimCount, digest: digest, intervalMilliseconds: interval,
            pauseMilliseconds: pauseMilliseconds, isSteady: isSteady && claimCount == 0)
        return makePacket(.beat(payload))
    }

    private mutating func makePacket(_ body: Packet.Body) -> Packet {
        sentCount += 1
        return Packet(sender: name, instance: instance, counter: sentCount, body: body)
    }

    // MARK: Other nodes

    private mutating func handlePacket(
        _ packet: Packet, age: Duration, at now: Instant, _ directives: inout [Directive]
    ) {
        guard packet.sender != name else { return }
        if let heartbeat = UnnamedHeartbeat(packet), peers[packet.sender]?.instance == packet.instance,
            recordIfRepeated(heartbeat, ageNanoseconds: age.nanoseconds, at: now)
        {
            return
        }
        let heardAt = now.advanced(by: .zero - age)
        if let aloneSince, aloneSince.duration(to: heardAt) > Self.isolationTimeout {
            for name in peers.keys { peers[name]?.excludeGapFromJitter() }
        }
        reportIfAddressDigestDiffers(packet, at: now, &directives)
        guard members[packet.sender] == packet.instance else {
            return recordAndReportUnknownSender(packet, at: now, &directives)
        }
        let before = peers[packet.sender]
        var peer = before ?? Peer(packet, at: heardAt)
        let isNew =
            before == nil
            ? unknownSenders[packet.sender]?.isReplay(packet) != true : peer.recordPacketIfNewer(packet, at: heardAt)
        guard isNew else {
            droppedCount += 1
            return
        }
        peer.probeRound = nil
        peer.reprobeAt = nil
        if case .beat(let payload) = packet.body {
            peer.hasExpectedDigest = payload.digest == digests[packet.sender] ?? 0
        }
        peers[packet.sender] = peer
        lastPacketAt = max(lastPacketAt ?? heardAt, heardAt)
        if aloneSince != nil {
            aloneSince = nil
            directives.append(.report(.alone(false)))
        }
        if before?.isUnreachable == true { directives.append(.report(.heard(packet.sender))) }
        if peer.isAnnouncing != before?.isAnnouncing ?? false {
            directives.append(.report(.answering(packet.sender, peer.isAnnouncing)))
        }
        if peer.isSteady != before?.isSteady ?? false {
            directives.append(.report(.steady(packet.sender, peer.isSteady)))
        }
        switch packet.body {
        case .beat: break
        case .inquiry(let number, name):
            if claimCount > 0 || isSteady { unicastFallback.recordIncomingProbe(number, from: packet.sender, at: now) }
            directives.append(.send(makeHeartbeat(), to: .member(packet.sender)))
        case .inquiry(let number, let node):
            let silence = peers[node].map { $0.lastSeenAt.duration(to: now).nanoseconds / 1_000_000 }
            let milliseconds = silence.map { UInt32(clamping: $0) } ?? .max
            let reply = makePacket(.finding(number: number, node: node, silenceMilliseconds: milliseconds))
            directives.append(.send(reply, to: .member(packet.sender)))
        case .finding(let number, let node, let silence):
            confirmOrClearSuspicion(number, node, silenceMilliseconds: silence, at: now)
        }
    }

    /// Records a heartbeat that only shows that a healthy peer is still there, and returns whether it is one. Nearly all
    /// are. A caller may try this before `Event.received`, and send one `Event.timer` after any number of successes.
    package mutating func recordIfRepeated(
        _ heartbeat: UnnamedHeartbeat, ageNanoseconds: Int64, at now: Instant
    ) -> Bool {
        guard aloneSince == nil, !hasStalled(at: now) else { return false }
        let heardAt = now.advanced(byNanoseconds: 0 &- ageNanoseconds)
        guard let index = peers.values.firstIndex(where: { $0.instance == heartbeat.instance }),
            peers.values[index].recordIfRepeated(heartbeat, at: heardAt)
        else { return false }
        lastPacketAt = max(lastPacketAt ?? heardAt, heardAt)
        return true
    }

    /// Monitors the members that are believed to announce addresses but have sent nothing yet: one may fail before
    /// its first heartbeat.
    private mutating func monitorOwnersNotYetHeardFrom(at now: Instant) {
        for (name, peer) in peers where peer.awaitsFirstHeartbeat && !isKnownAddressOwner(name) { peers[name] = nil }
        for (name, instance) in members where peers[name] == nil && isKnownAddressOwner(name) {
            peers[name] = Peer(instance: instance, former: unknownSenders[name], at: now)
        }
    }

    /// Whether `node` is believed to announce addresses, whatever it says itself.
    private func isKnownAddressOwner(_ node: String) -> Bool { digests[node] ?? 0 != 0 }

    /// Whether a failure of `node` would free addresses. It may have taken some over since its last heartbeat.
    private func mayOwnAddresses(_ node: String) -> Bool { peers[node]?.isSteady != true || isKnownAddressOwner(node) }

    /// Reports a heartbeat whose sender announces other addresses than this node believes.
    private mutating func reportIfAddressDigestDiffers(
        _ packet: Packet, at now: Instant, _ directives: inout [Directive]
    ) {
        guard case .beat(let payload) = packet.body else { return }
        guard payload.digest != digests[packet.sender] ?? 0 else {
            mismatchReportedAt[packet.sender] = nil
            return
        }
        if let last = mismatchReportedAt[packet.sender], last.duration(to: now) < Self.mismatchReportInterval { return }
        mismatchReportedAt[packet.sender] = now
        directives.append(.report(.differs(packet.sender)))
    }

    /// Handles a packet of a node that the gossip does not call alive. After a network failure the gossip may not have
    /// reached this node again yet, and the sender's addresses are not free.
    private mutating func recordAndReportUnknownSender(
        _ packet: Packet, at now: Instant, _ directives: inout [Directive]
    ) {
        let sender = packet.sender
        droppedCount += 1
        guard unknownSenders[sender]?.isReplay(packet) != true else {
            droppedCount += 1
            return
        }
        // The sender is another daemon than the monitored one.
        if peers[sender]?.awaitsFirstHeartbeat == true { peers[sender]?.restartTimeout(at: now) }
        var unknown =
            unknownSenders[sender]?.updated(with: packet)
            ?? UnknownSender(instance: packet.instance, counter: packet.counter)
        defer { storeUnknownSender(unknown, as: sender) }
        if let last = unknown.reportedAt, last.duration(to: now) < Self.unknownSenderInterval { return }
        unknown.reportedAt = now
        if members[sender] != nil { directives.append(.report(.replaced(sender))) }
        directives.append(.report(.heard(sender)))
        guard members[sender] == nil, case .beat(let payload) = packet.body, payload.claimCount > 0 else { return }
        unknown.isReportedAnnouncing = true
        directives.append(.report(.answering(sender, true)))
    }

    /// Drops a peer that the gossip no longer calls alive, or whose daemon was replaced. Remembers its last packet, so
    /// that only newer ones of the same daemon count.
    private mutating func stopMonitoringPeer(_ name: String) {
        guard let peer = peers.removeValue(forKey: name) else { return }
        storeUnknownSender(UnknownSender(instance: peer.instance, counter: peer.counter), as: name)
    }

    private mutating func storeUnknownSender(_ unknown: UnknownSender, as name: String) {
        if unknownSenders[name] == nil, unknownSenders.count >= Self.unknownSenderLimit { unknownSenders = [:] }
        unknownSenders[name] = unknown
    }

    /// Retracts the report that an unknown sender announces addresses, if the gossip now names another daemon on that
    /// node, from which nothing arrived.
    private mutating func retractStaleAnnouncingReports(_ directives: inout [Directive]) {
        for (name, unknown) in unknownSenders.sorted(by: { $0.key < $1.key }) where unknown.isReportedAnnouncing {
            guard let known = members[name] else { continue }
            unknownSenders[name]?.isReportedAnnouncing = false
            if known != unknown.instance { directives.append(.report(.answering(name, false))) }
        }
    }

    /// Sends the probes that are due for `node`, or declares it unreachable once they have failed.
    private mutating func probeOrFailPeerIfOverdue(
        _ node: String, at now: Instant, using rng: inout PRNG, _ directives: inout [Directive]
    ) {
        if let due = peers[node]?.reprobeAt, due <= now {
            peers[node]?.reprobeAt = now.advanced(by: Self.reprobeInterval)
            probeNumber &+= 1
            directives.append(.send(makePacket(.inquiry(number: probeNumber, node: node)), to: .member(node)))
        }
        guard let peer = peers[node], let due = peer.heartbeatDeadline(nanoseconds, isOwner: isKnownAddressOwner(node)),
            due <= now
        else { return }
        guard !mutations.contains(.skipsProbes) else { return declareUnreachable(node, at: now, &directives) }
        guard var round = peer.probeRound else { return startProbeRound(for: node, at: now, using: &rng, &directives) }
        if let direct = round.directProbesAt.last, direct <= now {
            round.directProbesAt.removeLast()
            peers[node]?.probeRound = round
            directives.append(.send(makePacket(.inquiry(number: round.number, node: node)), to: .member(node)))
        }
        guard round.deadline <= now else { return }
        // Without an indirect prober, this node may be the one that is cut off. It must have reported that before it
        // frees addresses, and a late packet of any node delays the report.
        let mayDecideAlone = aloneSince != nil || !mayOwnAddresses(node)
        // The indirect probers may be dead too, and failing a node without addresses only has its host probed.
        let hasAskedEnough = round.number != round.firstNumber && !mayOwnAddresses(node)
        if round.confirmationCount > 0 || !round.hasIndirectProbers && mayDecideAlone || hasAskedEnough {
            declareUnreachable(node, at: now, &directives)
        } else {
            startProbeRound(for: node, at: now, using: &rng, &directives)
        }
    }

    private mutating func startProbeRound(
        for node: String, at now: Instant, using rng: inout PRNG, _ directives: inout [Directive]
    ) {
        guard let peer = peers[node] else { return }
        probeNumber &+= 1
        inquiryCount += 1
        // If no packet at all arrived lately, this node is cut off, or all the others are.
        if aloneSince == nil, mayOwnAddresses(node), lastPacketAt.map({ $0.advanced(by: timing.limit) <= now }) ?? true
        {
            aloneSince = now
            directives.append(.report(.alone(true)))
        }
        if mayOwnAddresses(node), !peer.isPaused { directives.append(.report(.overdue(node))) }
        // A node that is itself being probed is no indirect prober.
        let probers = members.keys.filter { other in
            other != node && peers[other]?.isUnreachable != true && peers[other]?.probeRound == nil
        }.sorted().shuffled(using: &rng).prefix(timing.inquiryCount)
        let slack = (peer.heartbeatTimeout(timing) - timing.limit) / 4
        let timeout = min(
            max(probers.isEmpty ? timing.directTimeout : timing.inquiryTimeout, slack), timing.longestInquiryTimeout)
        let repeats = (1..<max(timing.directCount, 1)).reversed()
        peers[node]?.probeRound = ProbeRound(
            number: probeNumber, firstNumber: peer.probeRound?.firstNumber ?? probeNumber,
            hasIndirectProbers: !probers.isEmpty, deadline: now.advanced(by: timeout),
            directProbesAt: repeats.map { now.advanced(by: timeout * $0 / timing.directCount) })
        for other in [node] + probers {
            directives.append(.send(makePacket(.inquiry(number: probeNumber, node: node)), to: .member(other)))
        }
    }

    /// Handles another node's reply to a probe about `node`, even if it is late.
    private mutating func confirmOrClearSuspicion(
        _ number: UInt32, _ node: String, silenceMilliseconds: UInt32, at now: Instant
    ) {
        guard var peer = peers[node], var round = peer.probeRound, round.includesProbeNumber(number) else { return }
        let silence = Duration.milliseconds(Int64(silenceMilliseconds))
        if silence < peer.heartbeatTimeout(timing) - timing.inquiryTimeout / 2 {
            // The other node has heard from it since this one did.
            peer.probeRound = nil
            peer.lastSeenAt = max(peer.lastSeenAt, now.advanced(by: .zero - silence))
            peers[node] = peer
        } else {
            round.confirmationCount += 1
            peers[node]?.probeRound = round
        }
    }

    private mutating func declareUnreachable(_ node: String, at now: Instant, _ directives: inout [Directive]) {
        guard let heardAt = peers[node]?.lastSeenAt else { return }
        peers[node]?.reprobeAt = now.advanced(by: Self.reprobeInterval)
        peers[node]?.probeRound = nil
        directives.append(.report(mayOwnAddresses(node) ? .silent(node, for: heardAt.duration(to: now)) : .lost(node)))
    }

    /// Whether a timer at `now` would find another node overdue.
    public func hasOverduePeer(at now: Instant) -> Bool { peerDeadline.map { $0 <= now } ?? false }

    private mutating func updatePeerDeadline() {
        var next: Instant?
        for (name, peer) in peers {
            let deadline = peer.heartbeatDeadline(nanoseconds, isOwner: isKnownAddressOwner(name))
            let due = peer.reprobeAt ?? deadline.map { due in max(due, peer.probeRound?.nextDeadline ?? due) }
            if let due { next = min(next ?? due, due) }
        }
        peerDeadline = next
    }

    private var nextDeadline: Instant? { peerDeadline.map { min($0, nextHeartbeatAt ?? $0) } ?? nextHeartbeatAt }

    private mutating func requestNextWakeUp(_ directives: inout [Directive]) {
        guard let next = nextDeadline, next != wakeAt else { return }
        wakeAt = next
        directives.append(.wake(at: next))
    }
}

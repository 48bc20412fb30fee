/// Which nodes take part in answering for addresses, by the Nodes, their Leases and the gossip; and what this node
/// tells about itself.
extension Instance {
    /// All lists are complete, and the node's name is this host's: this daemon takes part from now on.
    mutating func begin(in turn: inout Turn) {
        allocator.noteEarlierLosses(from: announcer.saved.remembered, in: cluster, at: turn.now)
        endOfflineStart(in: &turn)
        knowledge = .current
        followLeases(in: &turn)
        beginLeases(in: &turn)
        ownership.begin(at: turn.now)
        choosePeers(in: &turn)
        speaker.inherited = nil
        turn.markNodes()
        turn.markAll()
    }

    /// Judges the nodes anew, if they are marked.
    mutating func elect(in turn: inout Turn) {
        if let due = nodes.live.reviewDue, due <= turn.now { turn.markNodes() }
        judgeHosts(in: &turn)
        guard turn.takeNodesMark() else { return }
        turn.mark(hostAddresses.all)
        defer { nodes.noteHosts(mayFetch: !ownership.isAbsent, in: &turn) }
        guard knowledge.takesPart else { return }
        if knowledge.isCurrent, nodes.membership.alive[settings.nodeName] != nil { nodes.lacksLease = false }
        let before = nodes.live
        nodes.findLive(own: presence, at: turn.now)
        if nodes.live.byName.keys != before.byName.keys { turn.changes.insert(.liveNodes) }
        allocator.renumbering.networks = Array(nodes.live.byName.values)
        // A node that was cut off may have answered for this node's addresses there: its clients must learn the right
        // one.
        if nodes.live.hasCompany(besides: before) { announceAll(in: &turn) }
        if nodes.hasRegistrars, !before.hasRegistrars(besides: settings.nodeName) {
            ownership.synchronization.meetOthers(at: turn.now)
        }
        nodes.tellUnheard(since: before, in: &turn)
        noteObstacles(in: &turn)
        introduce(in: &turn)
        let hasSpeakers = allocator.metalLB.hasSpeakers(at: turn.now)
        nodes.elect(by: knowledge.isCurrent ? cluster.nodes : nil, hasSpeakers: hasSpeakers, in: &turn)
    }

    func announceAll(in turn: inout Turn) {
        if !announcer.current.isEmpty { turn.emit(.network(.announceAll)) }
    }

    // MARK: What this node tells

    /// Whether these metadata, which `SWIM.Event.metadata` has for the group, say that the node answers for addresses.
    public static func takesPart(by metadata: [UInt8]) -> Bool { Metadata(metadata)?.takesPart ?? false }

    /// Tells the gossip group about this node, if something has changed.
    mutating func tellGroup(in turn: inout Turn) {
        // Before its lists are complete a daemon may answer for what the previous one answered for, or remembered.
        let isAlive =
            knowledge.isCurrent ? nodes.isAlive : knowledge.takesPart || announcer.servedCount > 0
        nodes.gossip.tell(
            Metadata(instance: settings.instance, takesPart: isAlive && !knowledge.isLeaving, presence: toldPresence),
            in: &turn)
    }

    /// Sets whether and where this node sends heartbeats.
    mutating func beat(in turn: inout Turn) {
        nodes.gossip.beatSteadily(settings.beatsAlways && !knowledge.isLeaving, in: &turn)
        let others = nodes.gossip.isSteady && announcer.servedCount == 0 ? nodes.gossip.addresses : []
        announcer.beat(alsoOn: others.compactMap(localNetworks.neighbouringInterface), in: &turn)
    }

    /// This node's place in the order of each address may have changed. The others hear of it before an address moves.
    mutating func presenceChanged(in turn: inout Turn) {
        tellGroup(in: &turn)
        turn.markNodes()
        turn.markAll()
    }

    /// Says in this node's Lease what its network looks like.
    mutating func describe(in turn: inout Turn) {
        if localNetworks.isKnown { nodes.membership.publish(leasePresence, edition: nodes.gossip.edition, in: &turn) }
    }

    /// What the other nodes are told about this one's network.
    var presence: Presence {
        guard !nodes.isolation.isCutOff else { return .nowhere }
        var presence = localNetworks.presence
        presence.isPreferred = settings.election.isPreferred
        presence.isWireless =
            settings.election.putsWiredFirst && localNetworks.isWireless(for: pools.filter.ranges ?? [])
        presence.isReturning = nodes.isolation.isHolding || knowledge.isOffline || nodes.dataPath.hasJustBooted
        presence.isShuttingDown = knowledge.departure?.isShutdown ?? false
        presence.defect = nodes.dataPath.diagnosis?.defect
        if presence.defect == nil { presence.kubeProxy = detour == nil ? nodes.dataPath.kubeProxy : .silent }
        presence.servesOwnPods =
            !presence.canDeliver && nodes.dataPath.servesOwnPods && detour == nil
            && !mutations.contains(.ignoresOnlyPods)
        if settings.hasCluster { presence.view = nodes.freshness.isCurrent ? .current : .stale }
        presence.followsPods = settings.followsPods
        presence.handsOver = ownership.handovers.isSupported
        presence.hasGrace = true
        // A placed address expires without the daemon.
        if settings.hasCluster, !settings.bearsAddresses { presence.macAddresses = localNetworks.announcingAddresses }
        presence.chosenInterfaces = localNetworks.names(among: pools.chosenInterfaces)
        presence.unheard = nodes.toldUnheard
        presence.offer = announcer.shares.offer
        if !knowledge.isLeaving,
            ownership.synchronization.hosts.isOver
                || hostAddresses.all.contains(where: { announcer.current[$0] != nil })
        {
            presence.hostAddresses = hostAddresses.verdicts
        }
        return presence
    }

    /// `presence` for the gossip, which has little room. The networks of the pools come first, then those of the first
    /// interfaces; virtual ones, such as docker's bridges, come late.
    var toldPresence: Presence {
        let presence = presence
        guard presence.prefixes.count > Metadata.certainPrefixCount else { return presence }
        let ranges = allocator.pools.pools.flatMap(\.allRanges)
        let networks = localNetworks.all.map(\.prefix)
        let important = networks.filter { network in ranges.contains { network.touches($0) } }
        return presence.cut(to: Metadata.maximumPresenceLength, keeping: important + networks)
    }

    /// `presence` for this node's Lease. It must not appear there before the gossip has told it: a node that is known
    /// by its Lease alone counts as one that hears of no registers.
    var leasePresence: Presence {
        guard !nodes.isolation.isReturning else { return .nowhere }
        var presence = presence
        // These will no longer be true when the Lease is read. The addresses are told all the same, so that no Service
        // gets one of them while this node is switched off.
        presence.isReturning = false
        presence.unheard = []
        presence.hostAddresses = hostAddresses.verdicts.mapValues { _ in .passes }
        // These only matter among nodes that the gossip reaches.
        (presence.view, presence.followsPods, presence.handsOver) = (nil, false, false)
        (presence.hasGrace, presence.macAddresses) = (false, [])
        presence.lacksGateway = nodes.hosts.lacksGateway
        return presence
    }
}

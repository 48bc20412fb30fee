import KubeWatch
import Wire

/// How the daemon ends.
extension Instance {
    mutating func beginDeparture(isShutdown: Bool, in turn: inout Turn) {
        if var departure = knowledge.departure {
            // At a shutdown both signals come within a millisecond.
            departure.isShutdown = departure.isShutdown || isShutdown
            return knowledge.leave(departure)
        }
        knowledge.leave(Departure(startedAt: turn.now, isShutdown: isShutdown))
        turn.record(.notice, .stopping, "stopping: handing over this node's addresses")
        allocator.leadership.retire()
        speaker.drain(in: &turn)
        nodes.membership.leave(in: &turn)
    }

    /// Continues the departure, if there is one. The Leases are given up, the new owners take the addresses and say so,
    /// then the gossip group hears the farewell.
    mutating func depart(in turn: inout Turn) {
        guard var departure = knowledge.departure else { return }
        let isLate = departure.startedAt.advanced(by: Departure.limit) <= turn.now
        let isHeard = cluster.isLive(.lease)
        if isHeard { allocator.handOver(through: &api.outbox, in: &turn) }
        if departure.leftAt == nil, nodes.membership.hasLeft || isLate || !isHeard { departure.leftAt = turn.now }
        let isDonating =
            ownership.handovers.isDonating && turn.now < departure.startedAt.advanced(by: Departure.donationLimit)
        // If no other node would report that it has taken an address, the end of the grace period must do.
        let isHandedOver = (isLate || !isAwaitingHeir) && !isDonating && departure.silenceAt <= turn.now
        if isHandedOver, departure.handedOverAt == nil { departure.handedOverAt = turn.now }
        knowledge.leave(departure)
        guard isHandedOver || mutations.contains(.stopsAtOnce) else { return }
        // The farewell would end the gossip about the shutdown, which makes up for a lost direct message.
        guard departure.earliestEnd <= turn.now else { return }
        guard hasSpeakersWarned(in: &turn) else { return }
        releaseAll(in: &turn)
        speaker.end(node: settings.nodeName, in: &turn)
        nodes.gossip.leave(in: &turn)
        let isReleased = !isHeard || !allocator.leadership.holdsLease && !allocator.leadership.hasWriteUnderWay
        let isOver = isReleased && !nodes.gossip.isLeaving && speaker.hasEnded
        guard isOver || departure.latestEnd <= turn.now else { return }
        api.tell(isEnding: true, in: &turn)
        announcer.save(atOnce: true, in: &turn)
        end(in: &turn)
    }

    /// Speakers of MetalLB's take an address over when they hear the farewell of the node that has it, and do not
    /// report that. Says farewell before this node falls silent. Returns whether they have had the time to take over,
    /// or there are none.
    private mutating func hasSpeakersWarned(in turn: inout Turn) -> Bool {
        guard nodes.election.followsMetalLB, !announcer.current.isEmpty, var departure = knowledge.departure
        else { return true }
        nodes.gossip.leave(in: &turn)
        let farewellAt = departure.farewellAt ?? turn.now
        departure.farewellAt = farewellAt
        knowledge.leave(departure)
        return farewellAt.advanced(by: Departure.speakerGrace) <= turn.now
    }

    /// Whether another node is about to take an address that this one still answers for, and will report it.
    private var isAwaitingHeir: Bool {
        announcer.current.keys.contains { address in
            candidates(for: address)?.voters.contains {
                $0.knowsRegisters && !$0.isStalled && $0.name != settings.nodeName
            } ?? false
        }
    }
}

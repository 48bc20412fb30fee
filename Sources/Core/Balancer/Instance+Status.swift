/// The line that `systemctl status` shows.
extension Instance {
    var statusLine: StatusLine {
        var line = StatusLine()
        line.problems = problems
        line.announcedCount = announcer.serviceCount + (speaker.upCount > 0 ? speaker.table.serviceCount : 0)
        line.peeringCount = speaker.peerings.count
        line.upCount = speaker.upCount
        line.serviceCount =
            knowledge.isOffline ? Set(announcer.saved.remembered.values.joined()).count : allocator.serviceCount
        if knowledge.isCurrent, announcer.serviceCount + speaker.table.serviceCount == 0 {
            line.standbyCount = max(0, line.serviceCount - announcer.unserved.count)
        }
        line.interfaces = announcer.countByInterface.keys.compactMap(localNetworks.label).sorted()
        let (used, capacities) = (allocator.book.usedCounts, allocator.book.capacities)
        line.pools = allocator.pools.pools.prefix(StatusLine.poolLimit).enumerated().map { index, pool in
            StatusLine.PoolUse(name: pool.name, used: used[index].total, total: pool.isLeased ? nil : capacities[index])
        }
        line.otherPoolCount = max(0, allocator.pools.pools.count - StatusLine.poolLimit)
        line.hasCluster = settings.hasCluster
        for address in hostAddresses.all {
            let owner = announcer.current[address] != nil ? settings.nodeName : owner(of: address)
            line.hostAddresses.append(StatusLine.HostAddress(address: address.description, owner: owner))
        }
        line.aliveCount = settings.hasCluster ? nodes.live.byName.count : nodes.gossip.presences.count + 1
        return line
    }

    /// What is wrong, the worst first.
    var problems: [String] {
        var problems: [String] = []
        if knowledge.isLeaving { problems.append("stopping") }
        if settings.hasCluster, let problem = api.silence(isWaiting: !cluster.isComplete) { problems.append(problem) }
        if knowledge.isOffline {
            problems.append("serving the last known state: \(offlineCause)")
        }
        if localNetworks.isKnown, let problem = localNetworks.problem { problems.append(problem) }
        if let problem = namesakeProblem { problems.append(problem) }
        if let problem = nodes.isolation.problem { problems.append(problem) }
        problems += nodes.hearingProblems
        if let problem = detour ?? nodes.dataPathProblem { problems.append(problem) }
        if !hostAddresses.isEmpty { problems += hostAddressProblems }
        if let address = ownership.reputation.unheard {
            problems.append("this node's ARP or NDP replies for \(address) did not reach other nodes: see the journal")
        }
        if let (address, station) = conflicts.contested { problems.append(second(station, at: address)) }
        guard settings.hasCluster else { return problems }
        problems += api.refused
        problems += speaker.problems
        if let problem = pools.problem {
            problems.append("new pools refused: \(problem)")
        }
        if let mistake = pools.mistakes.summary { problems.append(mistake) }
        problems += pools.unadvertised.problems
        if pools.isHolding || leavesToSpeakers, let strangeSpeaker {
            problems.append(
                "MetalLB's speaker on node \"\(strangeSpeaker)\" announces its IPAddressPools and is not in lbd's "
                    + "gossip group: lbd takes over when it is gone")
        } else if allocator.pools.pools.isEmpty {
            problems.append(
                "no pools: create an IPAddressPool and an L2Advertisement, or run `lbd enroll --dhcp`")
        }
        problems += allocator.problems
        if nodes.isUnknown {
            problems.append("no Node is named \"\(settings.nodeName)\": set `node` in lbd.yaml")
        }
        return problems
    }
}

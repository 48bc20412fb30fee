import Wire

/// The addresses of the hosts themselves: see `HostAddresses`.
extension Instance {
    // MARK: Which node answers

    /// The nodes that can answer for `address`, one of `hostAddresses`.
    func hostCandidates(for address: IPAddress) -> Candidates {
        nodes.candidates(
            forHostAddress: address, orderedBy: hostAddresses.subject(of: address),
            own: localNetworks.interfaces(for: address).isEmpty ? nil : presence)
    }

    /// The interfaces with which this node is to answer for `address`; nil if it is not to answer.
    mutating func hostAnnouncement(of address: IPAddress, in turn: inout Turn) -> Announcer.Announcement? {
        let interfaces = localNetworks.interfaces(for: address)
        let candidates = hostCandidates(for: address)
        let isAnswering = announcer.current[address] != nil && !interfaces.isEmpty
        let circumstances = Ownership.Circumstances(
            candidates: candidates, isAnswering: isAnswering, isHeldBack: nodes.isolation.takesNothingOver,
            introducedAt: ownership.synchronization.hosts.endedAt)
        guard isAnswering || isUnused(host: address, among: candidates, in: &turn),
            decide(address, in: circumstances, at: turn.now)
        else { return nil }
        return Announcer.Announcement(interfaces: interfaces, services: [])
    }

    // MARK: The checks

    /// Notes the result of a check. The others hear of it before the address moves.
    mutating func noteCheck(_ result: CheckResult, ofHostAddress entry: Int, in turn: inout Turn) {
        let addresses = hostAddresses.note(result, of: entry)
        guard !addresses.isEmpty else { return }
        let names = addresses.map(\.description).joined(separator: " and ")
        switch result.verdict {
        case .passes:
            turn.record(
                .notice, .checkPassed, "the check for \(names) passes", address: addresses.first,
                node: settings.nodeName)
        case .starting, .fails:
            let state = result.verdict == .fails ? "fails" : "does not pass yet"
            turn.record(
                .warning, .checkFailed, "the check for \(names) \(state): \(result.reason ?? "reason unknown")",
                address: addresses.first, node: settings.nodeName)
        }
        tellGroup(in: &turn)
        turn.mark(addresses)
    }

    // MARK: The start

    /// Lets this daemon take the addresses once it knows enough.
    mutating func introduceHosts(in turn: inout Turn) {
        guard !hostAddresses.isEmpty,
            ownership.synchronization.introduceHosts(isAlone: !nodes.gossip.hearsOthers, at: turn.now)
        else { return }
        ownership.prepareFailback(at: turn.now)
        // A node that hears no other may be cut off: the gateway can tell.
        if !nodes.gossip.hearsOthers { loseOthers(in: &turn) }
        tellGroup(in: &turn)
        turn.mark(hostAddresses.all)
    }

    // MARK: For people

    /// What is wrong with `hostAddresses`, ascending by address.
    var hostAddressProblems: [String] {
        hostAddresses.all.compactMap { address in
            if localNetworks.interfaces(for: address).isEmpty, localNetworks.isKnown {
                return "no interface of this node is in the network of \(address) from hostAddresses"
            }
            return conflict(atHostAddress: address)
        }
    }

    /// The overview of `hostAddresses`.
    func hostAddressOverviews(at now: Instant) -> [Overview.HostAddress] {
        hostAddresses.all.map { address in
            var checks = nodes.gossip.presences.compactMap { name, presence in
                presence.hostAddresses[address].map { Overview.Check(node: name, result: $0.rawValue) }
            }
            if let own = hostAddresses.verdicts[address] {
                let reason = hostAddresses.result(at: address)?.reason
                checks.append(Overview.Check(node: settings.nodeName, result: own.rawValue, reason: reason))
            }
            return Overview.HostAddress(
                address: overview(of: address, at: now), checks: checks.sorted { $0.node < $1.node })
        }
    }
}

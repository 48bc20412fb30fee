import KubeWatch
import Wire

/// If two hosts use one node's name, only one of them takes part: see `Namesake`.
extension Instance {
    /// Looks for the entry of another host in `lease`, if that is this node's own.
    mutating func hearNamesake(in lease: Lease, at now: Instant) {
        guard lease.metadata.key == nodes.membership.ownKey, let text = lease.addresses,
            let edition = Edition(among: text),
            edition.instance != settings.instance
        else { return }
        let isRenewal = nodes.membership.renewedAt(settings.nodeName) == now
        // An entry that nobody has renewed yet may be an old one. It counts only before this daemon takes part.
        guard isRenewal || !knowledge.isCurrent && nodes.namesake.endsAt == nil else { return }
        hearNamesake(at: Presence(text).prefixes.map(\.address), isCertain: isRenewal, now: now)
    }

    /// Takes the gossip's report of another host with this node's name. It may be an old address of this very host.
    mutating func hearNamesake(at address: SocketAddress, now: Instant) {
        // Without a cluster there is no Lease to show that the other one lives: but it is heard again and again.
        let isCertain = knowledge.isCurrent || !settings.hasCluster && nodes.namesake.isHeardAgain(at: now)
        hearNamesake(at: [address.address], isCertain: isCertain, now: now)
    }

    private mutating func hearNamesake(at addresses: [IPAddress], isCertain: Bool, now: Instant) {
        let foreign = addresses.filter { !localNetworks.addresses.contains($0) }
        guard !localNetworks.addresses.isEmpty, !foreign.isEmpty else { return }
        nodes.namesake.hear(at: foreign, isCertain: isCertain, now: now)
    }

    /// Takes part once all lists are complete and the name is this host's. If the name is the other host's, steps
    /// aside.
    mutating func judgeName(in turn: inout Turn) {
        guard !knowledge.isCurrent || nodes.namesake.endsAt != nil, cluster.isComplete || !settings.hasCluster,
            !knowledge.isLeaving
        else {
            return
        }
        nodes.namesake.expire(at: turn.now, heardAt: nodes.membership.heardAt ?? .zero)
        let node = cluster.nodes[settings.nodeName]?.internalAddresses ?? []
        let told = localNetworks.presence.prefixes.map(\.address)
        guard !nodes.namesake.mayHaveName(node: node, own: localNetworks.addresses, told: told) else {
            if nodes.namesake.isAlive, !knowledge.isAside { stepAside(in: &turn) }
            return
        }
        nodes.namesake.keepName(at: turn.now)
        if knowledge.isAside {
            knowledge = .starting(offlineAt: nil)
            turn.emit(.withdraw(false))
            turn.mark(hostAddresses.all)
        }
        if !knowledge.isCurrent, settings.hasCluster { begin(in: &turn) }
    }

    /// Stops answering, writing and gossiping: the other nodes would take this host for the other one.
    private mutating func stepAside(in turn: inout Turn) {
        knowledge = .aside
        releaseAll(in: &turn)
        speaker.speak(with: [], in: &turn)
        nodes.membership.stepAside()
        turn.emit(.withdraw(true))
        turn.record(.error, .nameTaken, namesakeProblem ?? "", node: settings.nodeName)
    }

    /// Why this host takes no part, and what to do about it; nil where it may.
    var namesakeProblem: String? {
        let places = nodes.namesake.addresses.map(\.description).joined(separator: ", ")
        if nodes.namesake.isForeign, let secret = settings.gossipSecret {
            return
                "another host, at \(places), has this node's name and gossip secret, probably in a second cluster "
                + "restored from a backup: the two take addresses from each other. Delete the Secret \(secret) in one "
                + "of the clusters; lbd creates a new one there"
        }
        guard knowledge.isAside else { return nil }
        let addresses = localNetworks.addresses
        let own = cluster.nodes.filter { !addresses.isDisjoint(with: $0.value.internalAddresses) }.keys.min()
        guard settings.hasCluster else {
            return
                "another host, at \(places), already has the name \"\(settings.nodeName)\", so this one announces "
                + "nothing: rename this host, or set `node` in lbd.yaml"
        }
        let name =
            own.map { "\"\($0)\", the Node with this host's address" } ?? "this host's name in `kubectl get nodes`"
        return
            "the node \"\(settings.nodeName)\" is another host, at \(places), so this one announces nothing: "
            + "set `node` in lbd.yaml to \(name)"
    }
}

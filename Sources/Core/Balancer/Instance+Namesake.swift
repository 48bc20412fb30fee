import KubeWatch
import Wire

/// If two hosts use one node's name, only one of them takes part: see `Namesake`.
extension Instance {
    /// The random number of the daemon that has these metadata in the gossip; nil for another program.
    public static func daemon(inMetadata bytes: [UInt8]) -> UInt64? { Metadata(bytes)?.instance }

    /// The node whose daemon renews the Lease `key`; nil for another kind of Lease.
    public static func node(ofLease key: ObjectKey) -> String? {
        key.name.hasPrefix(Lease.nodePrefix) ? String(key.name.dropFirst(Lease.nodePrefix.count)) : nil
    }

    /// The random number of the daemon that has written a node's Lease, and its addresses; nil if that is not told.
    public static func daemon(inLease lease: Lease) -> (number: UInt64, addresses: Set<IPAddress>)? {
        guard let text = lease.addresses, let edition = Edition(among: text) else { return nil }
        return (edition.instance, Set(Presence(text).prefixes.map(\.address)))
    }

    /// Looks for the entry of another host in `lease`, if that is this node's own.
    mutating func hearNamesake(in lease: Lease, at now: Instant) {
        guard lease.metadata.key == nodes.membership.ownKey, let (number, told) = Self.daemon(inLease: lease),
            number != settings.instance, !localNetworks.addresses.isEmpty
        else { return }
        let isRenewal = nodes.membership.renewedAt(settings.nodeName) == now
        // An entry that nobody has renewed yet may be an old one. It counts only before this daemon takes part.
        guard isRenewal || !knowledge.isCurrent && nodes.namesake.isEmpty else { return }
        // Addresses that both hosts have, such as that of docker's bridge, decide nothing.
        let theirs = told.subtracting(localNetworks.addresses)
        guard let first = theirs.min() else { return }
        let own = Set(localNetworks.presence.prefixes.map(\.address)).subtracting(told).min()
        nodes.namesake.hear(at: theirs, isCertain: isRenewal, precedes: own.map { first < $0 } ?? true, now: now)
    }

    /// Takes the report that another host with this node's name gossips at `address`. It is repeated while that lives.
    mutating func hearNamesake(at address: IPAddress, in turn: inout Turn) {
        guard !localNetworks.addresses.isEmpty, !localNetworks.addresses.contains(address) else { return }
        let own = nodes.namesake.ownAddress ?? ownAddress
        // With a cluster only the Lease orders the two: the other host may be of another cluster.
        nodes.namesake.hear(
            at: [address], isCertain: knowledge.isCurrent || !settings.hasCluster || nodes.namesake.knows(address),
            precedes: settings.hasCluster ? nil : own.map { address < $0 } ?? true, now: turn.now)
        // Clients may have learnt the other host's hardware address.
        if !nodes.namesake.isOld(address, at: turn.now), nameOwners.isEmpty { announceAll(in: &turn) }
    }

    /// The addresses of this node's Node.
    private var nodeAddresses: [IPAddress] { cluster.nodes[settings.nodeName]?.internalAddresses ?? [] }

    /// The addresses of the other hosts that have more right to this node's name, ascending.
    private var nameOwners: [IPAddress] {
        localNetworks.addresses.isDisjoint(with: nodeAddresses) ? nodes.namesake.owners(node: nodeAddresses) : []
    }

    /// Takes part once all lists are complete and the name is this host's. If the name is another host's, steps aside.
    mutating func judgeName(in turn: inout Turn) {
        guard !knowledge.isCurrent || !nodes.namesake.isEmpty else { return }
        nodes.namesake.expire(at: turn.now, heardAt: nodes.membership.heardAt ?? .zero)
        guard knowsEnough(at: turn.now) || !settings.hasCluster, !knowledge.isLeaving else { return }
        guard nameOwners.isEmpty else {
            if !knowledge.isAside { stepAside(in: &turn) }
            return
        }
        if nodes.namesake.isInDoubt, localNetworks.addresses.isDisjoint(with: nodeAddresses) { return }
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

    /// That another host has this node's name, and what to do about it; nil if none has.
    var namesakeProblem: String? {
        guard knowledge.isAside else { return nodes.namesake.isEmpty ? nil : sharedNameProblem }
        let places = (nameOwners.isEmpty ? nodes.namesake.addresses : nameOwners).map(\.description)
            .joined(separator: ", ")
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

    /// The same on a host that takes part.
    private var sharedNameProblem: String? {
        let places = nodes.namesake.addresses.map(\.description).joined(separator: ", ")
        guard !places.isEmpty else { return nil }
        let text = "another host, at \(places), has this node's name and gossip secret: rename that host"
        guard settings.hasCluster else { return text + ", or set `node` in its lbd.yaml" }
        let cure =
            settings.gossipSecret.map { "delete the Secret \($0) in one of the clusters; lbd creates a new one there" }
            ?? "give one of the clusters another gossip secret"
        return text + ", unless it is in a second cluster, such as one restored from a backup. If it is, \(cure)"
    }
}

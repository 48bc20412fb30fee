import KubeWatch
import Wire

/// If two hosts use one node's name, only one of them takes part: see `DuplicateNodeName`.
extension ClusterMembership {
    /// The random number of the daemon that has written a node's Lease, and its addresses; nil if the Lease has none.
    package static func daemonIDAndAddresses(inLease lease: Lease) -> (number: UInt64, addresses: Set<IPAddress>)? {
        guard let text = lease.addresses, let version = AttributesVersion(inAnnotation: text) else { return nil }
        return (version.instance, Set(NodeAttributes(text).prefixes.map(\.address)))
    }

    /// Records another host that has written `lease`, if that is this node's own.
    mutating func recordDuplicateNameFromLease(in lease: Lease, _ state: ObservedState, at now: Instant) {
        guard lease.metadata.key == daemonLeases.ownKey,
            lease.addresses != daemonLeases.annotation,
            let (number, listed) = Self.daemonIDAndAddresses(inLease: lease),
            number != state.settings.instance, !state.networks.addresses.isEmpty
        else { return }
        let isRenewal = daemonLeases.lastRenewalTime(of: ownName) == now
        // An entry that nobody has renewed yet may be an old one. It counts only before this daemon takes part.
        guard isRenewal || !state.lifecycle.isCurrent && duplicateName.isEmpty else { return }
        // Addresses that both hosts have, such as that of docker's bridge, decide nothing.
        let theirs = listed.subtracting(state.networks.addresses)
        guard let first = theirs.min() else { return }
        let own = Set(state.networks.nodeAttributes.prefixes.map(\.address)).subtracting(listed).min()
        duplicateName.recordHost(
            at: theirs, isCertain: isRenewal, winsTieBreak: own.map { first < $0 } ?? true, now: now)
    }

    /// Records that another host with this node's name gossips at `address`. Returns whether to announce all addresses
    /// again, because clients may have learnt that host's MAC address.
    package mutating func recordDuplicateNameFromGossip(
        at address: IPAddress, ownAddress: IPAddress?, _ state: ObservedState, now: Instant
    ) -> Bool {
        guard !state.networks.addresses.isEmpty, !state.networks.addresses.contains(address) else { return false }
        let (own, hasCluster) = (duplicateName.ownAddress ?? ownAddress, state.settings.hasCluster)
        // With a cluster only the Lease orders the two: the other host may be of another cluster.
        duplicateName.recordHost(
            at: [address],
            isCertain: state.lifecycle.isCurrent || !hasCluster || duplicateName.hasSeenHost(withAddress: address),
            winsTieBreak: hasCluster ? nil : own.map { address < $0 } ?? true, now: now)
        return !duplicateName.isLongKnownHost(address, at: now) && rightfulNameHolderAddresses(state).isEmpty
    }

    /// Forgets the hosts with this node's name that are gone. Returns whether any is left.
    package mutating func expireDuplicateNames(at now: Instant) -> Bool {
        duplicateName.expireHosts(at: now, lastWatchEventAt: daemonLeases.lastWatchEventAt ?? .zero)
        return !duplicateName.isEmpty
    }

    /// Whether this host may use the node's name; nil until it is known whether the other host is alive.
    package func mayUseNodeName(_ state: ObservedState) -> Bool? {
        guard rightfulNameHolderAddresses(state).isEmpty else { return false }
        return duplicateName.hasUnconfirmedHost && state.networks.addresses.isDisjoint(with: state.nodeAddresses)
            ? nil : true
    }

    /// The addresses of the other hosts that take precedence for this node's name, ascending.
    private func rightfulNameHolderAddresses(_ state: ObservedState) -> [IPAddress] {
        state.networks.addresses.isDisjoint(with: state.nodeAddresses)
            ? duplicateName.rightfulHostAddresses(nodeAddresses: state.nodeAddresses) : []
    }

    /// Says that another host has this node's name, and what to do about it; nil if none has.
    package func duplicateNameProblem(_ state: ObservedState) -> String? {
        guard state.lifecycle.hasDuplicateName else {
            return duplicateName.isEmpty ? nil : duplicateNameWarning(state.settings)
        }
        let holders = rightfulNameHolderAddresses(state)
        let places = (holders.isEmpty ? duplicateName.addresses : holders).map(\.description).joined(separator: ", ")
        guard state.settings.hasCluster else {
            return "another host, at \(places), already has the name \"\(ownName)\", so this one announces "
                + "nothing: rename this host, or set `node` in lbd.yaml"
        }
        let addresses = state.networks.addresses
        let own = state.cluster.nodes.filter { !addresses.isDisjoint(with: $0.value.internalAddresses) }.keys.min()
        let name =
            own.map { "\"\($0)\", the Node with this host's address" } ?? "this host's name in `kubectl get nodes`"
        return "the node \"\(ownName)\" is another host, at \(places), so this one announces nothing: "
            + "set `node` in lbd.yaml to \(name)"
    }

    /// The same on the host that keeps the name.
    private func duplicateNameWarning(_ settings: Settings) -> String? {
        let places = duplicateName.addresses.map(\.description).joined(separator: ", ")
        guard !places.isEmpty else { return nil }
        let text = "another host, at \(places), has this node's name and gossip secret: rename that host"
        guard settings.hasCluster else { return text + ", or set `node` in its lbd.yaml" }
        let cure =
            settings.gossipSecret.map { "delete the Secret \($0) in one of the clusters; lbd creates a new one there" }
            ?? "give one of the clusters another gossip secret"
        return text + ", unless it is in a second cluster, such as one restored from a backup. If it is, \(cure)"
    }
}

import ARP
import Allocation
import KubeWatch
import Membership
import Wire

/// Addresses whose clients are spread across nodes: see `Shares`.
extension Layer2Speaker {
    /// Whether the clients of `address` are spread across nodes.
    package func isShared(_ address: IPAddress) -> Bool { announcer.shares.current[address] != nil }

    /// Why they are not, although a Service asks for that.
    package func shareRefusalReason(at address: IPAddress) -> String? {
        announcer.shares.refusals[address]?.description
    }

    /// Stores the `lbd.io/share` annotation of the Service `key`; nil for none. Returns whether it has changed.
    package mutating func updateShareAnnotation(_ value: String?, of key: ObjectKey) -> Bool {
        announcer.shares.updateAnnotation(value, of: key)
    }

    /// Records whether the kernel itself replies to ARP for the addresses of Services, which rules shares out.
    package mutating func recordWhetherKernelAnswersARP(_ replies: Bool) {
        announcer.shares.isKernelAnswering = replies
    }

    /// Returns the share that `address` is to have now, and records why if it cannot have one.
    mutating func decideShare(
        of address: IPAddress, isAnnouncing: Bool, _ state: ObservedState, _ nodes: ClusterMembership,
        _ allocation: AddressController, at now: Instant
    ) -> Share? {
        guard !announcer.shares.isEmpty else { return nil }
        let old = announcer.shares.current[address]
        guard state.lifecycle.isParticipating, !state.lifecycle.isLeaving else { return old }
        // A node that has just begun, or may be isolated, does not know all live nodes.
        let isUnsure = !ownership.sync.serviceHold.isOver || ownership.isResyncing || nodes.isTakeoverBlocked
        guard old == nil || !isUnsure else { return old }
        do throws(ShareRefusal) {
            let share = try wantedShare(of: address, state, nodes, allocation)
            announcer.shares.setRefusal(nil, for: address, now: now)
            return share
        } catch {
            announcer.shares.setRefusal(error, for: address, now: now)
            // An owner that is handing the address over must not call all clients to itself.
            return isAnnouncing && candidates(for: address, state, nodes, allocation)?.contains(nodeName) == false
                ? old : nil
        }
    }

    /// The share that `address` is to have; nil if none is asked for, or this node is in another network.
    private func wantedShare(
        of address: IPAddress, _ state: ObservedState, _ nodes: ClusterMembership, _ allocation: AddressController
    ) throws(ShareRefusal) -> Share? {
        let (shares, keys) = (announcer.shares, allocation.readyServices(at: address, state).map(\.key))
        let isRequested =
            if state.lifecycle.isCurrent { try shares.isRequested(by: keys) } else { shares.current[address] != nil }
        guard isRequested, !ownership.isConflicted(address) else { return nil }
        guard !state.hostAddresses.includes(address),
            nodesAllowedToAnnounce(reservedAddress: address, nodes, allocation) == .everywhere
        else { throw .onInterface }
        let place = state.networks.scopedToInterfaceInSubnet(address)
        guard let candidates = candidates(for: address, state, nodes, allocation),
            interfacesToAnnounceOn(for: address, of: keys, state, nodes, allocation).allSatisfy({
                $0 == place?.interfaceIndex
            })
        else { throw .notOnLink }
        guard let place else { return nil }
        var share = try shares.computeShare(
            of: place, among: candidates, nodes.table, knowsPods: state.lifecycle.isCurrent)
        // Each kube-proxy has its own affinities, so a client that moves would come to another pod.
        if !state.lifecycle.isCurrent
            || keys.contains(where: { state.cluster.services[$0]?.proxying.hasAffinity == true })
        {
            share.isRebalanced = false
        }
        return share
    }

    /// Updates whether this node can take a part of a share. Returns whether its attributes change.
    package mutating func updateOwnShareOffer(_ state: ObservedState, _ allocation: AddressController) -> Bool {
        let offer = announcer.shares.isEmpty ? nil : makeShareOffer(state, allocation)
        defer { announcer.shares.offer = offer }
        return offer != announcer.shares.offer
    }

    private func makeShareOffer(_ state: ObservedState, _ allocation: AddressController) -> ShareOffer {
        // After a restart the shares are known before the pools.
        let ranges = allocation.poolRanges + announcer.shares.current.keys.compactMap { AddressRange($0, $0) }
        var offer = ShareOffer()
        for network in state.networks.all where offer.macAddresses.count < ShareOffer.macAddressLimit {
            guard ranges.contains(where: network.prefix.overlapsRange),
                state.networks.interfaceInSubnet(of: network.prefix.address) == network.interfaceIndex,
                !offer.macAddresses.keys.contains(where: { $0.range == network.prefix.range })
            else { continue }
            offer.macAddresses[network.prefix] = state.networks.hardwareAddress(of: network.interfaceIndex)
        }
        if state.networks.isWirelessOnly(for: ranges) { offer.problem = .wifi }
        if announcer.shares.isKernelAnswering { offer.problem = .ipvs }
        if state.settings.bearsAddresses { offer.problem = .placement }
        return offer
    }

    /// Defends the shares, and reports those that have been refused for a while.
    package mutating func defendSharesAndReportRefusals(_ cluster: Cluster, in turn: inout Turn) {
        guard announcer.shares.offer != nil else { return }
        for address in announcer.shares.defendAndDrainDueRefusals(in: &turn) {
            guard let refusal = announcer.shares.refusals[address], let keys = announcer.current[address]?.services
            else { continue }
            let text = "\(address)\(Move.messageSuffix(namingServices: keys)): \(refusal)"
            turn.log(.warning, .shareRefused, text, service: keys.first, address: address)
            turn.recordWarningEvents(for: keys, in: cluster, "ShareRefused", text)
        }
    }

    /// The share nodes of `address` with their `loads`, ascending by name; nil if it has no share.
    package func shareNodeOverviews(of address: IPAddress, loads: [MACAddress: Int], _ nodes: ClusterMembership)
        -> [Overview.ShareNode]?
    {
        guard let share = announcer.shares.current[address] else { return nil }
        return nodes.table.live.sorted { $0.key < $1.key }.compactMap { name, attributes in
            guard let mac = attributes.shareOffer?.macAddress(inSubnetOf: address), share.carriers.contains(mac) else {
                return nil
            }
            return Overview.ShareNode(node: name, clients: loads[mac] ?? 0)
        }
    }
}

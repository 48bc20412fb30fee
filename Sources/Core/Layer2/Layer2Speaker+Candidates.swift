import Allocation
import KubeWatch
import Membership
import Wire

/// What the election for a Service's address depends on.
package struct AddressFacts: Sendable {
    /// The Services that have it and can serve it.
    package let readyServices: [AddressUser]
    /// Their keys, ascending.
    package let services: [ObjectKey]
    /// The nodes that can announce it; nil if no Service needs it in layer 2.
    package let candidates: Candidates?
    /// Whether a node or a gateway has it as its own address too.
    package let isAddressOfHost: Bool
    /// The interfaces on which this node would announce it, ascending.
    let interfaces: [UInt32]
    /// The Services to save for an offline start; empty if this node could not announce it.
    let offlineServices: [ObjectKey]
    /// The owner, if this node can fetch the open connections from it.
    let connectionSource: Ownership.ConnectionSource?
    /// Whether this node takes it only if it announces it already.
    let isLeftToMetalLB: Bool
}

/// Which nodes can announce an address. It only reads.
extension Layer2Speaker {
    /// The facts for each of the `addresses`; nil where this node takes no part in the election. They are read at once,
    /// since a read between two changes may copy the whole speaker.
    package func collectElectionInputs(
        for addresses: [IPAddress], _ state: ObservedState, _ nodes: ClusterMembership, _ allocation: AddressController
    ) -> [AddressFacts?] {
        let isLeftToMetalLB = allocation.leavesAddressesToMetalLB(state, nodes)
        let isEligible = nodes.ineligibleReason(for: state.cluster.nodes[nodeName]) == nil
        var all: [AddressFacts?] = []
        for address in addresses {
            guard !state.lifecycle.isLeaving, state.lifecycle.isCurrent || state.offlineServices(at: address) != nil
            else {
                all.append(nil)
                continue
            }
            let ready = allocation.readyServices(at: address, state)
            let services = ready.map(\.key).sorted()
            let selected = nodesSelectedByAdvertisements(for: address, of: services, state, nodes, allocation)
            let serving = allocation.usesLayer2(address) ? TrafficNodes.forSharedAddress(of: ready.map(\.nodes)) : nil
            let couldAnnounce = isEligible && serving?.intersection(selected).includes(nodeName) == true
            all.append(
                AddressFacts(
                    readyServices: ready, services: services,
                    candidates: candidates(for: address, of: ready, selected: selected, state, nodes, allocation),
                    isAddressOfHost: nodesAllowedToAnnounce(reservedAddress: address, nodes, allocation) != .everywhere,
                    interfaces: interfacesToAnnounceOn(for: address, of: services, state, nodes, allocation),
                    offlineServices: couldAnnounce ? services : [],
                    connectionSource: connectionSource(for: address, nodes, allocation),
                    isLeftToMetalLB: isLeftToMetalLB))
        }
        return all
    }

    /// The nodes that can announce `address`; nil if nothing needs it in layer 2.
    package func candidates(
        for address: IPAddress, _ state: ObservedState, _ nodes: ClusterMembership, _ allocation: AddressController
    ) -> Candidates? {
        guard !state.hostAddresses.includes(address) else {
            return candidates(forHostAddress: address, state, nodes, allocation)
        }
        let ready = allocation.readyServices(at: address, state)
        let selected = nodesSelectedByAdvertisements(for: address, of: ready.map(\.key), state, nodes, allocation)
        return candidates(for: address, of: ready, selected: selected, state, nodes, allocation)
    }

    func candidates(
        forHostAddress address: IPAddress, _ state: ObservedState, _ nodes: ClusterMembership,
        _ allocation: AddressController
    ) -> Candidates {
        nodes.candidates(
            forHostAddress: address, orderedBy: state.hostAddresses.firstAddressInGroup(of: address),
            own: state.networks.announcingInterfaces(for: address).isEmpty
                ? nil : ownAttributes(state, nodes, allocation))
    }

    private func candidates(
        for address: IPAddress, of services: [AddressUser], selected: TrafficNodes, _ state: ObservedState,
        _ nodes: ClusterMembership, _ allocation: AddressController
    ) -> Candidates? {
        guard allocation.usesLayer2(address), let serving = TrafficNodes.forSharedAddress(of: services.map(\.nodes))
        else { return nil }
        let (keys, owner) = (services.map(\.key), recordedOwner(of: address))
        let allowed = nodesAllowedToAnnounce(reservedAddress: address, nodes, allocation)
        var first: IPAddress?
        if let key = keys.min() { first = state.cluster.services[key]?.ingressAddresses.first }
        var candidates = nodes.election.candidates(
            for: address, firstAddress: first, servedBy: serving.intersection(selected).intersection(allowed),
            ready: state.mutations.contains(.ignoresTermination) ? .everywhere : services.readyLocalNodes,
            onlyPodNode: services.onlyPodNode == owner ? owner : nil)
        candidates.weights = nodeWeights(for: address, of: keys, state, nodes, allocation)
        if nodes.election.followsPods { candidates.pods = services.podNodes }
        candidates.hasAffinity = services.contains(where: \.hasAffinity) && !state.mutations.contains(.ignoresAffinity)
        if ownership.unconfirmed.addresses.contains(address), let owner, owner != nodeName, allowed.includes(owner),
            let node = nodes.election.candidateHiddenByStaleView(
                owner, missingFrom: candidates, for: address, isLocal: serving != .everywhere)
        {
            candidates.nodes.append(node)
            (candidates.isOwnerAssumedEligible, candidates.unservedReason) = (true, nil)
        }
        // A stalled owner cannot bypass failed pods, so it has to give the address up.
        if state.settings.beatsAlways, !nodes.table.stalled.isEmpty,
            candidates.nodes.contains(where: { !$0.isStalled }),
            services.contains(where: { Self.hasSomePodsOnFailedHosts($0, hosts: nodes.table.hosts) })
        {
            candidates.nodes.removeAll { nodes.table.stalled.contains($0.name) }
        }
        if selected != .everywhere, case .noNodeInSubnet = candidates.unservedReason {
            candidates.unservedReason = .notAdvertised
        }
        return candidates
    }

    /// Whether some of the pods of `service`, but not all, are on hosts that have failed.
    private static func hasSomePodsOnFailedHosts(_ service: AddressUser, hosts: [String: HostState]) -> Bool {
        let failedCount = service.readyNodes.compactMap { hosts[$0] }
            .count { $0.arePodsUnavailable || $0.daemon == .shuttingDown }
        return service.nodes == .everywhere && failedCount > 0 && failedCount < service.readyNodes.count
    }

    /// The nodes that may announce `address`, given the node or gateway that has it too. A dead node does not count:
    /// nobody can say whether it still has the address.
    func nodesAllowedToAnnounce(
        reservedAddress address: IPAddress, _ nodes: ClusterMembership, _ allocation: AddressController
    ) -> TrafficNodes {
        switch allocation.reservedReason(for: address) {
        case .node, .gateway, .host: .only([])
        case .leftover(_, on: let name): nodes.table.live[name] == nil ? .everywhere : .only([name])
        case .network, .broadcast, .external, .buggy, nil: .everywhere
        }
    }
}

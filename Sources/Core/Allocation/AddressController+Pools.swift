import KubeWatch
import Membership
import Wire

/// Which pools are active, and whether they fit the nodes' networks.
extension AddressController {
    /// Stores a configuration that was read. Returns whether to call `activateOrRefusePendingPools`.
    package mutating func setPendingPools(
        _ pools: Pools, from source: PoolsSource, problems: [PoolsProblem], _ state: ObservedState,
        _ nodes: ClusterMembership
    ) -> Bool {
        let isMetalLBServing = isMetalLBServingResources(state, nodes)
        return config.storeConfigReturningIsPending(
            pools, from: source, problems: problems, isMetalLBServing: isMetalLBServing)
    }

    /// Logs that a configuration is not valid, unless another source counts instead.
    package mutating func recordAndLogInvalidPools(_ problem: String, from source: PoolsSource, in turn: inout Turn) {
        guard config.recordInvalidConfig(problem, from: source) else { return }
        turn.log(.error, .poolsRefused, "keeping the previous pools: \(problem)")
    }

    /// No IPAddressPool is left, so the ConfigMap's pools become pending.
    package mutating func makeConfigMapPoolsPending(at now: Instant) { config.handleCustomResourcesDeleted(at: now) }

    /// Whether the pending pools wait for the Service `key` to give up its address.
    package func arePendingPoolsBlocked(by key: ObjectKey) -> Bool { config.blockingService == key }

    /// Whether custom resources that take addresses from Services have waited for long enough.
    package func isPendingPoolsGraceOver(at now: Instant) -> Bool { config.orphansDue.map { $0 <= now } ?? false }

    /// Stops deferring to MetalLB once its speakers are gone, or share the election with lbd. Returns whether to call
    /// `activateOrRefusePendingPools`.
    package mutating func stopDeferringToMetalLBIfGone(
        _ state: ObservedState, _ nodes: ClusterMembership, in turn: inout Turn
    ) -> Bool {
        if allocator.metalLB.setIsServingReturningChanged(leavesAddressesToMetalLB(state, nodes)) {
            turn.markAllAddressesForReconcile()
        }
        return config.defersToMetalLB && !isMetalLBServingResources(state, nodes)
            && config.stopDeferringToMetalLB(at: turn.now)
    }

    /// Activates or refuses the newest configuration. Returns whether the active pools have changed.
    package mutating func activateOrRefusePendingPools(
        _ state: ObservedState, _ nodes: ClusterMembership, in turn: inout Turn
    ) -> Bool {
        guard config.hasPending else { return false }
        let dhcpPools = dhcpPoolNames.union(config.pendingDHCPPoolNames)
        if !dhcpPools.isEmpty { config.leased = leasedAddresses(inPools: dhcpPools, state) }
        let cluster = state.cluster
        let subnets = state.lifecycle.isCurrent ? Subnets(nodes.attributesOfAllKnownNodes(state).values) : nil
        let services = cluster.isListed(.service) ? cluster.services.values.filter(state.settings.serves) : nil
        // Pools from before this daemon knew the other nodes' networks are reported, and stay.
        let isStrict = state.settings.isStrict && state.lifecycle.isCurrent
        let verdict = config.activateOrRefusePending(
            with: services.map { AddressesInUse(by: $0, in: allocator.book, subnets: subnets) },
            isConfigMapListed: cluster.isListed(.configMap), at: turn.now
        ) { pools in isStrict ? allocator.book.networkProblems(of: pools, subnets: subnets).first?.text : nil }
        config.configProblems.logNewProblems(in: &turn)
        if case .refused(let problem) = verdict {
            turn.log(.error, .poolsRefused, "keeping the previous pools: \(problem)")
        }
        guard case .adopted(let new, let mirror, let orphans) = verdict else { return false }
        if let mirror { turn.emit(.mirror(mirror)) }
        if allocator.isLeader { reportAddressesNoLongerInPools(orphans, cluster, in: &turn) }
        guard !allocator.hasPools || new != allocator.pools else { return false }
        allocator.applyConfiguredPools(new, for: cluster)
        updateFilterAndRequestReconcile(in: &turn)
        let names = new.pools.map(\.name).joined(separator: ", ")
        let others = config.isConfigMapIgnored ? "; the ConfigMap \(state.settings.configMap) is ignored" : ""
        turn.log(.notice, .poolsInForce, names.isEmpty ? "there are no pools" : "active pools: \(names)\(others)")
        return true
    }

    private func reportAddressesNoLongerInPools(
        _ orphans: [AddressesInUse.Use], _ cluster: Cluster, in turn: inout Turn
    ) {
        for orphan in orphans {
            guard let service = cluster.services[orphan.service] else { continue }
            let message = "\(orphan.address) is no longer in any pool: \"\(orphan.service)\" gets another address"
            turn.log(.warning, .assignmentCleared, message, service: orphan.service, address: orphan.address)
            turn.recordEvent(for: service, .normal, "ClearAssignment", message)
        }
    }

    /// Updates the packet filter, and has the pools checked and every address reconciled.
    mutating func updateFilterAndRequestReconcile(in turn: inout Turn) {
        config.filter.allowPoolRanges(from: allocator.pools, in: &turn)
        needsPoolCheck = true
        turn.markAllAddressesForReconcile()
    }

    /// Has the kernel's packet filter let the `hostAddresses` through too.
    package mutating func allowHostAddressesInPacketFilter(_ addresses: [IPAddress], in turn: inout Turn) {
        config.filter.allowHostAddresses(addresses, in: &turn)
    }

    /// Reports what is wrong with the pools in Kubernetes Events, if this node is the leader.
    package mutating func recordPoolWarningEvents(_ state: ObservedState, in turn: inout Turn) {
        let isReporter = !state.lifecycle.isLeaving && holdsLeaderLease
        config.unadvertised.recordDueWarningEvents(onPools: isReporter ? config.poolObjects : [:], in: &turn)
        if isReporter { config.recordPoolProblemEvents(in: &turn) }
    }

    /// Namespaces may have other labels, and with them other pools.
    mutating func resolveNamespaceSelectors(_ cluster: Cluster) {
        guard cluster.isListed(.namespace) else { return }
        config.namespaces = cluster.namespaces
        if let new = config.resolvedPools(ifDifferentFrom: allocator.pools) {
            allocator.applyConfiguredPools(new, for: cluster)
        }
    }

    // MARK: The nodes' networks

    /// This node's networks have changed: updates where it probes, and the pools that follow an IPv6 prefix.
    package mutating func updateProbedNetworksAndRenumber(_ state: ObservedState, in turn: inout Turn) {
        allocator.setProbedNetworks(state.settings.probes ? state.networks.all : [])
        config.prefixes = state.networks.globalPrefixes
        guard let new = config.resolvedPools(ifDifferentFrom: allocator.pools) else { return }
        allocator.applyRenumberedPools(new, for: state.cluster, at: turn.now)
        updateFilterAndRequestReconcile(in: &turn)
        config.prefixLogger.logFollowedPrefixesIfChanged(node: state.nodeName, pools: new, in: &turn)
    }

    /// Stores the networks of the live nodes: a Service keeps an old address while one of them can announce it.
    package mutating func setLiveNodeNetworks(_ table: NodeTable) {
        allocator.renumbering.networks = Array(table.live.values)
    }

    /// Finds the nodes' subnets, and the addresses that no Service gets because a node or a gateway has them.
    package mutating func updateSubnetsAndReservedAddresses(
        _ state: ObservedState, _ nodes: ClusterMembership, faults: inout ReportedFaults, in turn: inout Turn
    ) {
        let attributes = nodes.attributesOfAllKnownNodes(state)
        let reserved = ReservedAddresses(
            attributes: attributes, nodes: state.cluster.nodes, gateways: state.gateways.addresses,
            external: state.cluster.externalIPs)
        guard allocator.setSubnetsAndReservedAddresses(Subnets(attributes.values), reserved, in: &turn) else { return }
        faults.removeAll { if case .leftover(let address, _) = $0 { reserved[address] == nil } else { false } }
        (needsPoolCheck, haveNetworksChanged) = (true, true)
    }

    /// Whether the nodes' networks have changed since the last call.
    package mutating func popNetworksChangedFlag() -> Bool {
        defer { haveNetworksChanged = false }
        return haveNetworksChanged
    }

    /// On the leader, logs once what is wrong with the pools in the nodes' networks.
    package mutating func logPoolNetworkProblems(
        _ state: ObservedState, _ nodes: ClusterMembership, faults: inout ReportedFaults, in turn: inout Turn
    ) {
        guard allocator.isLeader, needsPoolCheck, allocator.hasPools else { return }
        needsPoolCheck = false
        let problems = allocator.book.networkProblems(
            of: pools, subnets: Subnets(nodes.attributesOfAllKnownNodes(state).values))
        let texts = Set(problems.map(\.text))
        faults.removeAll { if case .pool(let text) = $0 { !texts.contains(text) } else { false } }
        for problem in problems where faults.recordAndCheckIfNew(.pool(problem.text), at: turn.now) {
            turn.log(problem.priority, problem.id, problem.text, address: problem.address)
        }
    }
}

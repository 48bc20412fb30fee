import ARP
import Allocation
import KubeWatch
import Layer2
import Membership
import NetLink
import Wire

/// Which parts get which event.
extension LoadBalancer {
    /// Whether `event` can change anything. Other nodes' announcements come all the time, and are not worth a turn.
    func isRelevant(_ event: Event) -> Bool {
        guard case .probed(let reports) = event else { return true }
        return layer2.isAnyProbeReportRelevant(reports, state, allocation)
    }

    /// Whether nothing is due, and `event` is one of possibly thousands of items that need no decision before their
    /// list ends: any item of a first list, or an unchanged Service in a later one. The end is an event too.
    func canDeferWork(after event: Event, at now: Instant) -> Bool {
        guard case .change(let change) = event, case .upserted(let object) = change, wakeAt.map({ now < $0 }) != false
        else { return false }
        if case .starting = state.lifecycle {
            return (change.kind == .service || change.kind == .endpointSlice) && !state.cluster.isListed(change.kind)
        }
        guard allocation.awaitsServiceList, case .service(let service) = object else { return false }
        // Any item confirms the view, which disputed addresses are waiting for.
        return state.cluster.services[service.metadata.key] == service && !layer2.awaitsViewConfirmation
    }

    /// Whether all is well, and `event` may be no more than the renewal of a Lease or the result of a reply check. Most
    /// events of an idle cluster are.
    func isRoutineWhileHealthy(_ event: Event) -> Bool {
        guard lastStatus?.problems.isEmpty == true, state.lifecycle.phase == .current, nodes.freshness.isCurrent else {
            return false
        }
        switch event {
        case .change(.upserted(.lease(let lease))):
            return lease.metadata.key.name == Lease.leaderName || lease.metadata.key.name.hasPrefix(Lease.nodePrefix)
        case .wrote(let id, .done): return [.controllerLease, .nodeLease].contains(api.outbox.purpose(of: id))
        case .asked(.answered(let probe, by: _)): return layer2.isReplyCheck(probe)
        case .posted(let bytes): return DirectMessage.isReplyCheckReport(bytes) && !layer2.isProbingOwners
        default: return false
        }
    }

    /// Hands `event` to the parts that it concerns.
    mutating func dispatch(_ event: Event, in turn: inout Turn) {
        switch event {
        case .started(let saved, let handover): start(from: saved ?? Saved(), handover, in: &turn)
        case .stop: beginShutdown(isHostShutdown: false, in: &turn)
        case .shutdown: beginShutdown(isHostShutdown: true, in: &turn)
        case .restart: exitForRestart(in: &turn)
        case .timer:
            // A timer that fired slightly early is set again.
            wakeAt = nil
            layer2.allowNextBacklogBatch()
            allocation.resumePacedServiceQueue()

        case .change(let change): applyClusterChange(change, in: &turn)
        case .wrote(let id, let outcome):
            if let sent = api.completeInFlightWrite(id, outcome, in: &turn) {
                dispatchAPIResult(sent, outcome, in: &turn)
            }
        case .links(let links): handleLinksChanged(links, in: &turn)
        case .gateways(let gateways, hosts: let clients): handleGatewayLookup(gateways, clients: clients, in: &turn)
        case .checked(let result, entry: let entry):
            if state.recordHealthCheck(result, entry: entry, in: &turn) { publishAttributesToGossip(in: &turn) }

        case .heartbeat(let report): handleHeartbeatReport(report, in: &turn)
        case .gossip(let report): handleGossipReport(report, in: &turn)
        case .gossipPort(let isOpen): nodes.recordWhetherGossipPortIsBound(isOpen)
        case .posted(let bytes): handleDirectMessage(bytes, in: &turn)
        case .connected(let address, let outcome): nodes.recordTCPProbeResult(outcome, from: address, at: turn.now)
        case .podProbed(let pod, let outcome): nodes.recordPodProbeResult(outcome, from: pod)
        case .kubeProxyDelay(let isLate): nodes.setKubeProxyLate(isLate)
        case .kubeProxy(let isHealthy): nodes.recordKubeProxyHealth(isHealthy, in: &turn)

        case .pools(let new, let source, let problems):
            if allocation.setPendingPools(new, from: source, problems: problems, state, nodes) {
                activatePendingPoolsAndBGP(in: &turn)
            }
        case .poolsRefused(let problem, let source):
            allocation.recordAndLogInvalidPools(problem, from: source, in: &turn)
        case .resourcesVanished:
            allocation.makeConfigMapPoolsPending(at: turn.now)
            activatePendingPoolsAndBGP(in: &turn)
        case .dhcp(let report): allocation.handleDHCPReport(report, state, in: &turn)

        case .asked(let report): dispatchARPOrNDPResult(report, in: &turn)
        case .probed(let reports): for report in reports { handleConflictProbeOrClaim(report, in: &turn) }
        case .vendor(let host, let name): layer2.setVendor(name, of: host)
        case .kernel(let replies): layer2.recordWhetherKernelAnswersARP(replies)
        case .peering(let report): bgp.handlePeeringReport(report, in: &turn)
        case .feature(let report): dispatchFeatureReport(report, in: &turn)
        }
    }

    // MARK: The API server

    private mutating func applyClusterChange(_ change: Change, in turn: inout Turn) {
        if case .upserted(let object) = change, nodes.dataPath.isHealthy == false,
            nodes.recordIfKubeProxyMissesRule(
                for: object, state, isOwned: layer2.makeOwnerPredicate(for: state.nodeName))
        {
            gossipAttributesAndMarkAddresses(in: &turn)
        }
        let hadLeases = state.cluster.isListed(.lease)
        state.cluster.cacheWatchChange(change, in: &turn)
        if allocation.dispatchWatchChange(change, state.cluster, in: &turn) { activatePendingPoolsAndBGP(in: &turn) }
        nodes.applyLeaseChange(change, state, in: &turn)
        switch change {
        case .upserted(.service(let service)): storeAndPropagateService(service.metadata.key, as: service, in: &turn)
        case .deleted(.service, let key): storeAndPropagateService(key, as: nil, in: &turn)
        case .synced(.service): allocation.retryStatusDisputesSoon(at: turn.now)
        case .synced(.lease) where !hadLeases && state.lifecycle.phase == .current:
            startLeaderElectionAndNodeLease(in: &turn)
        case .upserted(.node(let node)) where node.metadata.key.name == state.nodeName:
            bgp.requestSessionsWithSelectedPeers(from: allocation.pools, state, in: &turn)
        default: break
        }
        resourceStatuses.cacheWatchedStatusChange(change, at: turn.now)
        api.applyWatchChange(change, state.cluster, in: &turn)
        if change.isFromLiveWatch, nodes.isViewCurrent(state) { layer2.confirmOwnersAndMarkDisputed(in: &turn) }
    }

    /// Stores the version of a Service that the watch has delivered; nil if it was deleted.
    private mutating func storeAndPropagateService(_ key: ObjectKey, as delivered: Service?, in turn: inout Turn) {
        let (old, externalIPs) = (state.cluster.services[key], state.cluster.externalIPs)
        let restored = delivered.map { allocation.restoreOwnFields(of: $0, from: old, state, at: turn.now) }
        guard restored.map({ state.cluster.storeServiceUnlessOlder($0) }) ?? (state.cluster.removeService(key) != nil)
        else { return }
        // The cached copy shares its storage with other Services.
        let new = state.cluster.services[key]
        turn.changes.insert(.services)
        if state.cluster.externalIPs != externalIPs || new == nil && old?.externalIPs.isEmpty == false {
            allocation.updateSubnetsAndReservedAddresses(state, nodes, faults: &faults, in: &turn)
        }
        let needsRepair = new?.annotations != delivered?.annotations
        allocation.handleServiceChange(from: old, to: new, needsAnnotationRepair: needsRepair, state, in: &turn)
        coverage.recordWhetherAwaitingAddress(key, new, state.settings, at: turn.now)
        let share = new.flatMap { state.settings.serves($0) ? $0.annotations[Service.shareAnnotation] : nil }
        if layer2.updateShareAnnotation(share, of: key) {
            turn.markAddressesToReconcile((new ?? old)?.ingressAddresses ?? [])
        }
        if old?.ingress != new?.ingress { resourceStatuses.enqueue(service: key, now: turn.now) }
        if allocation.arePendingPoolsBlocked(by: key) { activatePendingPoolsAndBGP(in: &turn) }
    }

    private mutating func dispatchAPIResult(_ sent: Outbox.InFlightWrite, _ outcome: Outcome, in turn: inout Turn) {
        switch sent.purpose {
        case .nodeLease:
            if state.lifecycle.phase == .current { state.cluster.recordWhetherNodeLeaseRefused(sent, outcome) }
            nodes.handleLeaseWriteResult(sent, outcome, state, in: &turn)
        case .controllerLease, .addressHistory, .serviceList, .forwardedPortsList, .status:
            allocation.dispatchWriteOrListResult(sent, outcome, updating: &state.cluster, in: &turn)
            if case .status(let key) = sent.purpose, allocation.arePendingPoolsBlocked(by: key) {
                activatePendingPoolsAndBGP(in: &turn)
            }
        case .resourceStatus(of: let service):
            resourceStatuses.finishWriteOrScheduleRetry(for: service, outcome, at: turn.now)
        case .secret, .event, .leaseList, .firstList, .featureLease: break
        }
    }

    // MARK: The network

    private mutating func handleLinksChanged(_ links: [Link], in turn: inout Turn) {
        guard let old = state.replaceLinksReturningOld(links, in: &turn) else { return }
        if !state.hostAddresses.isEmpty { layer2.beginHostAddressHold(at: turn.now) }
        allocation.updateProbedNetworksAndRenumber(state, in: &turn)
        allocation.updateSubnetsAndReservedAddresses(state, nodes, faults: &faults, in: &turn)
        if old.isKnown, !state.networks.areAllNetworksStillServed(by: old) {
            handleIsolationRequest(for: nodes.requestResyncAfterLinkUp(state, at: turn.now), in: &turn)
        }
    }

    private mutating func handleGatewayLookup(_ gateways: [Gateway], clients: [ScopedAddress], in turn: inout Turn) {
        let oldProblem = state.routingProblem
        if state.updateGateways(gateways, in: &turn) {
            allocation.updateSubnetsAndReservedAddresses(state, nodes, faults: &faults, in: &turn)
        }
        nodes.probeNewGateways(gateways, in: &turn)
        if state.logRoutingProblem(ifDifferentFrom: oldProblem, in: &turn) {
            gossipAttributesAndMarkAddresses(in: &turn)
        }
        let request = nodes.probeGatewaysIfRequested(
            gateways, clients: clients, hasInterfaces: !clientInterfaces.isEmpty, state.networks, in: &turn)
        handleIsolationRequest(for: request, in: &turn)
    }

    /// Any part may have sent the ARP or NDP request, and each picks out its own.
    private mutating func dispatchARPOrNDPResult(_ report: Resolver.Report, in turn: inout Turn) {
        nodes.recordNeighborProbeResult(report, at: turn.now)
        if let replying = layer2.recordOwnerProbeResult(report, in: &turn) {
            nodes.setOwnersReplyingToProbes(replying, in: &turn)
        }
        layer2.defendAgainstConflictingNode(at: report.question, state, nodes, allocation, in: &turn)
        handleIsolationRequest(for: nodes.updateIsolation(after: report, in: &turn), in: &turn)
        if let interface = layer2.sendReplyCheckResultToOwner(report, nodes, in: &turn) {
            nodes.requestGatewayLookup(on: [interface], in: &turn)
        }
        layer2.handOverIfReplyFailureConfirmed(report, state, nodes, allocation, in: &turn)
        dispatchAddressConflicts(layer2.recordNodeMACAddress(report, at: turn.now), in: &turn)
        allocation.verifyDHCPLeasesIfGatewayReturned(report, at: turn.now)
        dispatchAddressConflicts(
            layer2.identifyHostAtDHCPAddress(report, state, nodes, allocation, in: &turn), in: &turn)
    }

    // MARK: The features

    private mutating func dispatchFeatureReport(_ report: FeatureReport, in turn: inout Turn) {
        switch report {
        case .warning(about: let key, let reason, let message):
            turn.recordWarningEvents(for: [key], in: state.cluster, reason, message)
        case .notice(about: let key, let reason, let message):
            if let service = state.cluster.services[key] { turn.recordEvent(for: service, .normal, reason, message) }
        case .event(let event): turn.recordEvent(event)
        case .store(let text, inLease: let name): api.writeFeatureLease(text, named: name, in: &turn)
        case .forwarded(let ports): allocation.setForwardedPorts(ports, at: turn.now)
        case .listServices: allocation.markServiceListWanted(at: turn.now)
        case .diagnosis(let fault): nodes.setForwardingFault(fault)
        case .lostPodRoutes(let areLost): nodes.setPodRoutesLost(areLost)
        case .inherited(unreachable: let addresses): nodes.loadSavedUnreachableHosts(addresses, in: &turn)
        case .justBooted(let hasJustBooted):
            nodes.setOwnHostJustBooted(hasJustBooted)
            gossipAttributesAndMarkAddresses(in: &turn)
        case .handover(let report):
            if layer2.recordHandoverProgress(report, in: &turn) { gossipAttributesAndMarkAddresses(in: &turn) }
        }
    }
}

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
        return layer2.isAnyRelevant(reports, state, allocation)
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
            layer2.resumeBacklog()
            allocation.resumeBacklog()

        case .change(let change): applyClusterChange(change, in: &turn)
        case .wrote(let id, let outcome):
            if let sent = api.handleWriteResult(id, outcome, in: &turn) { handleWriteResult(sent, outcome, in: &turn) }
        case .links(let links): handleLinksChanged(links, in: &turn)
        case .gateways(let gateways, hosts: let clients): handleGatewayLookup(gateways, clients: clients, in: &turn)
        case .checked(let result, entry: let entry):
            if state.recordHealthCheck(result, entry: entry, in: &turn) { publishAttributesToGossip(in: &turn) }

        case .heartbeat(let report): handleHeartbeatReport(report, in: &turn)
        case .gossip(let report): handleGossipReport(report, in: &turn)
        case .gossipPort(let isOpen): nodes.setGossipPortOpen(isOpen)
        case .posted(let bytes): handlePeerMessage(bytes, in: &turn)
        case .connected(let address, let outcome): nodes.recordHostProbe(outcome, from: address, at: turn.now)
        case .kubeProxy(let isHealthy): nodes.recordKubeProxyHealth(isHealthy, in: &turn)

        case .pools(let new, let source, let problems):
            if allocation.setPendingPools(new, from: source, problems: problems, state, nodes) {
                evaluatePendingPools(in: &turn)
            }
        case .poolsRefused(let problem, let source): allocation.reportInvalidPools(problem, from: source, in: &turn)
        case .resourcesVanished:
            allocation.handleCustomResourcesDeleted(at: turn.now)
            evaluatePendingPools(in: &turn)
        case .dhcp(let report): allocation.handleDHCPReport(report, state, in: &turn)

        case .asked(let report): handleResolverReport(report, in: &turn)
        case .probed(let reports): for report in reports { handleConflictProbe(report, in: &turn) }
        case .vendor(let host, let name): layer2.setVendor(name, of: host)
        case .kernel(let replies): layer2.recordKernelARPReplies(replies)
        case .peering(let report): bgp.handlePeeringReport(report, in: &turn)
        case .feature(let report): handleFeatureReport(report, in: &turn)
        }
    }

    // MARK: The API server

    private mutating func applyClusterChange(_ change: Change, in turn: inout Turn) {
        if case .upserted(let object) = change, nodes.dataPath.isHealthy == false,
            nodes.detectMissedProxyRule(for: object, state, isOwned: layer2.makeOwnerPredicate(for: state.nodeName))
        {
            handleOwnAttributesChanged(in: &turn)
        }
        let hadLeases = state.cluster.isListed(.lease)
        state.cluster.apply(change, in: &turn)
        if allocation.apply(change, state.cluster, in: &turn) { evaluatePendingPools(in: &turn) }
        nodes.applyLeaseChange(change, state, in: &turn)
        switch change {
        case .upserted(.service(let service)): updateService(service.metadata.key, to: service, in: &turn)
        case .deleted(.service, let key): updateService(key, to: nil, in: &turn)
        case .synced(.service): allocation.retryStatusDisputesSoon(at: turn.now)
        case .synced(.lease) where !hadLeases && state.lifecycle.phase == .current: startLeases(in: &turn)
        case .upserted(.node(let node)) where node.metadata.key.name == state.nodeName:
            bgp.selectPeers(from: allocation.pools, state, in: &turn)
        default: break
        }
        resourceStatuses.apply(change, at: turn.now)
        api.apply(change, state.cluster, in: &turn)
        if change.isFromLiveWatch, nodes.isViewCurrent(state) { layer2.confirmClusterView(in: &turn) }
    }

    /// Stores the version of a Service that the watch has delivered; nil if it was deleted.
    private mutating func updateService(_ key: ObjectKey, to delivered: Service?, in turn: inout Turn) {
        let (old, externalIPs) = (state.cluster.services[key], state.cluster.externalIPs)
        let restored = delivered.map { allocation.restoringAnnotations(of: $0, from: old, state) }
        guard restored.map({ state.cluster.update($0) }) ?? (state.cluster.removeService(key) != nil) else { return }
        // The cached copy shares its storage with other Services.
        let new = state.cluster.services[key]
        turn.changes.insert(.services)
        if state.cluster.externalIPs != externalIPs || new == nil && old?.externalIPs.isEmpty == false {
            allocation.updateReservedAddresses(state, nodes, faults: &faults, in: &turn)
        }
        let needsRepair = new?.annotations != delivered?.annotations
        allocation.handleServiceChange(from: old, to: new, needsAnnotationRepair: needsRepair, state, in: &turn)
        coverage.updateWaitingState(of: key, new, state.settings, at: turn.now)
        let share = new.flatMap { state.settings.serves($0) ? $0.annotations[Service.shareAnnotation] : nil }
        if layer2.updateShareAnnotation(share, of: key) { turn.markAddresses((new ?? old)?.ingressAddresses ?? []) }
        if old?.ingress != new?.ingress { resourceStatuses.enqueue(service: key, now: turn.now) }
        if allocation.arePendingPoolsBlocked(by: key) { evaluatePendingPools(in: &turn) }
    }

    private mutating func handleWriteResult(_ sent: Outbox.InFlightWrite, _ outcome: Outcome, in turn: inout Turn) {
        switch sent.purpose {
        case .nodeLease:
            if state.lifecycle.phase == .current { state.cluster.recordNodeLeaseWrite(sent, outcome) }
            nodes.handleLeaseWriteResult(sent, outcome, state, in: &turn)
        case .controllerLease, .addressHistory, .serviceList, .forwardedPortsList, .status:
            allocation.handleWriteResult(sent, outcome, updating: &state.cluster, in: &turn)
            if case .status(let key) = sent.purpose, allocation.arePendingPoolsBlocked(by: key) {
                evaluatePendingPools(in: &turn)
            }
        case .resourceStatus(of: let service): resourceStatuses.handleWriteResult(service, outcome, at: turn.now)
        case .secret, .event, .leaseList, .firstList, .featureLease: break
        }
    }

    // MARK: The network

    private mutating func handleLinksChanged(_ links: [Link], in turn: inout Turn) {
        guard let old = state.updateLinks(links, in: &turn) else { return }
        if !state.hostAddresses.isEmpty { layer2.beginHostAddressHold(at: turn.now) }
        allocation.handleLocalNetworksChanged(state, in: &turn)
        allocation.updateReservedAddresses(state, nodes, faults: &faults, in: &turn)
        if old.isKnown, !state.networks.isCovered(by: old) {
            handleIsolationRequest(nodes.handleLinkUp(state, at: turn.now), in: &turn)
        }
    }

    private mutating func handleGatewayLookup(_ gateways: [Gateway], clients: [ScopedAddress], in turn: inout Turn) {
        let oldProblem = state.routingProblem
        if state.updateGateways(gateways, in: &turn) {
            allocation.updateReservedAddresses(state, nodes, faults: &faults, in: &turn)
        }
        nodes.probeNewGateways(gateways, in: &turn)
        if state.logRoutingProblem(ifDifferentFrom: oldProblem, in: &turn) { handleOwnAttributesChanged(in: &turn) }
        let request = nodes.probeGatewaysIfRequested(
            gateways, clients: clients, hasInterfaces: !clientInterfaces.isEmpty, state.networks, in: &turn)
        handleIsolationRequest(request, in: &turn)
    }

    /// Any part may have sent the ARP or NDP request, and each picks out its own.
    private mutating func handleResolverReport(_ report: Resolver.Report, in turn: inout Turn) {
        nodes.recordHostProbe(report, at: turn.now)
        if let replying = layer2.recordOwnerProbe(report, in: &turn) { nodes.setOwnersThatReply(replying, in: &turn) }
        layer2.defendAgainstConflictingNode(at: report.question, state, nodes, allocation, in: &turn)
        handleIsolationRequest(nodes.updateIsolation(after: report, in: &turn), in: &turn)
        if let interface = layer2.finishReplyCheck(report, nodes, in: &turn) {
            nodes.findGatewaysToProbe(on: [interface], in: &turn)
        }
        layer2.confirmFailedReplyCheck(report, state, nodes, allocation, in: &turn)
        resolveConflicts(layer2.recordNodeMACAddress(report, at: turn.now), in: &turn)
        allocation.verifyLeasesIfGatewayReturned(report, at: turn.now)
        resolveConflicts(layer2.identifyUserOfLease(report, state, nodes, allocation, in: &turn), in: &turn)
    }

    // MARK: The features

    private mutating func handleFeatureReport(_ report: FeatureReport, in turn: inout Turn) {
        switch report {
        case .warning(about: let key, let reason, let message):
            turn.recordWarningEvents(for: [key], in: state.cluster, reason, message)
        case .notice(about: let key, let reason, let message):
            if let service = state.cluster.services[key] { turn.recordEvent(for: service, .normal, reason, message) }
        case .event(let event): turn.recordEvent(event)
        case .store(let text, inLease: let name): api.writeFeatureLease(text, named: name, in: &turn)
        case .forwarded(let ports): allocation.setForwardedPorts(ports, at: turn.now)
        case .listServices: allocation.requestServiceList(at: turn.now)
        case .diagnosis(let fault): nodes.setForwardingFault(fault)
        case .inherited(unreachable: let addresses): nodes.restoreUnreachableHosts(addresses, in: &turn)
        case .justBooted(let hasJustBooted):
            nodes.setJustBooted(hasJustBooted)
            handleOwnAttributesChanged(in: &turn)
        case .handover(let report):
            if layer2.handleHandoverReport(report, in: &turn) { handleOwnAttributesChanged(in: &turn) }
        }
    }
}

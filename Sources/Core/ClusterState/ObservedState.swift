import KubeWatch
import NetLink
import Wire

/// The facts that the other parts decide by: the API objects, this node's networks and its health checks.
package struct ObservedState: Sendable {
    /// From lbd.yaml.
    package let settings: Settings
    /// The bugs that a simulation has planted.
    package let mutations: Mutation
    /// Whether this daemon is starting, serving or stopping.
    package private(set) var lifecycle = Lifecycle.starting(offlineAt: nil)
    /// The objects that the watches have delivered.
    package var cluster = Cluster()
    /// This node's interfaces and their subnets.
    package private(set) var networks = LocalNetworks()
    /// The gateways on these interfaces.
    package private(set) var gateways = Gateways()
    /// The virtual IPs from lbd.yaml, with the results of their checks.
    package private(set) var hostAddresses: HostAddresses
    /// The addresses and DHCP leases from when this node last had the cluster's state. Empty while it has that.
    package private(set) var lastKnown = Saved()

    /// The state before the first event.
    package init(_ settings: Settings, mutations: Mutation) {
        (self.settings, self.mutations) = (settings, mutations)
        hostAddresses = HostAddresses(settings.hostAddresses)
    }

    /// This node's name.
    package var nodeName: String { settings.nodeName }

    /// The InternalIPs of this node's Node object.
    package var nodeAddresses: [IPAddress] { cluster.nodes[nodeName]?.internalAddresses ?? [] }

    /// Whether all lists have been complete once, and the watches on Services and endpoints are alive.
    package var areServicesWatched: Bool {
        lifecycle.isCurrent && cluster.isWatchLive(.service) && cluster.isWatchLive(.endpointSlice)
    }

    /// When something may be due although no event comes.
    package var nextDeadlines: [Instant?] {
        [lifecycle.offlineModeDeadline, gateways.nextLookupAt] + (lifecycle.shutdown?.deadlines ?? [])
    }

    // MARK: The lifecycle

    /// Moves on in the lifecycle. `saved` is what to go by while the cluster's state is not known.
    package mutating func setLifecycle(_ new: Lifecycle, fallingBackOn saved: Saved? = nil) {
        lifecycle = new
        if new.isCurrent { lastKnown = Saved() }
        if let saved { (lastKnown.remembered, lastKnown.leases) = (saved.remembered, saved.leases) }
    }

    /// Begins the graceful shutdown. Returns false if it has begun: at a host's shutdown, two signals come at once.
    package mutating func beginShutdown(isHostShutdown: Bool, in turn: inout Turn) -> Bool {
        let isFirst = lifecycle.shutdown == nil
        var shutdown = lifecycle.shutdown ?? GracefulShutdown(startedAt: turn.now)
        if isHostShutdown { shutdown.isHostShutdown = true }
        storeShutdownProgress(shutdown)
        if isFirst { turn.log(.notice, .stopping, "stopping: handing over this node's addresses") }
        return isFirst
    }

    /// Stores the progress of the shutdown.
    package mutating func storeShutdownProgress(_ shutdown: GracefulShutdown) { lifecycle.setLeaving(shutdown) }

    /// Starts or stops serving `lastKnown`, if that is due: see `OfflineStart`. Returns whether it did either.
    package mutating func enterOrLeaveOfflineIfDue(in turn: inout Turn) -> Bool {
        let count = lastKnown.remembered.count
        guard !lifecycle.isCurrent, count > 0,
            lifecycle.enterOrLeaveOfflineIfDue(
                isUnreachable: cluster.isServerUnreachable || cluster.isEssentialKindForbidden, at: turn.now)
        else { return false }
        if lifecycle.isOffline {
            turn.log(
                .warning, .startedOffline,
                "\(offlineCause): serving the last known state, \(count) address\(count == 1 ? "" : "es")",
                node: nodeName)
        }
        return true
    }

    /// Why this node serves the last known state.
    package var offlineCause: String {
        cluster.isEssentialKindForbidden
            ? "the API server has refused access since lbd started"
            : "the API server has been unreachable since lbd started"
    }

    /// The Services that last had `address`; nil unless this node serves the last known state.
    package func offlineServices(at address: IPAddress) -> [ObjectKey]? {
        lifecycle.isOffline ? lastKnown.remembered[address] : nil
    }

    // MARK: The network

    /// Stores this node's interfaces. Returns the previous ones; nil if nothing has changed.
    package mutating func replaceLinksReturningOld(_ links: [Link], in turn: inout Turn) -> LocalNetworks? {
        let (old, new) = (networks, LocalNetworks(links))
        guard new != old && !mutations.contains(.ignoresLinks) || !old.isKnown else { return nil }
        networks = new
        gateways.scheduleEarlyLookup(at: turn.now)
        turn.changes.insert(.networks)
        turn.markEligibleNodesStale()
        turn.markAllAddressesForReconcile()
        return old
    }

    /// Has the gateways looked up, if that is due. Returns whether it was.
    package mutating func requestGatewayLookupIfDue(in turn: inout Turn) -> Bool {
        guard gateways.advanceLookupTimerIfDue(at: turn.now) else { return false }
        turn.emit(.network(.findGateways(on: networks.interfaces)))
        return true
    }

    /// Stores the result of a lookup. Returns whether a gateway's address has changed.
    package mutating func updateGateways(_ found: [Gateway], in turn: inout Turn) -> Bool {
        guard gateways.storeLookupResult(found) else { return false }
        turn.changes.insert(.networks)
        turn.markEligibleNodesStale()
        return true
    }

    /// Says that replies to clients leave by the wrong interface; nil if they do not.
    package var routingProblem: String? {
        for gateway in gateways.detours
        where !networks.isInSubnet(.v4(gateway.address), ofInterface: gateway.detour ?? "") {
            let name = networks.interfaceName(of: gateway.interfaceIndex) ?? "another interface"
            return
                "packets for the network of \(name) leave this node through \(gateway.detour ?? ""), so clients there "
                + "get no replies and lbd prefers other nodes: a VPN may have taken over the route (`ip route get "
                + "\(gateway.address)`; `tailscale set --accept-routes=false`)"
        }
        return nil
    }

    /// Logs a new `routingProblem`. Returns whether it has changed or ended.
    package func logRoutingProblem(ifDifferentFrom old: String?, in turn: inout Turn) -> Bool {
        guard case let problem = routingProblem, problem != old else { return false }
        if let problem { turn.log(.warning, .answersLeaveElsewhere, problem, node: nodeName) }
        return true
    }

    // MARK: Host addresses

    /// Counts the checks of these addresses as passed: the previous daemon announced them until just now.
    package mutating func assumeChecksPass(for claims: [ScopedAddress]) {
        for claim in claims { hostAddresses.assumeCheckPassesIfUnknown(for: claim.address) }
    }

    /// Stores the result of a health check. If its verdict is new, logs it, marks its addresses and returns true.
    package mutating func recordHealthCheck(_ result: CheckResult, entry: Int, in turn: inout Turn) -> Bool {
        let addresses = hostAddresses.recordCheckReturningChanged(result, forEntry: entry)
        guard let first = addresses.first else { return false }
        let check = "the check for " + addresses.map(\.description).joined(separator: " and ")
        if result.verdict == .passes {
            turn.log(.notice, .checkPassed, "\(check) passes", address: first, node: nodeName)
        } else {
            let state = result.verdict == .fails ? "fails" : "does not pass yet"
            let text = "\(check) \(state): \(result.reason ?? "reason unknown")"
            turn.log(.warning, .checkFailed, text, address: first, node: nodeName)
        }
        turn.markAddressesToReconcile(addresses)
        return true
    }
}

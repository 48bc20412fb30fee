import Wire

@testable import Bypass

/// What has become of the requests, and what the bypass has done.
struct Requests {
    /// When a request was last sent to a dead pod although its Service had a living one, whatever the excuse.
    var lastLoss: Instant?
    /// How often a node began to bypass, and how often it reset connections.
    var bypassCount = 0
    var resetCount = 0
    var podProbeCount = 0
}

/// The rules of the bypass. A request may go to any target of its route, or else to any address that kube-proxy has
/// heard of as ready, so all of them are checked each time.
extension World {
    /// How long a daemon may take to notice that a host or a pod has gone or returned. The slowest case is a host
    /// without heartbeats: a second until it is probed, and two probes.
    var detectionTimeout: Duration { weather.lossPercent == 0 ? .seconds(2) : .seconds(4) }

    /// How much longer it may take if only the gossip watches that host, because no heartbeat was due.
    private static let suspicionTime = Duration.seconds(4)

    /// Since when the daemon runs, has its link and knows the cluster; nil if it does not.
    func watchingSince(_ daemon: Daemon) -> Instant? {
        guard daemon.isAwake, daemon.isLinkUp else { return nil }
        return daemon.bypass?.listedSince.map { max($0, daemon.awakeSince, daemon.linkUpSince) }
    }

    /// Sends requests for each Service to each node that is up.
    mutating func sendRequests() {
        let isAllWell = replicas.allSatisfy { $0.listens(at: now) && daemons[$0.node].isLinkUp }
        for (daemon, machine) in zip(daemons, machines) {
            let isCurrent = machine.proxyUpdates.isEmpty && replicas.allSatisfy { $0.listedAddress == $0.address }
            guard !isAllWell || !isCurrent || !machine.table.routes.isEmpty || !machine.knownDead.isEmpty,
                daemon.isLinkUp, machine.shutdown == nil, hasClients(daemon)
            else { continue }
            for service in 0..<Self.podServiceCount { request(service, at: daemon) }
        }
    }

    /// After a boot, the first clients come a second after kube-proxy has started.
    private func hasClients(_ daemon: Daemon) -> Bool {
        guard machines[daemon.index].onSince > .zero else { return true }
        return daemon.bypass?.listedSince.map { $0.advanced(by: .seconds(1)) <= now } ?? false
    }

    private mutating func request(_ service: Int, at daemon: Daemon) {
        let machine = machines[daemon.index]
        let destination = Destination(transport: .tcp, address: Replica.frontend(of: service))
        let route = machine.table.routes[destination]
        let pods = replicas.filter { $0.service == service }
        let targets = route?.living ?? pods.flatMap(\.addresses).filter(machine.proxyTargets.contains)
        let living = pods.filter { livingSince($0, for: daemon) != nil }
        let dead = targets.filter { target in !living.contains { $0.address == target } }
        // Neither kube-proxy nor lbd may use a pod that is not ready.
        let usable = living.filter {
            machine.readySince[$0.address].map { $0.advanced(by: detectionTimeout) <= now } ?? false
        }
        if !dead.isEmpty || targets.isEmpty, !usable.isEmpty { requests.lastLoss = now }
        for pod in living { machine.knownDead[pod.address] = nil }
        guard let since = watchingSince(daemon), since.advanced(by: detectionTimeout) <= now else { return }
        var known: [SocketAddress] = []
        for pod in pods {
            for address in pod.addresses where address != pod.address || !living.contains(where: { $0 === pod }) {
                if machine.readySince[address] != nil {
                    let isKnown = isKnownDead(address, on: pod.node, to: daemon, watchingSince: since)
                    machine.knownDead[address] = isKnown ? daemon.process : nil
                } else if !machine.proxyTargets.contains(address) {
                    machine.knownDead[address] = nil
                }
                if machine.knownDead[address] == daemon.process, dead.contains(address) { known.append(address) }
            }
        }
        let settled = usable.filter { isSettled($0, for: daemon) }
        if let address = known.first, let other = settled.first {
            checker.require(
                false, "\(daemon.name) sends requests to the dead \(address), though \(other) lives", at: now)
        }
        guard let route else { return }
        checker.require(
            known.count < targets.count, "\(daemon.name) has a route to dead pods only: \(targets)", at: now)
        guard weather.lossPercent == 0, let pod = settled.first(where: { !route.living.contains($0.address) })
        else { return }
        // After a boot it probes its own pods, which begins only once it knows of a kube-proxy.
        let probing = pod.node == daemon.index ? daemon.bypass?.instance.failures[daemon.name]?.since : nil
        if let probing, now < probing.advanced(by: detectionTimeout) { return }
        checker.require(false, "\(daemon.name) still avoids \(pod)", at: now)
    }

    /// Since when the pod serves what this daemon's node sends it; nil if it does not.
    private func livingSince(_ pod: Replica, for daemon: Daemon) -> Instant? {
        guard pod.listens(at: now), connects(daemon.index, pod.node) else { return nil }
        return pod.listensFrom.map { max($0, daemons[pod.node].linkUpSince, daemon.linkUpSince) }
    }

    /// Whether the daemon has had the time to learn that the pod is back and will stay.
    private func isSettled(_ pod: Replica, for daemon: Daemon) -> Bool {
        let host = machines[pod.node]
        guard host.shutdown == nil, let living = livingSince(pod, for: daemon),
            let ready = machines[daemon.index].readySince[pod.address]
        else { return false }
        // Until the node's next daemon is heard, its last word may be that it shuts down.
        // Under a policy only that daemon shows that a flap was no reboot, and the gossip may take it for dead.
        let time = scenario.hasPolicy ? detectionTimeout + Self.suspicionTime : detectionTimeout
        // A daemon that was frozen through the reboot gossips that last word again, until the node refutes it.
        let thaws = daemons.filter { $0.frozenAt.map { $0 < host.daemonStartsAt } == true }.map(\.awakeSince)
        return max(living, ready, host.daemonStartsAt, thaws.max() ?? .zero).advanced(by: time) <= now
    }

    /// Whether the daemon has had the evidence and the time to know that a listed address is dead. While its host
    /// replies, that takes an announced shutdown, or having seen the host without power.
    private func isKnownDead(_ address: SocketAddress, on node: Int, to daemon: Daemon, watchingSince since: Instant)
        -> Bool
    {
        // kube-proxy hears of a pod a moment before lbd does.
        if let ready = machines[daemon.index].readySince[address], ready.duration(to: now) < .milliseconds(50) {
            return false
        }
        let host = machines[node]
        let down = host.downSince ?? now
        // A new daemon may hear from the gossip that one lives which has crashed.
        let wasWatched = !host.wasInTransition && since.advanced(by: detectionTimeout + Self.suspicionTime) <= down
        let noticedAt = max(down, since).advanced(
            by: wasWatched ? detectionTimeout : detectionTimeout + Self.suspicionTime)
        if !daemons[node].isLinkUp { return noticedAt <= now }
        if let shutdown = host.shutdown {
            // An address from before its last boot is dead already, and the plan takes a moment.
            return shutdown.isAnnounced && since.advanced(by: detectionTimeout) <= shutdown.since
                && shutdown.since.advanced(by: .milliseconds(50)) <= now
        }
        return noticedAt <= host.onSince
    }

    /// Without packet loss, no node counts as failed unless its host or this one has had a fault. Faults of a daemon do
    /// not count.
    mutating func checkEvidence(against failed: Set<String>, at daemon: Daemon) {
        guard weather.lossPercent == 0, machines[daemon.index].downSince == nil else { return }
        for (other, host) in zip(daemons, machines) where failed.contains(other.name) {
            checker.require(
                host.downSince != nil || host.shutdown != nil,
                "\(daemon.name) takes \(other.name) for failed, whose host has had no fault", at: now)
        }
    }

    /// No connection is reset to a pod that has been serving for longer than a probe takes.
    mutating func checkResets(to addresses: Set<IPAddress>, by daemon: Daemon) {
        for pod in replicas where addresses.contains(pod.address.address) {
            requests.resetCount += 1
            // A daemon that takes an overdue failure over resets again before it has probed the host.
            guard let living = livingSince(pod, for: daemon), !daemon.hasInherited else { continue }
            let since = max(living, lan.openSince(between: daemon.index, and: pod.node))
            checker.require(
                since.duration(to: now) < .milliseconds(700) || weather.lossPercent > 0,
                "\(daemon.name) resets connections to \(pod), which lives", at: now)
        }
    }

    /// Long after the last fault no table is left, and no node counts as failed.
    mutating func checkTables() {
        for (daemon, machine) in zip(daemons, machines) {
            checker.require(machine.table.routes.isEmpty, "\(daemon.name) still has a table", at: now)
            let failed = daemon.bypass?.instance.failures.keys.sorted() ?? []
            checker.require(failed.isEmpty, "\(daemon.name) still takes \(failed) for failed", at: now)
        }
    }

}

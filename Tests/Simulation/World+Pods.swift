import Wire

@testable import Balancer
@testable import Bypass
@testable import KubeWatch

/// What happens to the hosts and their pods.
enum PodStep {
    /// Kubernetes does its work, and requests are sent.
    case tick
    /// A host is about to fail.
    case trouble
    case powerOff(Int)
    case powerOn(Int)
}

/// Hosts with pods, and a Kubernetes that is slow to notice their death.
extension World {
    static let podServiceCount = 3
    private static let tick = Duration.milliseconds(20)
    /// How long the node controller waits for a kubelet.
    private static let gracePeriod = Duration.seconds(50)

    /// Creates Services with a pod on every node, on two nodes, and on any number of them.
    mutating func startPods() {
        guard scenario.hasPods else { return }
        machines = daemons.map { _ in Machine() }
        kubeProxies = daemons.map { _ in true }
        controlPlane = scenario.hasOpenConnections || Bool.random(using: &rng) ? 0 : nil
        let last = scenario.hasOpenConnections ? 1 : Int.random(in: 1...daemons.count, using: &rng)
        for (number, count) in [daemons.count, 2, last].enumerated() {
            replicas += daemons.indices.shuffled(using: &rng).prefix(count).map { Replica(service: number, node: $0) }
            putPodService(number)
        }
        for machine in machines where scenario.proxyLag > .zero {
            machine.proxyLag = chance(50) ? scenario.proxyLag : duration(within: scenario.proxyLag)
        }
        plan(.pods(.tick), within: Self.tick)
        if scenario.hasHostFaults { plan(.pods(.trouble), within: .seconds(20)) }
    }

    mutating func putPodService(_ number: Int) {
        let (frontend, port) = (Replica.frontend(of: number), Service.Port(.tcp, 80))
        var service = Service(
            metadata: ObjectMeta(key: Self.key(of: number)), isLoadBalancer: false,
            clusterIP: frontend.address.description, ports: [port])
        service.proxying.ports = [Proxying.Port(name: "", port: port)]
        service.proxying.hasAffinity = scenario.hasAffinity
        publish(server.put(service))
        putSlice(of: number)
    }

    mutating func perform(_ step: PodStep) {
        switch step {
        case .tick:
            schedule.add(.pods(.tick), at: now.advanced(by: Self.tick))
            continueShutdowns()
            updatePodReadiness()
            updateKubeProxies()
            if scenario.hasOpenConnections { runProxy() } else { sendRequests() }
        case .trouble:
            guard !isPeaceful else { return }
            plan(.pods(.trouble), within: .seconds(25))
            let index = Int.random(in: daemons.indices, using: &rng)
            if Bool.random(using: &rng) { reboot(index) } else { perform(.powerOff(index)) }
        case .powerOff(let index):
            let time = machines[index].offTime.take()
            cutPower(index, for: time ?? .seconds(3) + duration(within: chance(25) ? .seconds(70) : .seconds(12)))
        case .powerOn(let index): boot(index)
        }
    }

    // MARK: Hosts

    /// Whether the node has power.
    func isOn(_ index: Int) -> Bool { machines.isEmpty || machines[index].isOn }

    /// Whether the service manager would start the node's daemon now.
    func mayStart(_ index: Int) -> Bool {
        machines.isEmpty || isOn(index) && machines[index].shutdown == nil && machines[index].daemonStartsAt <= now
    }

    func recordLinkDown(of index: Int) {
        guard !machines.isEmpty, daemons[index].isLinkUp else { return }
        let (daemon, machine) = (daemons[index], machines[index])
        let isNew = max(daemon.awakeSince, daemon.linkUpSince).duration(to: now) < detectionTimeout
        (machine.downSince, machine.wasInTransition) = (now, isNew || daemon.isLeaving || daemon.handover != nil)
        machine.shutdown?.isAnnounced = false
    }

    /// The node's host dies, and stays off.
    mutating func destroy(_ daemon: Daemon) {
        end(daemon.index, startsAgainWithin: .seconds(3_600))
        setLink(false, of: daemons[daemon.index])
    }

    mutating func cutPower(_ index: Int, for time: Duration) {
        let machine = machines[index]
        guard machine.isOn else { return }
        Log.line("\(daemons[index].name) is off for \(time)", at: now)
        setLink(false, of: daemons[index])
        end(index, startsAgainWithin: .zero)
        (machine.isOn, machine.shutdown, machine.offSince, machine.table) = (false, nil, now, Plan.Table())
        (daemons[index].handover, daemons[index].bypassHandover) = (nil, nil)
        (machine.conntrack, machine.affinities) = (Conntrack(), [:])
        stopPods(on: index)
        schedule.add(.pods(.powerOn(index)), at: now.advanced(by: time))
    }

    /// Begins an orderly shutdown, if the node is fully up. systemd sends both signals, in no reliable order.
    mutating func reboot(_ index: Int) {
        guard mayStart(index), arePodsListening(on: index) else { return }
        Log.line("\(daemons[index].name) shuts down", at: now)
        let daemon = daemons[index]
        let isSettled = watchingSince(daemon).map { $0.advanced(by: detectionTimeout) <= now } ?? false
        machines[index].shutdown = Machine.Shutdown(since: now, isAnnounced: isSettled && !daemon.isLeaving)
        for event in [Balancer.Event.shutdown, .stop].shuffled(using: &rng) { deliver(event, to: daemon) }
    }

    /// The pods are killed as soon as the daemon has ended, and the host replies for a little longer.
    private mutating func continueShutdowns() {
        for (index, machine) in machines.enumerated()
        where machine.shutdown?.hasStoppedPods == false && !daemons[index].isAlive {
            machine.shutdown?.hasStoppedPods = true
            stopPods(on: index)
            plan(.pods(.powerOff(index)), within: .seconds(2))
        }
    }

    private mutating func boot(_ index: Int) {
        let machine = machines[index]
        guard !machine.isOn, machine.offSince.duration(to: now) >= .seconds(3) else { return }
        Log.line("\(daemons[index].name) boots", at: now)
        (machine.isOn, machine.onSince, machine.hasProxyListed) = (true, now, false)
        setLink(true, of: daemons[index])
        machine.daemonStartsAt = now.advanced(by: duration(within: .seconds(4)))
        machine.kubeletStartsAt = now.advanced(by: duration(within: .seconds(8)))
        schedule.add(.start(index), at: machine.daemonStartsAt)
        for pod in replicas where pod.node == index {
            pod.listensFrom = now.advanced(by: .seconds(1) + duration(within: .seconds(7)))
            if scenario.hasPolicy || chance(75) { pod.renumber() }
        }
        bootClock(of: index, offSince: machine.offSince)
        guard scenario.hasSlowKubernetes else { return }
        // The API server lists the old pods as ready until the kubelet reports.
        machine.apiStartsAt = now.advanced(by: .seconds(8) + duration(within: .seconds(20)))
        machine.kubeletStartsAt = machine.apiStartsAt.advanced(by: duration(within: .seconds(14)))
        for pod in replicas where pod.node == index {
            pod.listensFrom = machine.kubeletStartsAt.advanced(by: duration(within: .seconds(20)))
        }
    }

    /// After the last fault all hosts boot, also those that are still shutting down.
    mutating func bootAllHosts() {
        for index in machines.indices {
            for seconds in [0, 3, 9] { schedule.add(.pods(.powerOn(index)), at: now.advanced(by: .seconds(seconds))) }
        }
    }

    func stopPods(on index: Int) {
        for pod in replicas where pod.node == index { pod.listensFrom = nil }
    }

    func arePodsListening(on index: Int) -> Bool { replicas.allSatisfy { $0.node != index || $0.listens(at: now) } }

    /// Whether packets get from one host to the other.
    func connects(_ first: Int, _ second: Int) -> Bool {
        guard first != second else { return isOn(first) }
        return daemons[first].isLinkUp && daemons[second].isLinkUp && lan.openSince(between: first, and: second) <= now
    }

    // MARK: Kubernetes

    /// Whether the way to the API server is open. A connection does not notice when it closes.
    func reachesAPI(_ index: Int) -> Bool {
        apiOutages[index] == nil && (machines.isEmpty || machines[index].reachesAPI)
    }

    private func hasAPIServer(_ index: Int) -> Bool {
        guard scenario.hasSlowKubernetes else { return arePodsListening(on: index) }
        return isOn(index) && machines[index].shutdown?.hasStoppedPods != true && machines[index].apiStartsAt <= now
    }

    private mutating func updatePodReadiness() {
        let isUp = controlPlane.map(hasAPIServer) ?? true
        for (index, machine) in machines.enumerated() {
            let daemon = daemons[index]
            let isConnected = controlPlane.map { connects(index, $0) } ?? daemon.isLinkUp
            let reaches = isUp && isConnected && machine.apiProxyStartsAt <= now
            if reaches != machine.reachesAPI {
                machine.reachesAPI = reaches
                if reaches, daemon.isAlive { dropConnection(of: daemon) }
                informKubeProxy(of: machine)
            }
            // A node controller that starts gives each node the whole grace period.
            let reports = reaches && machine.kubeletStartsAt <= now && machine.shutdown == nil
            if reports || !isUp { machine.reportedAt = now }
            guard reports || machine.reportedAt.advanced(by: Self.gracePeriod) <= now else { continue }
            if scenario.hasSlowKubernetes, machine.isMarkedUnreachable == reports {
                machine.isMarkedUnreachable = !reports
                changeNode(index) { $0.isUnreachable = !reports }
            }
            for pod in replicas where pod.node == index {
                let isReady = reports && pod.listens(at: now)
                guard isReady != pod.isReady || isReady && pod.listedAddress != pod.address else { continue }
                (pod.isReady, pod.listedAddress) = (isReady, isReady ? pod.address : pod.listedAddress)
                Log.line("\(pod) is \(pod.isReady ? "ready" : "not ready")", at: now)
                putSlice(of: pod.service)
            }
        }
    }

    mutating func putSlice(of service: Int) {
        let key = Self.key(of: service)
        let endpoints = replicas.filter { $0.service == service }.map { pod in
            EndpointSlice.Endpoint(
                nodeName: daemons[pod.node].name, isServing: pod.isReady, address: pod.listedAddress.address.description
            )
        }
        var slice = EndpointSlice(metadata: ObjectMeta(key: key), serviceName: key.name, endpoints: endpoints)
        slice.ports = [EndpointSlice.Port(name: "", number: 8_080)]
        publish(server.put(slice))
        for machine in machines { informKubeProxy(of: machine) }
    }

    private func informKubeProxy(of machine: Machine) {
        guard machine.reachesAPI else { return }
        let ready = replicas.filter(\.isReady).map(\.listedAddress)
        machine.readySince = Dictionary(uniqueKeysWithValues: ready.map { ($0, machine.readySince[$0] ?? now) })
        machine.proxyUpdates.append((now.advanced(by: machine.proxyLag), Set(ready)))
    }

    private func updateKubeProxies() {
        for (daemon, machine) in zip(daemons, machines) {
            // After a boot, kube-proxy begins with a fresh list. It starts after lbd.
            if !machine.hasProxyListed {
                (machine.proxyTargets, machine.proxyUpdates) = (Set(machine.readySince.keys), [])
                machine.hasProxyListed = daemon.bypass?.listedSince != nil
            }
            while let update = machine.proxyUpdates.first, update.at <= now {
                machine.proxyTargets = machine.proxyUpdates.removeFirst().targets
            }
        }
    }

    static func key(of service: Int) -> ObjectKey { ObjectKey(namespace: "apps", name: "app\(service)") }
}

import KubeWatch
import TestTier
import Testing
import Wire

@testable import Balancer
@testable import PortMapping

/// A port forward never leads the Internet to another Service, whatever the router, the nodes and people do.
@Suite struct ForwardTests {
    private func run(_ seeds: Seeds, test: String = #function, _ prepare: (inout Scenario) -> Void) {
        var scenario = Scenario()
        prepare(&scenario)
        for seed in seeds.numbers {
            var world = World(seed: seed, scenario)
            world.run()
            if let violation = world.checker.violation {
                Issue.record("\(violation). Again: \(Seeds.command(for: seed, test: test, suite: "ForwardTests"))")
            }
        }
    }

    @Test(.slow, arguments: Seeds.batches(of: .forwards)) func noOtherServiceGetsAForwardedPort(seeds: Seeds) {
        run(seeds) { $0.useForwards() }
    }

    @Test(.slow, arguments: Seeds.batches(of: .leasedForwards)) func aForwardedAddressStaysLeased(seeds: Seeds) {
        run(seeds) {
            $0.useForwards()
            $0.useDHCP()
        }
    }

    @Test(.long) func aDeletionRacesWithTheFirstRequest() {
        for seed in UInt64(0)..<30 {
            #expect(World.raceForwardWithDeletion(seed: seed, .nothing) == nil, "seed \(seed)")
        }
    }

    /// The successor waits through a restart of all daemons, and then until the forward has expired.
    @Test(.slow, arguments: Seeds.batches(of: .deadRouters)) func aForwardOnADeadRouterExpires(seeds: Seeds) throws {
        for seed in seeds.numbers {
            var scenario = Scenario()
            (scenario.hasForwards, scenario.weather, scenario.nodeCounts) = (true, .fair, 2...3)
            var world = World(seed: seed, scenario)
            world.isPeaceful = true
            world.pass(.seconds(20))
            let key = try #require(world.server.services.keys.min())
            world.forward(key)
            world.pass(.seconds(10))
            #expect(world.natRouter?.forwards(at: world.now).count == 1)
            world.natRouter?.deafUntil = world.now.advanced(by: .seconds(3_600))
            let added = world.addSuccessor(of: key)
            let successor = try #require(added)
            world.perform(ForwardStep.delete(key))
            world.pass(.seconds(10))
            for index in world.daemons.indices { world.end(index, startsAgainWithin: .seconds(5)) }
            world.pass(.seconds(640))
            #expect(world.server.services[successor]?.ingress == [])
            world.pass(.seconds(60))
            let isPermanent = world.natRouter?.kind == .permanent
            #expect(world.server.services[successor]?.ingress.isEmpty == isPermanent)
            #expect(world.checker.violation == nil)
        }
    }

    private typealias ForwardStep = World.ForwardStep
}

/// What people and the router do, and the rules.
extension World {
    mutating func startForwards() {
        guard scenario.hasForwards else { return }
        natRouter = NATRouter(using: &rng)
        plan(.forwards(.trouble), within: .seconds(30))
        plan(.forwards(.churn), within: .seconds(10))
    }

    mutating func injectRouterFault() {
        guard !isPeaceful else { return }
        plan(.forwards(.trouble), within: .seconds(30))
        let (end, isRestart) = (now.advanced(by: duration(within: .seconds(15))), Bool.random(using: &rng))
        guard let hungUntil = natRouter?.hungUntil, hungUntil <= now else { return }
        Log.line("the router \(isRestart ? "restarts" : "hangs") for \(now.duration(to: end))", at: now)
        if isRestart, natRouter?.kind != .permanent { natRouter?.restart() }
        if isRestart { natRouter?.deafUntil = end } else { natRouter?.hungUntil = end }
    }

    mutating func churnForwards() {
        guard !isPeaceful else { return }
        plan(.forwards(.churn), within: .seconds(3))
        let placed = server.services.filter { $0.value.isLoadBalancer && !$0.value.ingress.isEmpty }.keys.sorted()
        let annotated = placed.filter { server.services[$0]?.annotations[Service.forwardAnnotation] != nil }
        if server.services.count < 4 { createService() }
        guard let any = placed.randomElement(using: &rng) else { return }
        let key = annotated.randomElement(using: &rng) ?? any
        switch Int.random(in: 0..<20, using: &rng) {
        case 0..<7: forward(any)
        case 7..<9: change(key) { $0.annotations[Service.forwardAnnotation] = nil }
        case 9..<17:
            // In half of the cases, the deletion races with the first request.
            let victim = Bool.random(using: &rng) ? any : key
            forward(victim)
            _ = addSuccessor(of: victim)
            plan(.forwards(.delete(victim)), within: .seconds(2))
        case 17..<19 where !scenario.hasDHCP:
            let addresses = [any, key].map { server.services[$0]?.ingressAddresses.first?.description }
            change(any) { $0.loadBalancerIP = addresses[1] }
            change(key) { $0.loadBalancerIP = addresses[0] }
        default:
            allowsForwards.toggle()
            Log.line("port forwarding is \(allowsForwards ? "on" : "off")", at: now)
            for daemon in daemons { plan(.fault(.restart, daemon.index), within: .seconds(2)) }
        }
    }

    /// A Service is annotated and soon deleted, while another waits for its address and one node's watches lag.
    /// Returns the rule that is broken, if any. Random faults seldom hit this race.
    static func raceForwardWithDeletion(seed: UInt64, _ mutations: Mutations) -> String? {
        var scenario = Scenario()
        (scenario.hasForwards, scenario.weather, scenario.mutations) = (true, .fair, mutations)
        var world = World(seed: seed, scenario)
        world.isPeaceful = true
        world.pass(.seconds(20))
        guard let key = world.server.services.keys.min(), let successor = world.addSuccessor(of: key) else {
            return "no Service"
        }
        let address = world.server.services[key]?.ingressAddresses.first
        let owner = world.daemons.first { $0.claims.keys.contains { $0.address == address } }
        world.forward(key)
        world.pass(.milliseconds(100))
        // Either a leader misses the record of the forward, or an owner misses the deletion.
        let resumesAt = world.now.advanced(by: .seconds(10))
        if seed.isMultiple(of: 2) {
            world.daemons.first(where: \.isLeader)?.lastWatchEventAt[.lease] = resumesAt
            world.pass(.seconds(5))
        } else {
            for kind in [Kind.service, .endpointSlice] { owner?.lastWatchEventAt[kind] = resumesAt }
        }
        world.perform(ForwardStep.delete(key))
        world.pass(.seconds(30))
        let isAssigned = world.server.services[successor]?.ingress.isEmpty == false
        return world.checker.violation ?? (isAssigned ? nil : "\(successor) has no address")
    }

    /// Annotates the Service, with one of a few external ports.
    mutating func forward(_ key: ObjectKey) {
        let external = Int.random(in: 440...445, using: &rng)
        change(key) { service in
            guard service.annotations[Service.forwardAnnotation] == nil, let port = service.ports.first else { return }
            service.annotations[Service.forwardAnnotation] = "\(external):\(port.number)"
        }
    }

    /// Creates a Service without a forward that wants the address and the ports of the Service `key`.
    mutating func addSuccessor(of key: ObjectKey) -> ObjectKey? {
        guard let old = server.services[key], server.services.count < 14 else { return nil }
        lastService += 1
        let new = ObjectKey(namespace: "default", name: "next-\(lastService)")
        var service = Service(metadata: ObjectMeta(key: new), ports: old.ports)
        service.annotations["metallb.io/allow-shared-ip"] = old.annotations["metallb.io/allow-shared-ip"]
        if !scenario.hasDHCP { service.loadBalancerIP = old.ingressAddresses.first?.description }
        publish(server.put(service))
        putEndpoints(new)
        return new
    }

    /// The rule that always holds.
    mutating func checkForwards() {
        for forward in natRouter?.forwards(at: now) ?? [] {
            let (address, port) = (forward.target.address, Service.Port(.tcp, forward.target.port))
            let others = server.services.filter { _, service in
                service.metadata.uid != forward.uid && service.ports.contains(port)
                    && service.ingressAddresses.contains(address)
            }
            // A backup can bring an earlier Service of that address back, before any daemon has a say.
            checker.require(
                others.isEmpty || forwardsAtRestore.contains(forward),
                "port \(forward.port) of \(forward.service) leads to \(others.keys.sorted())", at: now)
            checker.require(
                dhcpServer?.leased(at: now).contains(address) != false,
                "port \(forward.port) leads to \(address), which the DHCP server may give to any host", at: now)
        }
    }

    /// Long after the last fault, the router has exactly the forwards that the Lease lists as open, and all are wanted.
    mutating func checkOpenForwards() {
        guard let forwards = natRouter?.forwards(at: now), let leader = daemons.first(where: \.isLeader),
            let situation = leader.balancer.map({ Situation($0.view, isAllowed: true) })
        else { return }
        let entries = Entry.decode(situation.lease?.addresses)
        let wanted = Wishes(situation.sources ?? [], entries: entries).forwards.filter { forward in
            let owner = daemons.first { $0.claims.keys.contains { $0.address == forward.target.address } }
            return owner?.mapper?.isAllowed == true
        }
        checker.require(forwards == wanted, "the router has \(forwards), not \(wanted)", at: now)
        let recorded = entries.filter(\.mayExist).map(\.forward)
        checker.require(recorded == wanted, "the Lease has \(recorded), not \(wanted)", at: now)
    }
}

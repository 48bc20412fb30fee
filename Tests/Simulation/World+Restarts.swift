import KubeWatch
import Wire

@testable import Balancer

/// What people and their tools do before all daemons restart. None of it may show until then, or afterwards.
enum Edit: CaseIterable {
    /// Git puts back the name of a pool that does not exist any more.
    case oldPoolAnnotation
    /// As `kubectl replace` does it.
    case noAnnotations
    case renamedPool
    case deletedConfigMap
    /// The ConfigMap is gone, and so is the permission to read it.
    case deletedNamespace
}

/// A step towards the restart of all daemons.
enum RestartStep {
    case edit(Edit)
    /// The served addresses are recorded.
    case begins
    /// A daemon ends by this fault. After a reboot, the next one inherits nothing.
    case ends(Int, Fault, isReboot: Bool)
}

/// The rule that a restart changes nothing: what is served before all daemons restart is served after it, at the same
/// addresses. The other faults go on meanwhile.
extension World {
    /// Plans that in one of three runs, from a generator of its own.
    mutating func planRestart(seed: UInt64) {
        guard scenario.restartsAll, seed % 3 == 1 else { return }
        var own = PRNG(seed: seed ^ 0x4E57_A47A)
        func time(_ from: Duration, _ to: Duration) -> Duration {
            .nanoseconds(Int64.random(in: from.nanoseconds...to.nanoseconds, using: &own))
        }
        // Little is served before the first probes have ended, and the restart is over before the faults end.
        let begin = time(scenario.turmoil / 2, scenario.turmoil - .seconds(1))
        let span = [Duration.zero, scenario.turmoil - begin].randomElement(using: &own) ?? .zero
        for edit in Edit.allCases where Int.random(in: 0..<3, using: &own) == 0 {
            schedule.add(.restart(.edit(edit)), at: now.advanced(by: time(begin - .seconds(5), begin)))
        }
        schedule.add(.restart(.begins), at: now.advanced(by: begin))
        for (place, index) in daemons.indices.shuffled(using: &own).enumerated() {
            let fault = [Fault.stop, .restart, .crash].randomElement(using: &own) ?? .stop
            let step = RestartStep.ends(index, fault, isReboot: Bool.random(using: &own))
            schedule.add(.restart(step), at: now.advanced(by: begin + span * place / daemons.count))
        }
    }

    mutating func perform(_ step: RestartStep) {
        switch step {
        case .edit(let edit):
            Log.line("\(edit)", at: now)
            make(edit)
        case .begins:
            for (key, service) in server.services where service.isLoadBalancer {
                // One that waits for another address may get it at any time.
                let addresses = service.ingressAddresses.filter {
                    isServed($0) && [nil, $0.description].contains(service.loadBalancerIP)
                }
                if !addresses.isEmpty { servedBeforeRestart[key] = addresses }
            }
            Log.line("all daemons restart, with \(servedBeforeRestart.count) Services served", at: now)
        case .ends(let index, let fault, let isReboot):
            make(isReboot && fault == .restart ? .stop : fault, of: index)
            if isReboot { daemons[index].handover = nil }
        }
    }

    private mutating func make(_ edit: Edit) {
        switch edit {
        case .oldPoolAnnotation, .noAnnotations:
            for (key, service) in server.services.sorted(by: { $0.key < $1.key }) where !service.ingress.isEmpty {
                change(key) { service in
                    service.annotations[Service.poolAnnotation] = edit == .noAnnotations ? nil : "old"
                    if edit == .noAnnotations { service.annotations[Service.leaseAnnotation] = nil }
                }
            }
        case .renamedPool:
            guard server.hasConfigMap, var pools = server.pools?.pools else { return }
            poolName = "renamed"
            pools.pools[0].name = poolName
            let event = server.put(pools)
            publish(scenario.hasResources ? server.put(resources: pools) : event)
        case .deletedConfigMap, .deletedNamespace:
            // Only the mirrors are left then, so every node must have the last one.
            guard !scenario.hasResources, !scenario.hasMetalLB,
                daemons.allSatisfy({ $0.filePools == server.pools?.pools })
            else { return }
            publish(server.deleteConfigMap(withPermission: edit == .deletedNamespace))
        }
    }

    private func isServed(_ address: IPAddress) -> Bool {
        daemons.contains { daemon in
            daemon.claims.keys.contains { $0.address == address }
                || daemon.routes?.keys.contains { $0.address == address } ?? false
        }
    }

    /// Long after the last fault: each Service that was served before the restart has its addresses, served if it has
    /// an endpoint. A late write that gives an address twice may cost either Service its address.
    mutating func checkRestart() {
        guard checker.firstDuplicate == nil else { return }
        for (key, addresses) in servedBeforeRestart.sorted(by: { $0.key < $1.key }) {
            guard let held = server.services[key]?.ingressAddresses else { continue }
            let hasEndpoint = server.slices[key]?.endpoints.contains(where: \.isServing) ?? false
            for address in addresses {
                checker.require(
                    held.contains(address), "\(key) had \(address) before the restart, and has \(held)", at: now)
                checker.require(
                    isServed(address) || !hasEndpoint, "\(address) of \(key) was served only before the restart",
                    at: now)
            }
        }
    }
}

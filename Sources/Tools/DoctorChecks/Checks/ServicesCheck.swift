import Model
import Reporting

/// Which LoadBalancer Services are unreachable, why, and how to fix that.
enum ServicesCheck {
    /// How many Services are listed for each level. The rest are counted.
    static let listLimit = 20

    /// What the doctor has seen on the network itself, which adds to what the daemon reports.
    struct Observations {
        /// The addresses for which no host answered ARP or NDP, although another node should have.
        var unanswered: Set<String> = []
        /// Whether a pool needs a DHCP server, and there is no sign of one.
        var lacksDHCPServer = false
    }

    /// A Service as the API server lists it, for when the daemon cannot be asked.
    struct Listed: Hashable {
        var namespace: String
        var name: String
        var loadBalancerClass: String?
        /// The IP addresses and host names in its status.
        var ingress: [String]
        /// Whether it has a selector, and none of its endpoints is ready; false if that is not known.
        var lacksEndpoints = false
        /// Whether it was created so recently that it may still be waiting for its address.
        var isNew = false
    }

    /// The findings according to the daemon.
    static func findings(_ status: NodeStatus, _ seen: Observations) -> [Finding] {
        var findings: [Finding] = []
        var announced = 0
        let (names, causes) = (status.appNames, Causes(status))
        func title(_ namespace: String, _ name: String) -> String {
            names["Service \(namespace)/\(name)"]?.first.map { "\($0) (\(namespace)/\(name))" }
                ?? "\(namespace)/\(name)"
        }
        for service in status.services {
            let key = title(service.namespace, service.name)
            if let finding = service.outage.map({ finding(key, $0, seen) }) ?? silentOwner(key, service, seen) {
                let object: String = "Service \(service.namespace)/\(service.name)"
                findings.append(causes.trace(finding, object: object, failed: service.outage?.nodes))
                continue
            }
            if isAnnounced(service) { announced += 1 }
            guard let problem = service.problem else { continue }
            findings.append(hint(key, problem, describe(service.namespace, service.name)))
        }
        for other in status.others ?? [] {
            let key = title(other.namespace, other.name)
            let object: String = "Service \(other.namespace)/\(other.name)"
            findings.append(
                other.outage.map { causes.trace(finding(key, $0, seen), object: object) }
                    ?? .fine(.services, "\(key) is left to another load balancer: \(other.reason)"))
        }
        guard status.servicesCurrent != false else {
            let stale = Finding.unknown(
                .services, "this node's view of the Services is incomplete or out of date",
                advice: "See the daemon and API server sections, or run lbd doctor on another node.")
            return bounded(findings) + [stale]
        }
        if announced > 0 {
            let subject = announced == 1 ? "1 Service has" : "\(announced) Services have"
            findings.insert(.fine(.services, "\(subject) an address that a node announces"), at: 0)
        }
        return findings.isEmpty ? [.fine(.services, "there is no LoadBalancer Service")] : bounded(findings)
    }

    /// The findings without a daemon that knows the Services. `listed` is nil if the API server was not asked either.
    static func findings(_ listed: [Listed]?, _ seen: Observations) -> [Finding] {
        let advice = "See the daemon and API server sections, or run sudo lbd doctor on another node."
        guard let listed else {
            return [
                .unknown(.services, "not checked: neither the daemon nor the API server listed them", advice: advice)
            ]
        }
        let findings = listed.compactMap { service -> Finding? in
            let key = "\(service.namespace)/\(service.name)"
            if service.ingress.isEmpty {
                guard !service.isNew else { return pending(key, "it is only seconds old") }
                let hint = service.loadBalancerClass.map { " (its loadBalancerClass is \($0))" } ?? ""
                return down(
                    key, "it has no address\(hint)", "Check that lbd runs on at least one node. \(seeEvents)",
                    describe(service.namespace, service.name))
            }
            if service.lacksEndpoints {
                let pods = "kubectl -n \(service.namespace) get pods"
                return down(key, "it has no ready endpoint", "Check that its pods exist and are ready:", pods)
            }
            guard let address = service.ingress.first(where: seen.unanswered.contains) else { return nil }
            return down(
                key, "no node answers ARP or NDP for \(address)",
                "Start lbd on this node, or run lbd doctor on a node where it runs:", "sudo systemctl start lbd")
        }
        let limited =
            "only basic checks, of at most \(ClusterVisit.serviceLimit) Services: the daemon did not list them"
        return bounded(findings) + [.unknown(.services, limited, advice: advice)]
    }

    private static func finding(_ key: String, _ outage: Overview.Outage, _ seen: Observations) -> Finding {
        let (advice, command) = (outage.advice, outage.command)
        let kind = Overview.Outage.Kind(rawValue: outage.kind)
        switch Overview.Outage.State(rawValue: outage.state) {
        case .pending where kind == .noLease && seen.lacksDHCPServer:
            return down(key, "it needs a DHCP lease, and no DHCP server answers", advice, command)
        case .pending:
            return pending(key, outage.cause)
        case .suspected:
            return .unknown(.services, "\(key) may be unreachable: \(outage.cause)", advice: advice, command: command)
        case .down, nil:
            break
        }
        // The other controller may be serving it.
        guard kind != .foreignStatus else {
            return .error(
                .services, "\(key) is not announced by lbd: \(outage.cause)", advice: advice, command: command)
        }
        return down(key, outage.cause, advice, command)
    }

    /// The finding about a Service whose owner should announce it and does not.
    private static func silentOwner(_ key: String, _ service: Overview.Service, _ seen: Observations) -> Finding? {
        guard let address = service.addresses.first(where: { seen.unanswered.contains($0.address) }),
            let owner = address.owner
        else { return nil }
        return down(
            key, "its owner, node \"\(owner)\", does not answer ARP or NDP for \(address.address)",
            "Run lbd doctor on that node, and check whether a switch or access point filters ARP or multicast.")
    }

    private static func isAnnounced(_ service: Overview.Service) -> Bool {
        service.addresses.contains { $0.owner != nil || !$0.advertisers.isEmpty }
    }

    private static func down(_ key: String, _ cause: String, _ advice: String, _ command: String? = nil) -> Finding {
        .error(.services, "\(key) is unreachable: \(cause)", advice: advice, command: command)
    }

    private static func pending(_ key: String, _ cause: String) -> Finding {
        .hint(.services, "\(key) is waiting for its address: \(cause)", advice: "Run lbd doctor again in 20 seconds.")
    }

    private static func hint(_ key: String, _ problem: String, _ command: String) -> Finding {
        .hint(.services, "\(key): \(problem)", advice: seeEvents, command: command)
    }

    private static let seeEvents = "See the Service's Events:"

    private static func describe(_ namespace: String, _ name: String) -> String {
        "kubectl -n \(namespace) describe service \(name)"
    }

    /// The errors first, and at most `listLimit` findings of each level. Consequences make room first.
    static func bounded(_ findings: [Finding], noun: String = "Service") -> [Finding] {
        let levels: [(Finding.Level, String)] = [
            (.error, "unreachable"), (.unknown, "that may be unreachable"), (.hint, "with a hint"),
            (.fine, "left to other load balancers"),
        ]
        return levels.flatMap { level, words -> [Finding] in
            let all: [Finding] = findings.filter { $0.level == level }.sorted { !$0.isConsequence && $1.isConsequence }
            let rest: ArraySlice<Finding> = all.dropFirst(listLimit)
            let more: Finding? = .summary(
                of: rest, "and \(rest.count) more \(words)", advice: "lbd status --all lists every \(noun).")
            return Array(all.prefix(listLimit)) + (more.map { [$0] } ?? [])
        }
    }
}

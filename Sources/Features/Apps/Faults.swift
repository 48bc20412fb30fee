import KubeWatch
import Model
import Reporting
import Wire

/// Finds the present fault of a Service or a route.
struct Faults {
    private let routing: Routing
    /// The condition of each node.
    let conditions: [String: NodeCondition]
    /// What the bypass does about each Service's pods on each failed node.
    private var bypasses: [ObjectKey: [String: NodeStatus.Bypass]] = [:]
    private let booting: Set<String>
    private let staleNodes: Set<String>
    /// The addresses of Services with `externalTrafficPolicy: Local`. Empty unless a node is stale.
    private var localPolicyAddresses: Set<String> = []
    private let unanswered: Set<String>
    private let hungPods: Set<String>
    private let lacksBGPSession: Bool
    /// Whether no node and no pod has a problem, so that the pods of thousands of Services need no check.
    let isCalm: Bool

    /// Whether even a Service that `looksWell` may have a fault.
    var mayAffectAnyService: Bool { !isCalm || lacksBGPSession }

    /// The `tracker` remembers the nodes while there is no list of them.
    init(_ status: NodeStatus, _ situation: Situation, tracker: IncidentTracker) {
        let remembered: [String] = tracker.servers + tracker.open.values.compactMap(\.incident.node)
        conditions = situation.conditions(members: status.members, remembered: remembered)
        routing = situation.routing
        (booting, unanswered, hungPods) = (situation.booting, status.unansweredServices, status.hungPods)
        staleNodes = situation.isCurrent ? situation.staleNodes.subtracting([situation.nodeName]) : []
        for service in staleNodes.isEmpty ? [] : status.services
        where routing.services[service.key]?.isTrafficLocal == true {
            localPolicyAddresses.formUnion(service.addresses.map(\.address))
        }
        for entry in status.bypasses ?? [] {
            if let key = ObjectKey(entry.service) { bypasses[key, default: [:]][entry.node] = entry }
        }
        lacksBGPSession = !status.peers.isEmpty && !status.peers.contains { $0.state == "Established" }
        isCalm =
            bypasses.isEmpty && staleNodes.isEmpty && booting.isEmpty && unanswered.isEmpty && hungPods.isEmpty
            && conditions.values.allSatisfy { $0 == .up || $0 == .stopped }
    }

    // MARK: Pods

    /// The nodes of the Service's ready pods.
    func places(of key: ObjectKey) -> Set<String> {
        Set(routing.slices[key].lazy.flatMap(\.endpoints).filter(\.isServing).map { $0.nodeName ?? "" })
    }

    /// The fault of a Service whose pods have failed, although Kubernetes may list them as ready, or with their nodes.
    func ofPods(of key: ObjectKey) -> Fault? {
        guard !isCalm else { return nil }
        let places: Set<String> = places(of: key)
        guard !places.isEmpty else {
            // If a pod on a living node is not ready, that is the cause.
            let listed = Set<String>(routing.slices.endpoints(of: key).map { $0.nodeName ?? "" })
            return !listed.isEmpty && listed.allSatisfy { conditions[$0]?.isDown == true } ? fault(on: listed) : nil
        }
        if places.allSatisfy({ conditions[$0]?.hasDeadPods == true }) { return fault(on: places) }
        let recovering: [String] = (bypasses[key] ?? [:]).filter {
            $1.state == NodeStatus.Bypass.State.down.rawValue && $1.cause == NodeStatus.Bypass.Cause.recovering.rawValue
        }.map(\.key)
        guard recovering.isEmpty, !hasOnlyHungPods(key) else {
            let cause: String =
                recovering.isEmpty
                ? "its pods are listed as ready, but accept no connections"
                : "its pods accept no connections yet after the outage of \(Set(recovering).nodeListText)"
            let outage = Overview.Outage(
                .noEndpoints, cause: cause, advice: "Check its pods:", command: "kubectl get pods -n \(key.namespace)")
            return Fault(outage: outage, words: "not responding", incidents: ["pods/\(key)"], nodesBack: recovering)
        }
        return doubt(about: key, on: places)
    }

    /// A pod of both families is found to hang only at the address that its clients use.
    private func hasOnlyHungPods(_ key: ObjectKey) -> Bool {
        guard !hungPods.isEmpty else { return false }
        return Dictionary(grouping: routing.slices[key], by: \.addressFamily).values.contains { slices in
            let ready: [EndpointSlice.Endpoint] = slices.flatMap(\.endpoints).filter(\.isServing)
            return !ready.isEmpty && ready.allSatisfy { $0.address.map(hungPods.contains) == true }
        }
    }

    /// Why some or all requests to the pods on these `places` may fail.
    private func doubt(about key: ObjectKey, on places: Set<String>) -> Fault? {
        let isSuspect = { [conditions] (node: String) in
            conditions[node].map { $0.hasDeadPods || [.unknown, .shuttingDown, .noPodNetwork].contains($0) } == true
        }
        let isLocal: Bool = routing.services[key]?.isTrafficLocal == true
        let stillUsed: Set<String> = places.filter {
            (conditions[$0]?.hasDeadPods == true || conditions[$0] == .noPodNetwork) && !isLocal
                && bypasses[key]?[$0]?.state != NodeStatus.Bypass.State.bypassed.rawValue
        }
        var fault: Fault
        if places.allSatisfy(isSuspect) {
            fault = .doubt(
                .nodeDown, cause: "its pods are on \(places.nodeListText), where they may not be reachable",
                advice: "Run lbd doctor on another node.")
            fault.outage.nodes = places.sorted()
        } else if !stillUsed.isEmpty {
            fault = .doubt(
                .nodeDown, "some requests may fail",
                cause: "some of its requests may still go to \(stillUsed.nodeListText), whose pods do not reply",
                advice: "That ends when Kubernetes notices the failure, or the node is back.")
            fault.outage.nodes = stillUsed.sorted()
        } else if !places.isDisjoint(with: booting) {
            fault = .doubt(
                .noEndpoints, "may be starting",
                cause: "its pods on \(places.intersection(booting).nodeListText) may not have started yet",
                advice: "Wait a minute.")
        } else if unanswered.contains(key.description) {
            fault = .doubt(
                .noEndpoints, "clients got no reply", cause: "clients got no reply through this node",
                advice: "The warning in lbd status has the details.")
        } else {
            return nil
        }
        return fault
    }

    /// The fault of a Service whose pods are all on these failed nodes.
    private func fault(on nodes: Set<String>) -> Fault {
        let (list, isOffline) = (nodes.nodeListText, nodes.contains { conditions[$0] == .unreachable })
        var outage = Overview.Outage(
            .nodeDown,
            cause: "\(list) \(nodes.count == 1 ? "is" : "are") down, and no other node can serve its endpoints",
            advice: "Check the power and network of \(list), and that Kubernetes runs there.")
        if !isOffline {
            outage.cause = "Kubernetes on \(list) is not responding, so its pods serve no requests"
            outage.advice = "Check that k3s or the kubelet runs there."
        }
        outage.nodes = nodes.sorted()
        let words: String = isOffline ? "its node is offline" : "its node has failed"
        return Fault(outage: outage, words: words, incidents: nodes.sorted().map(Fault.incident))
    }

    // MARK: Services

    /// The fault of a LoadBalancer Service. Its `outage` is what the Balancer has found about its address.
    func of(_ service: Overview.Service) -> Fault? {
        guard mayAffectAnyService || !service.looksWell else { return nil }
        let key: ObjectKey = service.key
        let kind: Overview.Outage.Kind? = service.outage.flatMap { .init(rawValue: $0.kind) }
        let hasAddress: Bool = service.outage.map { !$0.isDown && kind == .notAnnounced } ?? true
        let isLocal: Bool = kind == .notAnnounced && routing.services[key]?.isTrafficLocal == true
        if hasAddress || kind == .noEndpoints || isLocal, let fault = ofPods(of: key) {
            if fault.state == .down { return doubt(aboutStaleNodesOf: fault) ?? fault }
            if service.outage == nil { return fault }
        }
        if let outage = service.outage { return fault(of: key, outage) }
        // A stale node may not know that the pods have moved to it, and then does not announce. That affects all
        // Services that share the address.
        let local: [Overview.Address] = service.addresses.filter { localPolicyAddresses.contains($0.address) }
        if let owner = local.compactMap(\.owner).first(where: staleNodes.contains) {
            return .doubt(
                .notAnnounced, cause: "node \"\(owner)\" should announce its address, but cannot reach the API server",
                advice: "Run this on that node:", command: "sudo lbd doctor")
        }
        guard service.isAnnounced else {
            return .doubt(
                .notAnnounced, cause: service.problem ?? "lbd knows of no node that announces its address",
                advice: "If that lasts, run lbd doctor on another node.")
        }
        guard lacksBGPSession, service.addresses.allSatisfy({ $0.owner == nil }) else { return nil }
        return .doubt(
            .notAnnounced, cause: "it needs BGP, and no session of this node is up; another node may have one",
            advice: "Check the router's BGP configuration. lbd status on each node shows its sessions.")
    }

    /// A node that has lost the API server keeps its addresses and kube-proxy's rules, so its own pods may still serve.
    private func doubt(aboutStaleNodesOf fault: Fault) -> Fault? {
        let stale = Set<String>(fault.outage.nodes ?? []).intersection(staleNodes).filter {
            conditions[$0] == .notReady
        }
        guard !stale.isEmpty else { return nil }
        var doubt: Fault = .doubt(
            .nodeDown, cause: "Kubernetes on \(stale.nodeListText) is not responding, but its pods may still run",
            advice: fault.outage.advice)
        doubt.outage.nodes = stale.sorted()
        return doubt
    }

    /// The fault that `outage` of the Service `key` stands for.
    func fault(of key: ObjectKey, _ outage: Overview.Outage) -> Fault {
        guard outage.isDown else {
            let isNew: Bool = outage.state == Overview.Outage.State.pending.rawValue
            return Fault(outage: outage, words: isNew ? "starting" : "may be down")
        }
        // Services with the same cause share an incident.
        let shared: String = "\(outage.kind)/\(String(stableHash(Array(outage.cause.utf8)), radix: 36))"
        func fault(_ words: String, _ ids: [String]) -> Fault { Fault(outage: outage, words: words, incidents: ids) }
        switch Overview.Outage.Kind(rawValue: outage.kind) {
        case .noEndpoints:
            return fault("not running", ["pods/\(key)"])
        case .notAnnounced:
            let places: Set<String> = places(of: key)
            let needsSilentNode: Bool =
                routing.services[key]?.isTrafficLocal == true && !places.isEmpty
                && places.allSatisfy { conditions[$0] == .silent || conditions[$0] == .shuttingDown }
            return fault("unreachable", needsSilentNode ? places.sorted().map(Fault.incident) : [shared])
        case .foreignStatus:
            return fault("may be down", [])
        case .noLease:
            // The leader knows more about the cause than the other nodes.
            return fault("no address", [outage.kind])
        case .noAddress, .otherClass, .badRoute, .nodeDown, nil:
            return fault("no address", [shared])
        }
    }

    // MARK: Routes

    /// The fault of one rule of a route. `controller` is its controller's Service, with that one's fault.
    func of(_ rule: WebRoute.Rule, in route: WebRoute, controller: (key: ObjectKey, fault: Fault?)?) -> Fault? {
        var behind: Fault? = controller?.fault
        if let key = controller?.key, let cause = behind?.outage.cause {
            behind?.outage.cause = "it needs the ingress controller \(key): \(cause)"
            behind?.controller = key
            if behind?.state == .down { behind?.words = "its ingress controller is down" }
        }
        let own: Fault? = configurationFault(in: rule, of: route)
        let isTraefik: Bool =
            route.kind == .ingressRoute || controller.flatMap { routing.services[$0.key] }?.isTraefik == true
        // A controller on a node that may still serve does not know that the pods beside it are no longer listed.
        if let stale = own.flatMap(doubt(aboutStaleNodesOf:)), behind?.outage.nodes == stale.outage.nodes,
            behind?.state == .unknown
        {
            return behind
        }
        return [own, behind].first { $0?.state == .down }
            ?? own ?? behind ?? doubt(about: rule, in: route, isTraefik: isTraefik)
    }

    private func configurationFault(in rule: WebRoute.Rule, of route: WebRoute) -> Fault? {
        let key: ObjectKey = route.metadata.key
        func invalid(_ words: String, _ cause: String, _ advice: String) -> Fault {
            let outage = Overview.Outage(.badRoute, cause: cause, advice: advice, command: route.describeCommand)
            return Fault(outage: outage, words: words, incidents: ["\(route.kind.rawValue.lowercased())/\(key)"])
        }
        if let reason = route.rejection {
            return invalid("misconfigured", "its Gateway rejects it (\(reason))", "The route's status has the details:")
        }
        guard let backend = rule.backend else { return nil }
        let service: ObjectKey = backend.service
        let subject: String = "its Service \(service.namespace == key.namespace ? service.name : service.description)"
        switch routing.backendFault(of: backend) {
        case .noService:
            return invalid("not installed", "\(subject) does not exist", "Create the Service, or correct the route:")
        case .noPort:
            return invalid(
                "misconfigured", "\(subject) has no port \(backend.port)", "Name one of its ports in the route:")
        case .noPods:
            let outage = Overview.Outage(
                .noEndpoints, cause: "\(subject) has no ready pods", advice: "Check that its pods exist and are ready:",
                command: "kubectl get pods -n \(service.namespace)")
            return ofPods(of: service) ?? Fault(outage: outage, words: "not running", incidents: ["pods/\(service)"])
        case nil:
            return ofPods(of: service)
        }
    }

    /// lbd cannot read Traefik's options, and Traefik writes no status for what it refuses.
    private func doubt(about rule: WebRoute.Rule, in route: WebRoute, isTraefik: Bool) -> Fault? {
        func refusal(_ what: String, _ cure: String) -> Fault {
            .doubt(
                .badRoute, "may not work", cause: "\(what), which Traefik refuses by default",
                advice: "If it does not open, \(cure). Traefik's log names each route that it refuses.")
        }
        if rule.hasOldSyntax {
            return refusal("its rule has the syntax of Traefik 2", "give each matcher one value, and join them with ||")
        }
        if isTraefik, let service = rule.backend?.service {
            if route.kind == .ingressRoute, service.namespace != route.metadata.key.namespace {
                return refusal("its Service is in another namespace", "move the route, or set allowCrossNamespace")
            }
            if routing.services[service]?.clusterIP.isEmpty == true, places(of: service).isEmpty {
                return refusal("its Service has the type ExternalName", "set allowExternalNameServices")
            }
        }
        guard !route.hasStatus else { return nil }
        return .doubt(
            .badRoute, "no address yet", cause: "no ingress controller has given it an address",
            advice: "Check its class, and that the controller has an address:", command: route.describeCommand)
    }
}

extension WebRoute {
    fileprivate var describeCommand: String {
        "kubectl -n \(metadata.key.namespace) describe \(kind.rawValue.lowercased()) \(metadata.key.name)"
    }
}

extension Overview.Service {
    var key: ObjectKey { ObjectKey(namespace: namespace, name: name) }
    var isAnnounced: Bool { addresses.contains { $0.owner != nil || !$0.advertisers.isEmpty } }
    /// Whether the Balancer has found nothing wrong with it.
    var looksWell: Bool { outage == nil && isAnnounced }
}

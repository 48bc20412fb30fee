import KubeWatch
import Model
import Reporting
import Wire

/// Finds the fault of a Service or a route.
struct Faults {
    private let routing: Routing
    private let conditions: [String: NodeCondition]
    /// The nodes whose incidents are open.
    private let openNodes: Set<String>
    /// The failed nodes with which each Service has been down until now. Kubernetes forgets an evicted pod's node.
    private var stranded: [ObjectKey: Set<String>] = [:]
    /// The nodes on which the bypass finds no pod of a Service that accepts connections.
    private var unanswered: [ObjectKey: Set<String>] = [:]
    private let lacksBGPSession: Bool
    /// Whether no node has or had a problem, so that the pods of thousands of Services need no check.
    let isCalm: Bool

    init(_ status: NodeStatus, _ routing: Routing, conditions: [String: NodeCondition], open: [OpenIncident]) {
        (self.routing, self.conditions) = (routing, conditions)
        openNodes = Set(open.compactMap(\.incident.node))
        for each in open {
            guard let node = each.incident.node, conditions[node] != nil else { continue }
            for key in each.services.compactMap({ ObjectKey($0) }) { stranded[key, default: []].insert(node) }
        }
        for entry in status.bypasses ?? [] where entry.state == NodeStatus.Bypass.State.down.rawValue {
            let isRecovering: Bool = entry.cause == NodeStatus.Bypass.Cause.recovering.rawValue
            guard isRecovering || conditions[entry.node] == .unreachable, let key = ObjectKey(entry.service) else {
                continue
            }
            unanswered[key, default: []].insert(entry.node)
        }
        lacksBGPSession = !status.peers.isEmpty && !status.peers.contains { $0.state == "Established" }
        isCalm = stranded.isEmpty && unanswered.isEmpty && conditions.values.allSatisfy { $0 == .up || $0 == .stopped }
    }

    // MARK: Pods

    /// The nodes of the Service's ready pods.
    func places(of key: ObjectKey) -> Set<String> {
        Set(routing.slices[key].lazy.flatMap(\.endpoints).filter(\.isServing).map { $0.nodeName ?? "" })
    }

    /// The fault of a Service whose pods have failed with their nodes.
    func ofPods(of key: ObjectKey) -> Fault? {
        guard !isCalm else { return nil }
        let places: Set<String> = places(of: key)
        guard !places.isEmpty else {
            // If a pod on a living node is not ready, that is the cause.
            let listed = Set<String>(routing.slices.endpoints(of: key).map { $0.nodeName ?? "" })
            let nodes: Set<String> =
                (listed.allSatisfy { conditions[$0]?.isDown == true } ? listed : []).union(stranded[key] ?? [])
            return nodes.isEmpty ? nil : fault(of: key, on: nodes)
        }
        if places.allSatisfy({ conditions[$0] == .unreachable }) { return fault(of: key, on: places) }
        if let nodes = unanswered[key] { return fault(of: key, on: nodes) }
        guard places.allSatisfy({ conditions[$0] == .unreachable || conditions[$0] == .unknown }) else { return nil }
        var fault: Fault = .doubt(
            .nodeDown, cause: "its pods are on \(places.nodeListText), whose state this node does not know",
            advice: "Run lbd doctor on another node.")
        fault.outage.nodes = places.sorted()
        return fault
    }

    private func fault(of key: ObjectKey, on nodes: Set<String>) -> Fault {
        let failed: Set<String> = nodes.filter { conditions[$0]?.isDown == true }
        guard failed.isEmpty else {
            var outage = Overview.Outage(nodesDown: failed)
            let isOffline: Bool = failed.contains { conditions[$0] == .unreachable }
            if !isOffline {
                outage.cause = "Kubernetes on \(failed.nodeListText) is not responding, so its pods get no traffic"
                outage.advice = "Check that k3s or the kubelet runs there."
            }
            let words: String = isOffline ? "its node is offline" : "its node has failed"
            return Fault(outage: outage, words: words, incidents: failed.sorted().map(Fault.incident))
        }
        let open: [String] = nodes.intersection(openNodes).sorted().map(Fault.incident)
        let outage = Overview.Outage(
            .noEndpoints, cause: "its pods are not ready yet after the outage of \(nodes.nodeListText)",
            advice: "Wait a minute, then check them:", command: "kubectl get pods -n \(key.namespace)")
        return Fault(outage: outage, words: "starting", incidents: open.isEmpty ? ["pods/\(key)"] : open)
    }

    // MARK: Services

    /// The fault of a LoadBalancer Service. Its `outage` is what the Balancer has found about its address.
    func of(_ service: Overview.Service) -> Fault? {
        guard service.outage != nil || !isCalm || lacksBGPSession else { return nil }
        let key: ObjectKey = service.key
        let kind: Overview.Outage.Kind? = service.outage.flatMap { .init(rawValue: $0.kind) }
        let hasAddress: Bool = service.outage.map { !$0.isDown && kind == .notAnnounced } ?? true
        if hasAddress || kind == .noEndpoints || kind == .nodeDown, let fault = ofPods(of: key) {
            if fault.state == .down || service.outage == nil { return fault }
        }
        if let outage = service.outage { return fault(of: key, outage) }
        guard lacksBGPSession, !service.addresses.isEmpty, service.addresses.allSatisfy({ $0.owner == nil }) else {
            return nil
        }
        return .doubt(
            .notAnnounced, cause: "it needs BGP, and no session of this node is up; another node may have one",
            advice: "Check the router's BGP configuration. lbd status on each node shows its sessions.")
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
        case .nodeDown:
            return fault("its node is offline", (outage.nodes ?? []).map(Fault.incident))
        case .notAnnounced:
            let places: Set<String> = places(of: key)
            let needsSilentNode: Bool =
                routing.services[key]?.isTrafficLocal == true && !places.isEmpty
                && places.allSatisfy { conditions[$0] == .silent }
            return fault("unreachable", needsSilentNode ? places.sorted().map(Fault.incident) : [shared])
        case .foreignStatus:
            return fault("may be down", [])
        case .noLease:
            // The leader knows more about the cause than the other nodes.
            return fault("no address", [outage.kind])
        case .noAddress, .otherClass, .badRoute, nil:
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
        }
        let own: Fault? = configurationFault(in: rule, of: route)
        let isTraefik: Bool =
            route.kind == .ingressRoute || controller.flatMap { routing.services[$0.key] }?.isTraefik == true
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
}

import KubeWatch
import Model
import Reporting
import Wire

/// Whether pods listen at the `targetPort` of LoadBalancer Services and of the backends of routes.
struct TargetPortCheck {
    /// A port of a Service that has ready pods.
    private struct Target {
        var service: Service
        var port: Service.Port
        var isBackend: Bool
        /// One of the pods, on this node if possible; nil if none has a port of the `targetPort`'s name.
        var pod: (address: SocketAddress, node: String)?
    }

    private let node: String
    private var targets: [Target] = []

    /// The check of `routing` from `node`.
    init(_ routing: Routing, routes: [NodeStatus.Route], node: String) {
        self.node = node
        let backends = Set(routes.flatMap(\.backends))
        for (key, service) in routing.services.sorted(by: { $0.key < $1.key }) where !service.selector.isEmpty {
            // Many apps listen only in the Service's first family.
            let family = IPAddress(service.clusterIP)?.family ?? .ipv4
            let slices = routing.slices[key].filter {
                $0.addressFamily == family && $0.endpoints.contains(where: \.isReady)
            }
            for port in service.proxying.ports where !slices.isEmpty {
                let isBackend = !backends.isDisjoint(with: ["\(key):\(port.name)", "\(key):\(port.port.number)"])
                guard isBackend || service.isLoadBalancer else { continue }
                let pods = slices.flatMap { Self.pods(in: $0, at: port.name) }
                let pod = pods.first { $0.node == node } ?? pods.first
                targets.append(Target(service: service, port: port.port, isBackend: isBackend, pod: pod))
            }
        }
    }

    private static func pods(in slice: EndpointSlice, at port: String) -> [(address: SocketAddress, node: String)] {
        guard let number = slice.ports.first(where: { $0.name == port })?.number else { return [] }
        return slice.endpoints.filter(\.isReady).compactMap { endpoint in
            IPAddress(endpoint.address ?? "").map { (SocketAddress($0, port: number), endpoint.nodeName ?? "") }
        }
    }

    /// Where to try a TCP connection.
    var addresses: [SocketAddress] { targets.filter { $0.port.transportProtocol == .tcp }.compactMap(\.pod?.address) }

    /// The findings, given which of the `addresses` have `refused`.
    func findings(refused: Set<SocketAddress>) -> [Finding] {
        let failing = targets.filter { target in
            target.pod.map { target.port.transportProtocol == .tcp && refused.contains($0.address) } ?? true
        }
        return failing.prefix(ServicesCheck.listLimit).map { target in
            let key = target.service.metadata.key
            let topic: Finding.Topic = target.isBackend ? .routes : .services
            let cause = target.pod.map { "its pod refuses connections at \($0.address)" }
            let what = "port \(target.port.number) of \(key): \(cause ?? "no pod has the port that targetPort names")"
            let cure = "Set the Service's targetPort to the port on which the pod listens:"
            let command = "kubectl -n \(key.namespace) describe service \(key.name)"
            // A NetworkPolicy always admits the pod's own node.
            if let other = target.pod?.node, other != node {
                let doubt = "A NetworkPolicy may cause that; lbd doctor on node \"\(other)\" can rule it out."
                return .hint(topic, what, advice: "\(doubt) \(cure)", command: command)
            }
            // Charts often list ports that the app does not use.
            let isDown = failing.count { $0.service.metadata.key == key } == target.service.proxying.ports.count
            return target.isBackend || isDown
                ? .error(topic, what, advice: cure, command: command)
                : .hint(topic, what, advice: cure, command: command)
        }
    }
}

extension EndpointSlice.Endpoint {
    fileprivate var isReady: Bool { isServing && !isDraining }
}

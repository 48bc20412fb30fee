import KubeWatch
import Model
import Wire

extension Routing {
    /// The TCP ports of these `addresses` that only have pods on `silent` nodes, with those nodes. A pod there counts
    /// also after Kubernetes has marked it as not ready, since it may be ready again when its node is back.
    func ports(of addresses: Set<IPAddress>, onlyOn silent: Set<String>) -> [SocketAddress: Set<String>] {
        var found: [SocketAddress: Set<String>] = [:]
        for (key, service) in services {
            for case .ip(let text) in service.ingress {
                guard let address = IPAddress(text), addresses.contains(address) else { continue }
                let endpoints = slices.endpoints(of: key)
                let nodes = silent.intersection(endpoints.compactMap(\.nodeName))
                let hasOther = endpoints.contains { $0.isServing && $0.nodeName.map(silent.contains) != true }
                for port in service.ports where port.transportProtocol == .tcp && !nodes.isEmpty && !hasOther {
                    found[SocketAddress(address, port: port.number)] = nodes
                }
            }
        }
        return found
    }
}

import KubeWatch
import Model
import Wire

extension Routing {
    /// How many pods of a node are probed. A NetworkPolicy may shield some of them.
    private static let podLimit = 8

    /// An address and port of each of a few serving pods on `node`, other than those with its `own` addresses. A port
    /// for UDP only shows that the network works, by its refusal, so it is left out if the pod `mustAccept`.
    ///
    /// Pods with replicas elsewhere come first: a bypass is for them, and a database may count empty connections as
    /// errors.
    func podProbeTargets(on node: String, excluding own: [IPAddress], mustAccept: Bool) -> [SocketAddress] {
        var (replicated, single): ([IPAddress: UInt16], [IPAddress: UInt16]) = ([:], [:])
        for (key, all) in slices.byService {
            for slice in all {
                for endpoint in slice.endpoints where endpoint.nodeName == node && endpoint.isServing {
                    guard let address = endpoint.address.flatMap({ IPAddress($0) }), !own.contains(address),
                        !(mustAccept && endpoint.isDraining),
                        let port = slice.ports.first(where: { !mustAccept || isTCP($0, of: key) })?.number
                    else { continue }
                    if all.contains(where: { $0.endpoints.contains { $0.nodeName != node } }) {
                        replicated[address] = min(port, replicated[address] ?? port)
                    } else {
                        single[address] = min(port, single[address] ?? port)
                    }
                }
                if replicated.count >= Self.podLimit { return Self.sorted(replicated) }
            }
        }
        let rest = Self.sorted(single.filter { replicated[$0.key] == nil })
        return Array((Self.sorted(replicated) + rest).prefix(Self.podLimit))
    }

    private func isTCP(_ port: EndpointSlice.Port, of service: ObjectKey) -> Bool {
        services[service]?.proxying.ports.contains { $0.name == port.name && $0.port.transportProtocol == .tcp } == true
    }

    private static func sorted(_ ports: [IPAddress: UInt16]) -> [SocketAddress] {
        Array(ports.map { SocketAddress($0, port: $1) }.sorted().prefix(podLimit))
    }
}

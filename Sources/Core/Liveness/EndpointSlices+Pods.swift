import KubeWatch
import Wire

extension EndpointSlices {
    /// How many pods are probed to see whether a node is reachable. A NetworkPolicy may shield some of them.
    private static let podLimit = 8

    /// An address and port of each of a few serving pods on `node`, other than those with its `own` addresses.
    func podProbeTargets(on node: String, excluding own: [IPAddress]) -> Set<SocketAddress> {
        var found: [IPAddress: SocketAddress] = [:]
        for slice in byService.values.lazy.joined() {
            for endpoint in slice.endpoints where endpoint.nodeName == node && endpoint.isServing {
                guard let address = endpoint.address.flatMap({ IPAddress($0) }), !own.contains(address),
                    let port = slice.ports.first
                else { continue }
                found[address] = SocketAddress(address, port: port.number)
                if found.count == Self.podLimit { return Set(found.values) }
            }
        }
        return Set(found.values)
    }
}

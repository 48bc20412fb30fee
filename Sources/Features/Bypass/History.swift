import KubeWatch
import Wire

/// The endpoints that the failed nodes had before they returned. Kubernetes' lists alone are not enough: kube-proxy may
/// still use an endpoint that is no longer in them, and they do not tell a dead pod from its successor.
struct History: Hashable, Codable, Sendable {
    /// What is known of an endpoint on a failed node.
    enum Age {
        /// It has been listed as serving since before the node returned, so it may be dead.
        case old
        /// It was dropped and is listed again, so the kubelet has seen its pod since.
        case renewed
        /// It was not listed before.
        case new
    }

    private struct Entry: Hashable, Codable {
        var endpoint: ServicePort.Endpoint
        var wasDropped: Bool
    }

    private var entries: [ServicePort.ID: [SocketAddress: Entry]] = [:]
    /// The nodes that have been noted.
    private var nodes: Set<String> = []

    /// The Services with an entry.
    var services: Set<ObjectKey> { Set(entries.keys.map { ObjectKey(namespace: $0.namespace, name: $0.name) }) }

    /// The nodes of which Kubernetes has dropped an endpoint.
    var nodesWithDrops: Set<String> { Set(entries.keys.flatMap(nodesWithDrops)) }

    func nodesWithDrops(from port: ServicePort.ID) -> [String] {
        entries[port]?.values.filter(\.wasDropped).compactMap(\.endpoint.node) ?? []
    }

    func age(of endpoint: ServicePort.Endpoint, in port: ServicePort) -> Age {
        entries[port.id]?[endpoint.address].map { $0.wasDropped ? .renewed : .old } ?? .new
    }

    /// The endpoints that `port` had, and that do not serve it now. Ascending by address.
    func dropped(from port: ServicePort) -> [ServicePort.Endpoint] {
        guard let known = entries[port.id], known.values.contains(where: \.wasDropped) else { return [] }
        let serving = port.servingAddresses
        return known.values.map(\.endpoint).filter { !serving.contains($0.address) }.sorted { $0.address < $1.address }
    }

    /// Records the present `ports`. Returns the nodes of which an endpoint has just been dropped.
    mutating func updateEndpoints(_ ports: [ServicePort], _ failures: [String: Failure]) -> Set<String> {
        var serving: [ServicePort.ID: Set<SocketAddress>] = [:]
        for port in ports {
            serving[port.id, default: []].formUnion(port.servingAddresses)
            for endpoint in port.endpoints {
                guard let node = endpoint.node, let failure = failures[node],
                    !failure.cause.mayHaveLivingPods || !nodes.contains(node),
                    // A daemon that starts has not seen what kube-proxy saw a moment ago.
                    endpoint.condition != .notReady || failure.isPresumed
                else { continue }
                entries[port.id, default: [:]][endpoint.address] = Entry(endpoint: endpoint, wasDropped: false)
            }
        }
        nodes = Set(failures.keys)
        var news: Set<String> = []
        for (id, known) in entries {
            var kept: [SocketAddress: Entry] = [:]
            for (address, var entry) in known {
                guard let node = entry.endpoint.node, nodes.contains(node) else { continue }
                if !entry.wasDropped, serving[id]?.contains(address) != true {
                    entry.wasDropped = true
                    news.insert(node)
                }
                kept[address] = entry
            }
            entries[id] = kept.isEmpty ? nil : kept
        }
        return news
    }
}

import KubeWatch
import Wire

/// What MetalLB's L2Advertisements say about an address: by which nodes it is answered for, and on which interfaces.
extension Instance {
    /// The L2Advertisements for `address` as an address of the Service `key`.
    private func advertisements(for address: IPAddress, of key: ObjectKey) -> [L2Advertisement] {
        let all = allocator.pools.pool(holding: address)?.l2Advertisements ?? []
        guard all.contains(where: { !$0.serviceSelectors.isEmpty }), let labels = cluster.services[key]?.labels else {
            return all
        }
        return all.filter { $0.serviceSelectors.choose(labels) }
    }

    /// The labels of the Node `name`; nil while the Nodes are not known, as after a boot without the API server. Then
    /// it counts what this node remembers.
    private func labels(ofNode name: String) -> [String: String]? {
        cluster.nodes[name]?.labels ?? (cluster.isListed(.node) ? [:] : nil)
    }

    /// The nodes that may answer for `address`, which these Services have.
    func advertisedNodes(for address: IPAddress, of keys: [ObjectKey]) -> TrafficNodes {
        var choices: [TrafficNodes] = []
        // A loop, since a closure would copy the whole Instance for each address.
        for key in keys {
            let applying = advertisements(for: address, of: key)
            guard !applying.contains(where: { $0.nodeSelectors.isEmpty && $0.interfaces.isEmpty }) else {
                choices.append(.everywhere)
                continue
            }
            let admitted = nodes.live.byName.filter { name, presence in
                applying.contains { $0.admits(labels(ofNode: name), presence) }
            }
            choices.append(.only(Set(admitted.keys)))
        }
        return TrafficNodes.shared(by: choices) ?? .everywhere
    }

    /// By how much nodes come before others for `address`, which these Services have; empty if the advertisements
    /// prefer none.
    func nodeWeights(for address: IPAddress, of keys: [ObjectKey]) -> [String: Int] {
        guard let first = keys.min() else { return [:] }
        let applying = advertisements(for: address, of: first)
        guard applying.contains(where: { !$0.preferences.isEmpty }) else { return [:] }
        return Dictionary(
            uniqueKeysWithValues: nodes.live.byName.map { name, presence in
                let labels = labels(ofNode: name)
                let admitting = applying.filter { $0.admits(labels, presence) }
                return (name, admitting.reduce(0) { $0 + $1.weight(of: labels) })
            })
    }

    /// The names of the interfaces that L2Advertisements choose for `address` of the Service `key` on the node `name`;
    /// empty if they leave it to the node.
    func interfaceNames(for address: IPAddress, of key: ObjectKey, at name: String) -> Set<String> {
        guard !pools.chosenInterfaces.isEmpty, let presence = nodes.live.byName[name] else { return [] }
        let labels = labels(ofNode: name)
        let applying = advertisements(for: address, of: key).filter { $0.admits(labels, presence) }
        guard applying.allSatisfy({ !$0.interfaces.isEmpty }) else { return [] }
        return presence.chosenInterfaces.intersection(applying.flatMap(\.interfaces))
    }

    /// The interfaces on which this node is to answer for `address`, which these Services have, ascending.
    func interfaces(for address: IPAddress, of keys: [ObjectKey]) -> [UInt32] {
        guard !pools.chosenInterfaces.isEmpty else { return localNetworks.interfaces(for: address) }
        let labels = labels(ofNode: settings.nodeName)
        let applying = keys.flatMap { advertisements(for: address, of: $0) }.filter { $0.admits(labels, presence) }
        let isAny = applying.isEmpty || applying.contains { $0.interfaces.isEmpty }
        return localNetworks.interfaces(for: address, among: isAny ? nil : Set(applying.flatMap(\.interfaces)))
    }
}

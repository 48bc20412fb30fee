import Allocation
import KubeWatch
import Membership
import Wire

/// Which nodes and interfaces MetalLB's L2Advertisements select for an address. It only reads.
extension Layer2Speaker {
    /// The nodes that may announce `address`, which these Services have.
    func nodesSelectedByAdvertisements(
        for address: IPAddress, of keys: [ObjectKey], _ state: ObservedState, _ nodes: ClusterMembership,
        _ allocation: AddressController
    ) -> TrafficNodes {
        var choices: [TrafficNodes] = []
        // A loop, since a closure would copy the parameters for each address.
        for key in keys {
            let applying = state.cluster.advertisements(
                among: allocation.l2Advertisements(for: address), selecting: key)
            guard !applying.contains(where: { $0.nodeSelectors.isEmpty && $0.interfaces.isEmpty }) else {
                choices.append(.everywhere)
                continue
            }
            let selected = nodes.table.live.filter { name, attributes in
                applying.contains { $0.allowsNode(state.cluster.labels(ofNode: name), attributes) }
            }
            choices.append(.only(Set(selected.keys)))
        }
        return TrafficNodes.forSharedAddress(of: choices) ?? .everywhere
    }

    /// How much the advertisements prefer each node for `address`; empty if they prefer none.
    func nodeWeights(
        for address: IPAddress, of keys: [ObjectKey], _ state: ObservedState, _ nodes: ClusterMembership,
        _ allocation: AddressController
    ) -> [String: Int] {
        guard let first = keys.min() else { return [:] }
        let applying = state.cluster.advertisements(among: allocation.l2Advertisements(for: address), selecting: first)
        guard applying.contains(where: { !$0.preferences.isEmpty }) else { return [:] }
        var weights: [String: Int] = [:]
        for (name, attributes) in nodes.table.live {
            let labels = state.cluster.labels(ofNode: name)
            let allowing = applying.filter { $0.allowsNode(labels, attributes) }
            weights[name] = allowing.reduce(0) { $0 + $1.preferenceWeight(forLabels: labels) }
        }
        return weights
    }

    /// The interfaces selected for `address` of the Service `key` on the node `name`; empty if the node may choose.
    package func selectedInterfaceNames(
        for address: IPAddress, of key: ObjectKey, on name: String, _ state: ObservedState, _ nodes: ClusterMembership,
        _ allocation: AddressController
    ) -> Set<String> {
        guard !allocation.selectedInterfaces.isEmpty, let attributes = nodes.table.live[name] else { return [] }
        let applying = state.cluster.advertisements(among: allocation.l2Advertisements(for: address), selecting: key)
            .filter { $0.allowsNode(state.cluster.labels(ofNode: name), attributes) }
        guard applying.allSatisfy({ !$0.interfaces.isEmpty }) else { return [] }
        return attributes.chosenInterfaces.intersection(applying.flatMap(\.interfaces))
    }

    /// The interfaces on which this node is to announce `address`, which these Services have, ascending.
    func interfacesToAnnounceOn(
        for address: IPAddress, of keys: [ObjectKey], _ state: ObservedState, _ nodes: ClusterMembership,
        _ allocation: AddressController
    ) -> [UInt32] {
        guard !allocation.selectedInterfaces.isEmpty else { return state.networks.announcingInterfaces(for: address) }
        let (labels, own) = (state.cluster.labels(ofNode: nodeName), ownAttributes(state, nodes, allocation))
        let all = allocation.l2Advertisements(for: address)
        let applying = keys.flatMap { state.cluster.advertisements(among: all, selecting: $0) }.filter {
            $0.allowsNode(labels, own)
        }
        let isAny = applying.isEmpty || applying.contains { $0.interfaces.isEmpty }
        return state.networks.announcingInterfaces(
            for: address, among: isAny ? nil : Set(applying.flatMap(\.interfaces)))
    }
}

extension Cluster {
    /// Those of `all` whose serviceSelectors match the Service `key`.
    fileprivate func advertisements(among all: [L2Advertisement], selecting key: ObjectKey) -> [L2Advertisement] {
        guard all.contains(where: { !$0.serviceSelectors.isEmpty }), let labels = services[key]?.labels else {
            return all
        }
        return all.filter { $0.serviceSelectors.isEmptyOrAnyMatches(labels) }
    }

    /// The labels of the Node `name`; nil while the Nodes are not known, as after a boot without the API server.
    fileprivate func labels(ofNode name: String) -> [String: String]? {
        nodes[name]?.labels ?? (isListed(.node) ? [:] : nil)
    }
}

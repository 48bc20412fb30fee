import KubeWatch

/// A Service that has an address, and endpoints to serve it.
package struct AddressUser: Sendable {
    package internal(set) var key: ObjectKey
    /// The nodes that may forward its traffic.
    package internal(set) var nodes = TrafficNodes.everywhere
    /// The nodes with a ready endpoint; empty if none is known.
    package internal(set) var readyNodes: Set<String> = []
    /// Whether kube-proxy on the owner remembers each client's pod.
    package internal(set) var hasAffinity = false
}

extension [AddressUser] {
    /// The nodes with a ready endpoint of these Services; any node if none is known.
    package var podNodes: TrafficNodes {
        TrafficNodes.forSharedAddress(of: compactMap { $0.readyNodes.isEmpty ? nil : .only($0.readyNodes) })
            ?? .everywhere
    }

    /// The node that has all ready endpoints of these Services, if there is one.
    package var onlyPodNode: String? {
        guard let nodes = first?.readyNodes, nodes.count == 1 else { return nil }
        return allSatisfy { $0.readyNodes == nodes } ? nodes.first : nil
    }

    /// The same as `podNodes` for those whose traffic is local. The pods of other nodes are terminating, and may have
    /// closed their ports.
    package var readyLocalNodes: TrafficNodes { filter { $0.nodes != .everywhere }.podNodes }
}

import Allocation
import KubeWatch
import Layer2
import Membership
import Wire

/// Describes the state of the other parts: for `lbd status`, Kubernetes Events and the features. It has copies of
/// them, so it can change nothing.
struct StatusReporter {
    let state: ObservedState
    let nodes: ClusterMembership
    let allocation: AddressController
    let layer2: Layer2Speaker
    let bgp: BGPSpeaker

    /// The node that announces `address` in layer 2; nil if none can.
    func layer2Owner(of address: IPAddress) -> String? { layer2.owner(of: address, state, nodes, allocation) }

    /// The nodes that advertise `address` by BGP, ascending.
    func advertisingNodes(for address: IPAddress) -> [String] {
        guard allocation.bgpPool(of: address) != nil else { return [] }
        let services = allocation.readyServices(at: address, state)
        return BGPSpeaker.advertisingNodes(for: address, of: services, state, nodes, allocation)
    }

    /// The ServiceL2Statuses and ServiceBGPStatuses that the Service `key` should have.
    func wantedResourceStatuses(of key: ObjectKey) -> [ServiceAnnouncement] {
        guard let namespace = allocation.poolObjectNamespace, let service = state.cluster.services[key],
            state.settings.serves(service)
        else { return [] }
        var interfaces: [String: Set<String>] = [:]
        var peers: [String: Set<String>] = [:]
        for address in allocation.addressesAssigned(to: service).addresses {
            // MetalLB's speakers write about themselves.
            if let owner = layer2Owner(of: address), !nodes.table.isMetalLBSpeaker(owner) {
                interfaces[owner, default: []].formUnion(
                    layer2.selectedInterfaceNames(for: address, of: key, on: owner, state, nodes, allocation))
            }
            for node in advertisingNodes(for: address) {
                peers[node, default: []].formUnion(
                    BGPSpeaker.peerNames(for: address, of: key, on: node, state.cluster, allocation))
            }
        }
        return interfaces.sorted { $0.key < $1.key }.map {
            ServiceAnnouncement(.serviceL2Status, in: namespace, of: key, by: $0.key, places: $0.value)
        }
            + peers.sorted { $0.key < $1.key }.map {
                ServiceAnnouncement(.serviceBGPStatus, in: namespace, of: key, by: $0.key, places: $0.value)
            }
    }
}

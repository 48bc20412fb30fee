import Wire

@testable import Forwarding
@testable import KubeWatch

typealias Message = Forwarding.Message

func ip(_ text: String) -> IPAddress { IPAddress(text) ?? .v4(IPv4Address(rawValue: 0)) }

/// One Service, as the node "a" sees it.
struct Cluster {
    static let (address, clusterIP) = (ip("192.168.2.200"), ip("10.96.0.9"))
    static let (ownPod, farPod) = (ip("10.244.1.2"), ip("10.244.2.2"))

    var service = Service(
        metadata: ObjectMeta(key: ObjectKey(namespace: "default", name: "web")), clusterIP: "\(clusterIP)",
        ingress: [.ip("\(address)")])
    var endpoints = [
        EndpointSlice.Endpoint(nodeName: "a", address: "\(ownPod)"), .init(nodeName: "b", address: "\(farPod)"),
    ]
    var liveNodes: Set = ["a", "b", "c"]

    init() {
        service.proxying.ports = [
            .init(name: "http", port: .init(.tcp, 80)), .init(name: "unlisted", port: .init(.tcp, 81)),
        ]
    }

    var targets: Targets {
        var slice = EndpointSlice(metadata: service.metadata, serviceName: "web", endpoints: endpoints)
        slice.ports = [.init(name: "http", number: 8_080)]
        return Targets(
            [service], slices: EndpointSlices([slice]), hosts: ["a": [ip("192.168.2.11")], "b": [ip("192.168.2.12")]],
            liveNodes: liveNodes, nodeName: "a", gossipPort: 7_946)
    }
}

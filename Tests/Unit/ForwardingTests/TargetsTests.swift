import KubeWatch
import Testing
import Wire

@testable import Forwarding

@Suite struct TargetsTests {
    var cluster = Cluster()

    @Test func onlyPortsWithAnEndpointAreObserved() {
        #expect(cluster.targets.frontends == [.init(address: SocketAddress(Cluster.address, port: 80), transport: 6)])
        #expect(cluster.targets.clusterIPs == [SocketAddress(Cluster.clusterIP, port: 80)])
        #expect(Set(cluster.targets.pods.keys) == [Cluster.ownPod, Cluster.farPod])
    }

    @Test mutating func onlyTCPPortsOfOwnPodsMayBeProbed() {
        #expect(cluster.targets.ownPorts == [Cluster.ownPod: [8_080]])
        cluster.service.proxying.ports[0].port = .init(.udp, 53)
        #expect(cluster.targets.ownPorts.isEmpty)
    }

    @Test mutating func anAddressWithoutEndpointsOfItsFamilyNeedsNoForwarding() {
        cluster.service.ingress.append(.ip("fd00::1"))
        #expect(cluster.targets.addresses == [Cluster.address])
    }

    @Test mutating func aPodOnThisHostsNetworkNeedsNoForwarding() {
        cluster.endpoints = [.init(nodeName: "a", address: "192.168.2.11")]
        #expect(cluster.targets.addresses.isEmpty)
    }

    @Test mutating func externalEndpointsAndDeadNodesAreNotJudged() {
        cluster.endpoints = [.init(nodeName: nil, address: "10.0.0.1"), .init(nodeName: "d", address: "10.244.3.2")]
        let targets = cluster.targets
        #expect(targets.addresses == [Cluster.address])
        #expect(targets.frontends.isEmpty && targets.pods.isEmpty && targets.samples.isEmpty)
    }

    @Test mutating func thePolicyLocalLeavesOtherNodesPodsOut() {
        cluster.service.isTrafficLocal = true
        #expect(Set(cluster.targets.pods.keys) == [Cluster.ownPod])
        cluster.endpoints.removeFirst()
        #expect(cluster.targets.frontends.isEmpty)
    }

    @Test mutating func theOnlyPodIsObservedToo() {
        cluster.endpoints.removeLast()
        let pod = Targets.Pod(path: .init(node: "a", family: .ipv4), service: cluster.service.metadata.key)
        #expect(cluster.targets.pods == [Cluster.ownPod: pod])
    }

    @Test func sharedAddressesAndPodsHaveAllTheirServices() {
        let (other, keys) = (ip("192.168.2.201"), ["a", "b", "c"].map { ObjectKey(namespace: "default", name: $0) })
        let services = zip(keys, [Cluster.address, Cluster.address, other]).map {
            Service(metadata: ObjectMeta(key: $0), ingress: [.ip("\($1)")])
        }
        let slices = zip(keys, [cluster.endpoints, [cluster.endpoints[0]], [cluster.endpoints[1]]]).map {
            EndpointSlice(metadata: ObjectMeta(key: $0), serviceName: $0.name, endpoints: $1)
        }
        let targets = Targets(
            services, slices: EndpointSlices(slices), hosts: [:], liveNodes: ["a", "b"], nodeName: "a", gossipPort: 1)
        #expect(targets.services(at: Cluster.address) == [keys[0], keys[1]])
        #expect(targets.services(at: other) == [keys[2]])
        #expect(targets.services(of: Cluster.ownPod) == [keys[0], keys[1]])
        #expect(targets.services(of: Cluster.farPod) == [keys[0], keys[2]])
    }

    @Test mutating func anotherProxysServiceIsLeftOut() {
        cluster.service.labels[Proxying.proxyLabel] = "other"
        #expect(cluster.targets.addresses.isEmpty)
    }
}

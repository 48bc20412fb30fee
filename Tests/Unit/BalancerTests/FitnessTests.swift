import KubeWatch
import Testing
import Wire

@testable import Balancer
@testable import ClusterState
@testable import Membership

extension Rig {
    /// The node attributes that a healthy daemon of this release publishes.
    static let healthyAttributes = "192.168.1.12/24,kube-proxy,current,pods,handover"

    /// pi1 announces the Service `web` and runs its only pod. pi2 is a member with the given attributes.
    static func owner(
        beside presence: String = healthyAttributes, isLocal: Bool = false, _ edit: (inout Settings) -> Void = { _ in }
    ) -> Rig {
        var settings = Settings(nodeName: "pi1", installationID: "a")
        settings.followsPods = true
        edit(&settings)
        var rig = Rig.leader(settings)
        rig.send(.kubeProxy(isHealthy: true))
        rig.send(.feature(.handover(.supported)))
        var service = Service.named("web")
        service.isTrafficLocal = isLocal
        rig.put(service)
        rig.putEndpoints("web", on: ["pi1"])
        rig.pass(.seconds(3))
        rig.send(Group.member("pi2", attributes: presence))
        return rig
    }

    /// Gives `web` ready and terminating endpoints on these nodes.
    mutating func putPods(_ ready: [String], terminating: [String] = []) {
        let endpoints = (ready + terminating).map { node in
            var endpoint = EndpointSlice.Endpoint(nodeName: node, isServing: true)
            endpoint.isDraining = !ready.contains(node)
            return endpoint
        }
        let slice = EndpointSlice(metadata: meta("default", "web"), serviceName: "web", endpoints: endpoints)
        send(.change(.upserted(.endpointSlice(slice))))
    }

    /// pi2 takes all addresses.
    mutating func loseAddresses() { send(Group.claims(occupied.sorted(), by: "pi2", epoch: 5)) }

    /// The API server becomes unreachable.
    mutating func loseServer() {
        answersLeases = false
        for kind in Cluster.neededKinds { send(.change(.interrupted(kind, reason: "connection refused"))) }
    }

    var publishedAttributes: NodeAttributes? { node.nodes.memberTable.publishedMetadata?.attributes }
}

/// A node that cannot deliver traffic gives way to one that can.
@Suite struct FitnessTests {
    @Test func aStaleNodeGivesWayOnceAnotherHasStayedCurrent() {
        var rig = Rig.owner()
        rig.loseServer()
        rig.pass(.seconds(19))
        #expect(
            rig.publishedAttributes?.text == "192.168.1.11/24,kube-proxy,stale,pods,handover"
                + Rig.attributesSuffix)
        rig.pass(.milliseconds(1_100))
        #expect(
            rig.publishedAttributes?.text == "192.168.1.11/24,defect:stale,stale,pods,handover,local"
                + Rig.attributesSuffix)
        #expect(rig.records.contains(.cannotDeliver) && rig.node.view.isRefused)
        rig.pass(.seconds(3))
        #expect(rig.announcedAddresses.count == 1, "until another node has taken over")
        rig.loseAddresses()
        #expect(rig.announcedAddresses.isEmpty)
        rig.answersLeases = true
        rig.sync()
        #expect(rig.publishedAttributes?.defect == nil && rig.records.contains(.deliversAgain))
    }

    @Test func watchesWithoutEventsAlsoMakeTheViewStale() {
        var rig = Rig.owner()
        rig.answersLeases = false
        rig.pass(ViewFreshness.watchTimeout)
        #expect(rig.publishedAttributes?.view == .stale && rig.publishedAttributes?.defect == nil)
        rig.pass(ViewFreshness.outdatedTimeout)
        #expect(rig.publishedAttributes?.defect == .staleView)
    }

    /// A server that has just booted is current long before its agents are.
    @Test(arguments: [
        "192.168.1.12/24,kube-proxy,stale", "192.168.1.12/24,kube-proxy", Rig.healthyAttributes + ",returning",
    ])
    func nothingMovesUnlessAnotherNodeIsKnownToBeCurrent(presence: String) {
        var rig = Rig.owner(beside: presence)
        rig.loseServer()
        rig.pass(.seconds(120))
        #expect(rig.announcedAddresses.count == 1 && rig.publishedAttributes?.defect == nil)
    }

    @Test func anAddressIsNotTakenBackUntilTheAPIServerRespondsAgain() {
        var rig = Rig.owner(beside: "192.168.1.12/24,kube-proxy", isLocal: true)
        rig.answersLeases = false
        rig.loseAddresses()
        rig.pass(.seconds(10))
        #expect(rig.announcedAddresses.isEmpty)
        rig.renew("pi2")
        rig.pass(.seconds(1))
        #expect(rig.announcedAddresses.count == 1, "the pod is still here, so pi2 was wrong")
    }

    @Test func aNodeWhoseKubeletIsUnreachableGivesWay() {
        var rig = Rig.owner()
        rig.putPods(["pi1", "pi2"])
        rig.send(.change(.upserted(.node(Node(metadata: rig.meta("", "pi1"), isUnreachable: true)))))
        rig.pass(.seconds(3))
        #expect(rig.announcedAddresses.isEmpty && rig.status?.contains("kubelet does not report") == true)
    }

    @Test(arguments: [(Defect.noRoute, true), (.noRules, false), (.forwardingOff, false)])
    func theNodeOfTheOnlyPodKeepsTheAddressIfItCanDeliverThere(defect: Defect, isKept: Bool) {
        var rig = Rig.owner()
        rig.send(.feature(.diagnosis(Diagnosis(defect, "a problem"))))
        rig.pass(.seconds(5))
        #expect(rig.announcedAddresses.count == (isKept ? 1 : 0))
    }

    @Test func anOwnerWithoutKubeProxyKeepsTheAddressUntilAPodNeedsANewRule() {
        var rig = Rig.owner()
        rig.send(.kubeProxy(isHealthy: false))
        rig.pass(.seconds(60))
        #expect(rig.announcedAddresses.count == 1 && rig.publishedAttributes?.servesOwnPods == true)
        let endpoint = EndpointSlice.Endpoint(nodeName: "pi1", address: "10.42.1.99")
        let slice = EndpointSlice(metadata: rig.meta("default", "web"), serviceName: "web", endpoints: [endpoint])
        rig.send(.change(.upserted(.endpointSlice(slice))))
        rig.pass(.seconds(3))
        #expect(rig.announcedAddresses.isEmpty)
    }

    /// Without `local`, the other node releases the address.
    @Test(arguments: [(",local", 0), ("", 1)]) func aNodeServingItsPodKeepsTheAddress(word: String, takenCount: Int) {
        var rig = Rig.owner()
        rig.loseAddresses()
        rig.putPods(["pi2"])
        rig.send(Group.member("pi2", incarnation: 2, attributes: "!192.168.1.12/24,current,pods,handover" + word))
        rig.pass(.seconds(5))
        #expect(rig.announcedAddresses.count == takenCount)
    }

    @Test func theOnlyEligibleNodeKeepsTheAddressDespiteItsDefect() {
        var rig = Rig.owner(isLocal: true)
        rig.send(.feature(.diagnosis(Diagnosis(.forwardingOff, "forwarding is off: turn it on"))))
        rig.pass(.seconds(5))
        let overview = rig.node.overview(at: rig.now)
        #expect(rig.announcedAddresses.count == 1 && overview.problems == ["forwarding is off: turn it on"])
        #expect(overview.members.first?.problem == "IP forwarding is off" && overview.members.first?.kubeProxy == nil)
        #expect(overview.services.first?.problem?.hasSuffix("is better off: IP forwarding is off") == true)
    }

    @Test func anUnknownDefectStillCountsAsADefect() {
        let presence = NodeAttributes("!192.168.1.12/24,defect:fire")
        #expect(presence.defect == .other && !presence.canDeliver && presence.prefixes.count == 1)
    }

    /// The last two are what 0.7 writes into its Lease, and what it gossips.
    @Test(arguments: [
        "192.168.1.12/24,defect:route", "192.168.1.12/24,!kube-proxy,defect:route", "!192.168.1.12/24,defect:route",
    ])
    func aDefectSaysNothingAboutKubeProxy(text: String) {
        let presence = NodeAttributes(text)
        #expect(presence.defect == .noRoute && presence.kubeProxy == nil)
        #expect(presence.text == "192.168.1.12/24,defect:route")
    }

    @Test func anotherNodesDefectDoesNotSuggestThatTheClusterHasKubeProxy() {
        var rig = Rig.leader()
        rig.send(.kubeProxy(isHealthy: false))
        rig.send(Group.member("pi2", attributes: "!192.168.1.12/24,defect:kubelet"))
        rig.pass(.seconds(5))
        #expect(rig.publishedAttributes?.kubeProxy == nil)
    }

    @Test(arguments: [(Rig.healthyAttributes, 0), ("192.168.1.12/24,kube-proxy", 1)])
    func aReadyEndpointComesBeforeATerminatingOneIfAllNodesGossipTheirView(presence: String, count: Int) {
        var rig = Rig.owner(beside: presence, isLocal: true)
        rig.putPods([], terminating: ["pi1", "pi2"])
        rig.pass(.seconds(3))
        #expect(rig.announcedAddresses.count == 1)
        rig.putPods(["pi2"], terminating: ["pi1"])
        rig.pass(.seconds(3))
        #expect(rig.announcedAddresses.count == count)
    }

    @Test(arguments: [("192.192.192.192", 1), ("10.0.0.1", 0)])
    func onlyCiliumsPlaceholderIsOnEveryNode(address: String, count: Int) {
        var rig = Rig.owner(isLocal: true)
        let endpoints = [EndpointSlice.Endpoint(nodeName: nil, address: address)]
        let slice = EndpointSlice(metadata: rig.meta("default", "web"), serviceName: "web", endpoints: endpoints)
        rig.send(.change(.upserted(.endpointSlice(slice))))
        rig.pass(.seconds(3))
        #expect(rig.announcedAddresses.count == count)
    }
}

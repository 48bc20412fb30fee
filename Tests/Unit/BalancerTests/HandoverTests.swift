import KubeWatch
import Testing
import Wire

@testable import Balancer
@testable import Layer2

/// An address follows its pod, and a node fetches the open connections before it takes an address from a live owner.
@Suite struct HandoverTests {
    /// pi2 has the address and the pod.
    private func standby(beside presence: String = Rig.healthyAttributes, _ edit: (inout Settings) -> Void = { _ in })
        -> Rig
    {
        var rig = Rig.owner(beside: presence, edit)
        rig.loseAddresses()
        rig.putPods(["pi2"])
        rig.clear()
        return rig
    }

    /// Whether each request was optional.
    private func requests(_ rig: Rig) -> [Bool] {
        rig.directives.compactMap { if case .fetchConnections(let request) = $0 { request.isOptional } else { nil } }
    }

    private func finishFetch(_ rig: inout Rig) {
        rig.send(.feature(.handover(.fetched(rig.occupied.sorted(), from: "pi2"))))
    }

    @Test(arguments: [(Rig.healthyAttributes, true), ("192.168.1.12/24,kube-proxy", false)])
    func nodesWithAPodComeFirstIfAllDaemonsAgree(presence: String, isFollowed: Bool) {
        var rig = Rig.owner(beside: presence)
        for index in 0..<8 {
            rig.put(.named("s\(index)"))
            rig.putEndpoints("s\(index)", on: ["pi1"])
        }
        rig.pass(.seconds(3))
        let firsts = rig.occupied.map { rig.node.candidates(for: $0)?.rankedNodes(for: $0).first }
        #expect(firsts.count == 9 && firsts.allSatisfy { $0 == "pi1" } == isFollowed)
    }

    @Test func theAddressFollowsThePodOnlyWithItsConnections() {
        var rig = standby()
        rig.putPods(["pi1"], terminating: ["pi2"])
        rig.pass(.seconds(9))
        #expect(requests(rig).isEmpty)
        rig.pass(.seconds(12))
        #expect(requests(rig) == [true, true] && rig.announcedAddresses.isEmpty, "without a report it tries again")
        finishFetch(&rig)
        rig.pass(.seconds(2))
        let moves = rig.directives.compactMap { if case .moved(let move) = $0, move.to == "pi1" { move } else { nil } }
        #expect(rig.announcedAddresses.count == 1 && moves.last?.reason == .pod)
    }

    @Test func aPodThatIsOnlyBrieflyOnAnotherNodeMovesNothing() {
        var rig = standby()
        for _ in 0..<5 {
            rig.putPods(["pi1"], terminating: ["pi2"])
            rig.pass(.seconds(8))
            rig.putPods(["pi1", "pi2"])
            rig.pass(.seconds(1))
        }
        #expect(requests(rig).isEmpty && rig.announcedAddresses.isEmpty)
    }

    @Test(arguments: [
        Rig.healthyAttributes + ",preferred", "192.168.1.12/24,current,pods", "192.168.1.12/24,current,handover",
    ])
    func theAddressStaysWithAnOwnerThatIsPreferredOrDoesNotTakePart(presence: String) {
        var rig = standby(beside: presence)
        rig.putPods(["pi1"])
        rig.pass(.seconds(60))
        #expect(requests(rig).isEmpty && rig.announcedAddresses.isEmpty)
    }

    @Test func aNodeThatHasJustBootedDoesNotAttractTheAddress() {
        var rig = standby()
        rig.send(.feature(.justBooted(true)))
        rig.putPods(["pi1"])
        rig.pass(.seconds(60))
        #expect(requests(rig).isEmpty)
        rig.send(.feature(.justBooted(false)))
        rig.pass(.seconds(21))
        #expect(!requests(rig).isEmpty)
    }

    @Test func aStaleNodeDoesNotAttractTheAddress() {
        var rig = standby(beside: "192.168.1.12/24,kube-proxy,stale,pods,handover")
        rig.putPods(["pi1"])
        rig.loseServer()
        rig.pass(.seconds(60))
        #expect(requests(rig).isEmpty)
    }

    @Test(arguments: [true, false])
    func aNecessaryMoveWaitsHalfASecondAtMost(isAnswered: Bool) {
        var rig = standby()
        rig.send(Group.member("pi2", isParticipating: false, incarnation: 2, attributes: Rig.healthyAttributes))
        rig.pass(.milliseconds(400))
        #expect(requests(rig) == [false] && rig.announcedAddresses.isEmpty)
        if isAnswered { finishFetch(&rig) } else { rig.pass(.milliseconds(101)) }
        #expect(rig.announcedAddresses.count == 1)
    }

    @Test(arguments: [true, false]) func aFailoverWaitsOnlyUntilConnectionsAreSafeFromResets(isAnswered: Bool) {
        var rig = standby()
        rig.send(Group.member("pi3", attributes: "192.168.2.13/24"))
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(214))))
        let absent = rig.directives.compactMap { if case .fetchConnections(let each) = $0 { each.absent } else { nil } }
        #expect(absent == [["pi2"]] && rig.announcedAddresses.isEmpty)
        if isAnswered {
            rig.send(.feature(.handover(.held(rig.occupied.sorted()))))
        } else {
            rig.pass(.milliseconds(151))
        }
        #expect(rig.announcedAddresses.count == 1)
    }

    /// With thousands of addresses, seconds pass until one is decided again.
    @Test func aDelayedFailoverRenewsTheGraceTimeButDoesNotWaitAgain() {
        var handovers = Handovers()
        let address = IPAddress(.ipv4, rawValue: 1)
        #expect(handovers.queueOrAwaitTCPResetProtection(for: address, from: "pi2", at: .zero) != nil)
        _ = handovers.drainFetchRequests()
        #expect(
            handovers.queueOrAwaitTCPResetProtection(
                for: address, from: "pi2", at: Instant.zero.advanced(by: .seconds(2))) == nil
        )
        #expect(handovers.drainFetchRequests().map(\.addresses) == [[address]])
    }

    @Test func addressesBeyondTheLimitFailOverWithoutWaiting() {
        var handovers = Handovers()
        let addresses = (1...1_500).map { IPAddress(.ipv4, rawValue: UInt128($0)) }
        let waiting = addresses.filter {
            handovers.queueOrAwaitTCPResetProtection(for: $0, from: "pi2", at: .zero) != nil
        }
        #expect(waiting.count == 1_000)
        #expect(handovers.drainFetchRequests().map(\.addresses) == [waiting])
    }

    @Test func sessionAffinityKeepsTheAddressFromFollowingThePod() throws {
        var rig = standby()
        var service = try #require(rig.node.state.cluster.services[ObjectKey(namespace: "default", name: "web")])
        service.proxying.hasAffinity = true
        rig.put(service)
        rig.putPods(["pi1"])
        rig.pass(.seconds(60))
        #expect(requests(rig).isEmpty && rig.announcedAddresses.isEmpty)
    }

    @Test func aFailbackFetchesTheConnections() {
        var rig = standby { ($0.election.failsBack, $0.election.isPreferred) = (true, true) }
        rig.pass(.seconds(40))
        #expect(requests(rig) == [false] && rig.announcedAddresses.count == 1)
    }

    @Test(arguments: [true, false])
    func aStoppingOwnerStaysForALimitedTimeUntilItsConnectionsAreFetched(areFetched: Bool) {
        var rig = Rig.owner()
        rig.send(.stop)
        rig.send(.feature(.handover(.donating(true))))
        rig.loseAddresses()
        rig.pass(.milliseconds(4_400))
        #expect(rig.announcedAddresses.isEmpty && !rig.directives.contains(.gossip(.leave)))
        if areFetched { rig.send(.feature(.handover(.donating(false)))) } else { rig.pass(.milliseconds(100)) }
        #expect(rig.directives.contains(.gossip(.leave)))
    }
}

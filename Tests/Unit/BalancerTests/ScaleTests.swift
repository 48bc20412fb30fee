import KubeWatch
import TestTier
import Testing
import Wire

@testable import Allocation
@testable import Balancer
@testable import ClusterState
@testable import Layer2

@Suite struct ScaleTests {
    @Test(.long) func tenThousandServicesGetTenThousandAddresses() {
        var rig = Rig.leader(pools: Rig.pools("10.0.0.0/16"), links: [Rig.namedLink])
        for number in 0..<10_000 {
            rig.put(.named("s\(number)"))
            rig.directives.removeAll(keepingCapacity: true)
        }
        #expect(Set(rig.services.values.flatMap(\.ingress)).count == 10_000)
        #expect(rig.address(of: "s9999") == "10.0.39.15")
    }

    @Test(.slow) func oneFreedAddressOfAFullPoolWakesOneOfTheThousandThatWait() {
        var rig = Rig.leader(pools: Rig.pools("10.0.0.0/24"), links: [Rig.namedLink])
        for number in 0..<1_256 { rig.put(.named("s\(number)")) }
        #expect(rig.waitingCount == 1_000)
        rig.clear()
        rig.delete("s7")
        #expect(rig.address(of: "s256") == "10.0.0.7")
        #expect(rig.waitingCount == 999)
        #expect(rig.directives.count < 12)
    }

    /// Evaluating thousands at once would take so long that the other nodes miss this node's heartbeats.
    @Test func manyAddressesAreEvaluatedInBatches() {
        var rig = Rig.leader(pools: Rig.pools("192.168.1.100-192.168.1.109"))
        for number in 0..<10 {
            rig.put(.named("s\(number)"))
            rig.putEndpoints("s\(number)", on: ["pi1"])
        }
        rig.node.layer2.announcer.backlog.pacer.limit = 4
        var rng = PRNG(seed: 1)
        let down = Event.links([Rig.link(isUp: false)])
        let counts = [down, .gossipPort(isOpen: true), .timer, .timer, .timer].map { event in
            rig.directives = rig.node.handle(event, at: rig.now, using: &rng)
            return rig.releases.count
        }
        #expect(counts == [4, 0, 4, 2, 0])
    }

    @Test func theLeaderChecksManyServicesInBatches() {
        var rig = Rig.leader(pools: Rig.pools("192.168.1.100-192.168.1.109"))
        for number in 0..<11 { rig.put(.named("s\(number)")) }
        rig.node.allocation.allocator.pacer.limit = 4
        rig.send(.pools(Rig.pools("192.168.1.100-192.168.1.110"), from: .file))
        #expect(rig.node.allocation.allocator.assignments.queue.count == 7)
        rig.send(.gossipPort(isOpen: true))
        #expect(rig.node.allocation.allocator.assignments.queue.count == 7)
        rig.pass(.milliseconds(5))
        #expect(rig.address(of: "s10") == "192.168.1.110")
    }

    @Test func onlyUnchangedServicesInANewLeadersListSkipTheDuties() throws {
        var rig = Rig()
        rig.answersLists = false
        rig.put(.named("web"))
        rig.sync()
        rig.pass(.seconds(1))
        var service = try #require(rig.services[.named("web")])
        #expect(rig.node.canDeferWork(after: .change(.upserted(.service(service))), at: rig.now))
        service.isTrafficLocal = true
        #expect(!rig.node.canDeferWork(after: .change(.upserted(.service(service))), at: rig.now))
    }

    @Test func aQueueThatIsOftenChangedDoesNotGrow() {
        var queue = KeyQueue()
        queue.append(.named("first"))
        for number in 0..<10_000 {
            queue.append(.named("s\(number % 3)"))
            queue.remove(.named("s\(number % 3)"))
        }
        queue.append(.named("last"))
        #expect(queue.popAll() == [.named("first"), .named("last")])
        #expect(queue.isEmpty)
    }
}

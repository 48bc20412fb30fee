import KubeWatch
import Testing
import Wire

@testable import Allocation
@testable import Balancer

/// The leader gives the target of a port forward to no other Service.
@Suite struct ForwardedPortTests {
    private static let (first, second) = ("192.168.1.240", "192.168.1.241")

    private func service(_ name: String, port: UInt16 = 80, asks: String? = nil, shares: Bool = false) -> Service {
        var service = Service.named(name, port: port)
        service.loadBalancerIP = asks
        service.annotations["metallb.io/allow-shared-ip"] = shares ? "key" : nil
        return service
    }

    /// A leader with the Service `old`, which has the first address and a forward to its port 80.
    private func leader(pool: String = "\(first)-\(second)", shares: Bool = false) throws -> (Rig, ForwardedPort) {
        var rig = Rig.leader(pools: Rig.pools(pool))
        rig.put(service("old", shares: shares))
        rig.pass(.seconds(1))
        let port = ForwardedPort(
            service: .named("old"), uid: try #require(rig.services[.named("old")]).metadata.uid,
            address: try #require(IPAddress(Self.first)), port: Service.Port(.tcp, 80))
        rig.send(.feature(.forwarded([port])))
        return (rig, port)
    }

    private func addresses(of name: String, in rig: Rig) -> [String] {
        rig.services[.named(name)]?.ingressAddresses.map(\.description) ?? []
    }

    @Test(arguments: [first, nil]) func aServiceWaitsUntilTheForwardIsGone(asks: String?) throws {
        var (rig, port) = try leader(pool: "\(Self.first)/32")
        port.isStuck = true
        rig.send(.feature(.forwarded([port])))
        rig.put(service("new", asks: asks))
        rig.delete("old")
        rig.pass(.seconds(5))
        #expect(addresses(of: "new", in: rig) == [])
        #expect(rig.node.allocation.allocator.assignments.reasons[.named("new")] == .forwarded(port))
        rig.send(.feature(.forwarded([])))
        #expect(addresses(of: "new", in: rig) == [Self.first])
    }

    @Test func aServiceWithOtherPortsDoesNotWait() throws {
        var (rig, _) = try leader()
        rig.put(service("new", port: 81, asks: Self.first))
        rig.delete("old")
        #expect(addresses(of: "new", in: rig) == [Self.first])
    }

    @Test func nothingIsAssignedUntilTheLeasesAreListed() throws {
        var (rig, _) = try leader()
        rig.send(.feature(.forwarded([])))
        rig.put(service("new", asks: Self.first))
        rig.answersLists = false
        rig.delete("old")
        rig.pass(.seconds(1))
        #expect(addresses(of: "new", in: rig) == [])
    }

    @Test(arguments: [false, true]) func aRecreatedServiceWaitsUnlessTheForwardIsStuck(isStuck: Bool) throws {
        let (first, own) = try leader()
        var rig = first
        var port = ForwardedPort(service: own.service, uid: "former", address: own.address, port: own.port)
        rig.send(.feature(.forwarded([port])))
        rig.delete("old")
        rig.put(service("old"))
        rig.pass(.seconds(1))
        #expect(addresses(of: "old", in: rig) == [])
        port.isStuck = true
        rig.send(.feature(.forwarded(isStuck ? [port] : [])))
        rig.pass(.seconds(1))
        #expect(addresses(of: "old", in: rig) == [isStuck ? Self.second : Self.first])
    }

    @Test func aSharingServiceThatAddsThePortMovesOnceAGrantedForwardIsStuck() throws {
        var (rig, port) = try leader(shares: true)
        rig.put(service("new", port: 81, shares: true))
        rig.delete("old")
        rig.change("new") { $0.ports.append(port.port) }
        rig.pass(.seconds(1))
        #expect(addresses(of: "new", in: rig) == [Self.first])
        port.isStuck = true
        rig.send(.feature(.forwarded([port])))
        #expect(addresses(of: "new", in: rig) == [Self.first])
        port.isGranted = true
        rig.send(.feature(.forwarded([port])))
        #expect(addresses(of: "new", in: rig) == [Self.second])
    }

    @Test func aSharingServiceThatAddsAPortStillInUseMovesAtOnce() throws {
        var (rig, _) = try leader(shares: true)
        rig.put(service("new", port: 81, shares: true))
        rig.change("new") { $0.ports.append(Service.Port(.tcp, 80)) }
        #expect(addresses(of: "new", in: rig) == [Self.second])
        let old = try #require(rig.services[.named("old")])
        #expect(rig.node.view.exclusiveSince(old) == rig.now)
    }

    @Test func aSwapWaitsForTheForward() throws {
        var (rig, _) = try leader()
        rig.put(service("new"))
        rig.change("new") { $0.loadBalancerIP = Self.first }
        rig.change("old") { $0.loadBalancerIP = Self.second }
        rig.pass(.seconds(5))
        #expect(addresses(of: "old", in: rig) != [Self.first] && addresses(of: "new", in: rig) != [Self.first])
        rig.send(.feature(.forwarded([])))
        #expect(addresses(of: "old", in: rig) == [Self.second] && addresses(of: "new", in: rig) == [Self.first])
    }
}

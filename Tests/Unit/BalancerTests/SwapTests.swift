import KubeWatch
import Testing
import Wire

@testable import Allocation
@testable import Balancer

/// Services that ask for each other's addresses.
@Suite struct SwapTests {
    private static let links = [Rig.link(2, "eth0", "192.168.1.11/24,fd00::1/64")]
    private static let pools = Rig.pools("192.168.1.240-192.168.1.242", "fd00::10-fd00::19")

    /// `240` is 192.168.1.240.
    private static func text(_ address: String) -> String { address.contains(":") ? address : "192.168.1.\(address)" }

    private static func service(
        _ name: String, has: [String] = [], asks: [String] = [], pool: String? = nil, key: String? = nil,
        port: UInt16 = 80
    ) -> Service {
        var service = Service.named(name, port: port, ingress: has.map(text))
        service.annotations["metallb.io/loadBalancerIPs"] = asks.isEmpty ? nil : asks.map(text).joined(separator: ",")
        service.annotations["metallb.io/address-pool"] = pool
        service.annotations["metallb.io/allow-shared-ip"] = key
        if has.count > 1 { (service.ipFamilies, service.ipFamilyPolicy) = (["IPv4", "IPv6"], .requireDual) }
        return service
    }

    private static func pool(_ name: String, _ address: String) -> Pool {
        Pool(name: name, ranges: [AddressRange(text: "\(text(address))/32")].compactMap { $0 })
    }

    /// A leader whose status writes wait for the test.
    private func leader(_ services: [Service], pools: Pools = pools) -> Rig {
        var rig = Rig(links: Self.links)
        rig.answersStatus = false
        rig.send(.pools(pools, from: .file))
        for service in services { rig.put(service) }
        rig.sync()
        rig.pass(.seconds(1))
        return rig
    }

    /// Carries out at most `limit` writes. No two Services may have one address after any of them.
    @discardableResult
    private func write(in rig: inout Rig, limit: Int = 30) -> Int {
        var count = 0
        while count < limit, !rig.unanswered.isEmpty {
            rig.answerStatus()
            count += 1
            for (key, one) in rig.services {
                for (other, two) in rig.services where key < other && !Sharing(one).isCompatible(with: Sharing(two)) {
                    #expect(Set(one.ingressAddresses).isDisjoint(with: two.ingressAddresses))
                }
            }
            #expect(rig.node.invariantViolations(at: rig.now) == [])
        }
        return count
    }

    private func addresses(in rig: Rig) -> [String] {
        rig.services.sorted { $0.key < $1.key }.map { key, service in
            let short = service.ingressAddresses.map { "\($0)".split(separator: ".").last ?? "" }
            return ([Substring(key.name)] + short).joined(separator: " ")
        }
    }

    @Test func twoServicesSwapInThreeWrites() {
        var rig = leader([Self.service("a", has: ["240"]), Self.service("b", has: ["241"])])
        rig.change("a") { $0.loadBalancerIP = "192.168.1.241" }
        #expect(rig.unanswered.isEmpty)
        rig.change("b") { $0.loadBalancerIP = "192.168.1.240" }
        #expect(write(in: &rig) == 3)
        #expect(addresses(in: rig) == ["a 241", "b 240"])
        #expect(rig.events.count { $0.reason == "SwappingAddresses" } == 1)
        #expect(rig.node.allocation.allocator.assignments.swaps.reservations.entries.isEmpty)
    }

    /// The names of the waiting Services come first. `steps` writes happen before the leader changes.
    @Test(arguments: 0...4) func noOtherServiceGetsAnAddressOfACycleEvenUnderANewLeader(steps: Int) {
        var rig = leader([
            Self.service("a"), Self.service("b", asks: ["240"]), Self.service("c", asks: ["241"]),
            Self.service("d", asks: ["242"]), Self.service("x", has: ["240"], asks: ["241"]),
            Self.service("y", has: ["241"], asks: ["242"]), Self.service("z", has: ["242"], asks: ["240"]),
        ])
        #expect(write(in: &rig, limit: steps) == steps)
        rig = leader(rig.services.values.sorted { $0.metadata.key < $1.metadata.key })
        #expect(write(in: &rig) == 4 - steps)
        #expect(addresses(in: rig) == ["a", "b", "c", "d", "x 241", "y 242", "z 240"])
    }

    @Test func aWriteInConflictLosesNoAddressToAnotherService() {
        var rig = leader([
            Self.service("a", asks: ["240"]), Self.service("b", asks: ["241"]),
            Self.service("x", has: ["240"], asks: ["241"]), Self.service("y", has: ["241"], asks: ["240"]),
        ])
        for round in 0..<6 {
            if round % 2 == 0, let name = rig.unanswered.first?.base.key.name { rig.change(name) { _ in } }
            write(in: &rig, limit: 1)
        }
        write(in: &rig)
        #expect(addresses(in: rig) == ["a", "b", "x 241", "y 240"])
    }

    @Test func aServiceOutsideTheCycleWaitsWithItsAddress() {
        var rig = leader([
            Self.service("a", has: ["242"], asks: ["240"]), Self.service("x", has: ["240"], asks: ["241"]),
            Self.service("y", has: ["241"], asks: ["240"]),
        ])
        #expect(write(in: &rig) == 3)
        #expect(addresses(in: rig) == ["a 242", "x 241", "y 240"])
    }

    @Test func noAddressIsReleasedForASwapThatCannotFinish() {
        let rig = leader([
            Self.service("a", has: ["240"], asks: ["241"]), Self.service("b", has: ["241"], asks: ["240"], key: "k"),
            Self.service("stays", has: ["241"], key: "k", port: 81),
        ])
        #expect(rig.unanswered.isEmpty)
    }

    @Test func theServiceThatIsAloneMakesRoomForThoseThatShare() {
        var rig = leader([
            Self.service("a", has: ["240"], asks: ["241"]), Self.service("b", has: ["241"], asks: ["240"], key: "k"),
            Self.service("c", has: ["241"], asks: ["240"], key: "k", port: 81),
        ])
        #expect(write(in: &rig) == 4)
        #expect(addresses(in: rig) == ["a 241", "b 240", "c 240"])
    }

    @Test(arguments: [true, false]) func dualStackServicesSwapOneFamilyOrBoth(isBoth: Bool) {
        let six = isBoth ? ["fd00::11", "fd00::10"] : ["fd00::10", "fd00::11"]
        var rig = leader([
            Self.service("a", has: ["240", "fd00::10"], asks: ["241", six[0]]),
            Self.service("b", has: ["241", "fd00::11"], asks: ["240", six[1]]),
        ])
        write(in: &rig, limit: 1)
        #expect(addresses(in: rig) == ["a 240 fd00::10", isBoth ? "b" : "b fd00::11"])
        #expect(write(in: &rig) == 2)
        #expect(addresses(in: rig) == ["a 241 \(six[0])", "b 240 \(six[1])"])
    }

    @Test func noAddressIsReleasedBeforeTheOthersAreProbed() {
        var rig = leader([Self.service("a", has: ["240", "fd00::10"]), Self.service("b", has: ["241", "fd00::11"])])
        rig.answersProbes = false
        rig.send(.pools(Rig.pools("192.168.1.240-192.168.1.242", "fd00::10-fd00::20"), from: .file))
        rig.put(Self.service("a", has: ["240", "fd00::10"], asks: ["241", "fd00::20"]))
        rig.put(Self.service("b", has: ["241", "fd00::11"], asks: ["240"]))
        #expect(rig.unanswered.isEmpty)
        rig.send(.probed([IPAddress("fd00::20")].compactMap { $0.map { .free(ScopedAddress($0, on: 2)) } }))
        write(in: &rig)
        #expect(addresses(in: rig) == ["a 241 fd00::20", "b 240 fd00::11"])
    }

    @Test(arguments: 0...2) func servicesSwapFullPools(steps: Int) {
        let pools = Pools(pools: [Self.pool("one", "240"), Self.pool("two", "241")])
        var rig = leader(
            [
                Self.service("a"), Self.service("b", pool: "one"), Self.service("x", has: ["240"], pool: "two"),
                Self.service("y", has: ["241"], pool: "one"),
            ], pools: pools)
        write(in: &rig, limit: steps)
        if steps > 0 { rig = leader(rig.services.values.sorted { $0.metadata.key < $1.metadata.key }, pools: pools) }
        write(in: &rig)
        #expect(addresses(in: rig) == ["a", "b", "x 241", "y 240"])
    }

    @Test func theReservationsOfADeletedServiceAreDropped() {
        var rig = leader([
            Self.service("a", asks: ["240"]), Self.service("x", has: ["240"], asks: ["241"]),
            Self.service("y", has: ["241"], asks: ["240"]),
        ])
        write(in: &rig, limit: 1)
        rig.delete("y")
        write(in: &rig)
        #expect(addresses(in: rig) == ["a 240", "x 241"])
    }
}

import ARP
import KubeWatch
import TestTier
import Testing
import Wire

@testable import Allocation
@testable import Balancer

/// Services get their previous addresses back.
@Suite struct AddressHistoryTests {
    private func address(_ last: Int) -> IPAddress { .v4(IPv4Address(rawValue: 0xC0A8_0100 + UInt32(last))) }

    // MARK: Allocation

    @Test func aRecreatedServiceGetsItsPreviousAddress() {
        var rig = Rig.leader(services: [.named("a"), .named("b"), .named("c")])
        rig.delete("b")
        rig.put(.named("d"))
        #expect(rig.address(of: "d") == "192.168.1.243", "nobody is remembered there")
        rig.put(.named("b"))
        #expect(rig.address(of: "b") == "192.168.1.241")
    }

    @Test func aServiceThatBecomesALoadBalancerAgainGetsItsPreviousAddress() {
        var rig = Rig.leader(services: [.named("a"), .named("b")])
        rig.change("a") { $0.isLoadBalancer = false }
        #expect(rig.services[.named("a")]?.ingress == [])
        rig.put(.named("c"))
        rig.change("a") { $0.isLoadBalancer = true }
        #expect(rig.address(of: "a") == "192.168.1.240" && rig.address(of: "c") == "192.168.1.242")
    }

    @Test func recreatedServicesShareTheirPreviousAddressAgain() {
        let key = ["metallb.io/allow-shared-ip": "dns"]
        var rig = Rig.leader(services: [.named("first"), .named("tcp", annotations: key)])
        rig.put(.named("udp", port: 53, annotations: key))
        rig.delete("first")
        rig.delete("tcp")
        rig.delete("udp")
        rig.put(.named("udp", port: 53, annotations: key))
        rig.put(.named("tcp", annotations: key))
        #expect(rig.address(of: "udp") == "192.168.1.241" && rig.address(of: "tcp") == "192.168.1.241")
    }

    /// If no other address is free, a Service gets the previous address that was released longest ago.
    @Test func previousAddressesOfOtherServicesAreAssignedLast() {
        var rig = Rig.leader(pools: Rig.pools("192.168.1.240-192.168.1.242"))
        for name in ["a", "b", "c"] { rig.put(.named(name)) }
        rig.delete("b")
        rig.delete("a")
        rig.put(.named("new"))
        #expect(rig.address(of: "new") == "192.168.1.241")
        rig.put(.named("b"))
        #expect(rig.address(of: "b") == "192.168.1.240", "its own is somebody else's now")
    }

    /// Unused addresses are probed one after another, which takes long for many Services.
    @Test(arguments: [16, 17]) func aLargeBurstReusesPreviousAddressesWithoutWaiting(count: Int) {
        var rig = Rig()
        rig.answersProbes = false
        rig.send(.pools(Rig.pools("192.168.1.100-192.168.1.199"), from: .file))
        rig.sync()
        rig.pass(.seconds(1))
        for last in 100..<120 { rig.send(.probed([.free(ScopedAddress(address(last), on: 2))])) }
        for number in 0..<20 { rig.put(.named("old-\(number)")) }
        for number in 0..<20 { rig.delete("old-\(number)") }
        for number in 0..<count { rig.put(.named("new-\(number)")) }
        let given = (0..<count).filter { rig.address(of: "new-\($0)") != nil }
        #expect(given.count == (count == 17 ? 17 : 0))
    }

    @Test func aRequestedAddressTakesPrecedenceOverTheHistory() {
        var rig = Rig.leader(services: [.named("a"), .named("b")])
        rig.delete("a")
        rig.put(.named("a", address: "192.168.1.250"))
        #expect(rig.address(of: "a") == "192.168.1.250")
        rig.put(.named("c", address: "192.168.1.240"))
        #expect(rig.address(of: "c") == "192.168.1.240", "memory keeps nothing from a Service that asks for it")
    }

    // MARK: Storage

    @Test(.slow) func theLeaderRecordsReleasedAddressesInALease() {
        var rig = Rig.leader(services: [.named("a"), .named("b")])
        rig.pass(.seconds(20))
        #expect(rig.lease("lbd-bindings") == nil, "there is nothing to remember")
        rig.delete("b")
        rig.delete("a")
        rig.pass(.seconds(20))
        #expect(rig.lease("lbd-bindings")?.addresses == "192.168.1.240 default/a 0,192.168.1.241 default/b 0")
        rig.clear()
        rig.pass(.seconds(3_600))
        let isOurs = { (write: Write) in write.lease?.metadata.key.name == "lbd-bindings" }
        #expect(rig.writes(isOurs).isEmpty, "it is not renewed")
        rig.put(.named("a"))
        rig.pass(.seconds(20))
        #expect(rig.lease("lbd-bindings")?.addresses == "192.168.1.241 default/b 0" && rig.writes(isOurs).count == 1)
    }

    @Test func deletingTheLeaseClearsTheHistory() {
        var rig = Rig.leader(services: [.named("a"), .named("b")])
        rig.delete("a")
        rig.pass(.seconds(20))
        rig.send(.change(.deleted(.lease, ObjectKey(namespace: "lbd-system", name: "lbd-bindings"))))
        rig.put(.named("new"))
        #expect(rig.address(of: "new") == "192.168.1.240")
    }

    @Test func aLaterLeaderLoadsTheHistoryFromTheLease() {
        var rig = Rig()
        rig.send(.pools(Rig.pool, from: .file))
        rig.putLease("lbd-bindings") {
            $0.addresses = "192.168.1.245 default/web 5,nonsense,192.168.1.240 default/api 9"
        }
        rig.sync()
        rig.pass(.seconds(1))
        for name in ["new", "web", "api"] { rig.put(.named(name)) }
        #expect(
            ["new", "web", "api"].map { rig.address(of: $0) } == ["192.168.1.241", "192.168.1.245", "192.168.1.240"])
    }

    /// The whole cluster was off, and k3s's ServiceLB overwrote the statuses before any daemon saw them.
    @Test func theNodesSavedStateIsAddedToTheHistory() {
        let saved = Saved(remembered: [address(245): [.named("web")], address(246): [.named("api")]])
        let services = [Service.named("web", ingress: ["192.168.1.11"]), .named("api", ingress: ["192.168.1.247"])]
        var rig = Rig.leader(services: services, saved: saved)
        #expect(rig.address(of: "web") == "192.168.1.245")
        #expect(rig.address(of: "api") == "192.168.1.247", "it has another now")
        rig.pass(.seconds(20))
        #expect(rig.lease("lbd-bindings") == nil)
    }

    @Test func theTextFormRoundTripsAndSkipsInvalidEntries() {
        var bindings = AddressHistory()
        bindings.recordRelease(of: address(1), by: .named("a"))
        bindings.ageAndExpireEntries(byHours: 6)
        bindings.recordRelease(of: address(2), by: .named("b"))
        #expect(bindings.text == "192.168.1.2 default/b 0,192.168.1.1 default/a 6")
        var copy = AddressHistory()
        copy.merge(
            AddressHistory.parseEntries(from: bindings.text + ",192.168.1.3 c 1,192.168.1.4 default/d -1,,x y z"))
        #expect(copy == bindings)
        #expect(
            AddressHistory.parseEntries(from: "192.168.1.3 default/c 1 more").map(\.service) == [.named("c")],
            "a newer daemon's")
    }

    @Test func entriesExpireAfterAMonthAndTheHistoryIsBounded() {
        var bindings = AddressHistory()
        bindings.recordRelease(of: address(1), by: .named("a"))
        for _ in 0..<120 { bindings.ageAndExpireEntries(byHours: 6) }
        #expect(bindings.contains(address(1)))
        bindings.ageAndExpireEntries(byHours: 6)
        #expect(!bindings.contains(address(1)) && bindings.forgotten == [address(1)])
        for number in 0..<2_000 {
            bindings.recordRelease(
                of: IPAddress(.ipv4, rawValue: UInt128(number)), by: .named(String(repeating: "x", count: 250)))
        }
        #expect(bindings.all.count == 1_024 && bindings.forgotten.count == 977)
        #expect(bindings.text.utf8.count < 131_073)
        #expect(AddressHistory.parseEntries(from: bindings.text).last?.address == IPAddress(.ipv4, rawValue: 1_999))
    }
}

import KubeWatch
import Testing
import Wire

@testable import Balancer

/// Services with one key get one address, whatever else is free.
extension SharingTests {
    private static let key = ["metallb.io/allow-shared-ip": "dns"]

    private func reasons(in rig: Rig) -> [String] { rig.events.filter { $0.reason == "NotShared" }.map(\.message) }

    @Test(arguments: [true, false]) func aLowerAddressThatBecomesFreeDoesNotSeparateSharers(isNewPool: Bool) {
        var rig = Rig.leader(services: [.named("tcp", port: 53, annotations: Self.key)])
        var pools = Rig.pools("192.168.1.230-192.168.1.250")
        if isNewPool {
            pools.pools = Rig.pools("192.168.1.230-192.168.1.239").pools + Rig.pool.pools
            pools.pools[0].name = "new"
        }
        rig.send(.pools(pools, from: .file))
        rig.put(.named("udp", port: 54, annotations: Self.key))
        #expect(rig.address(of: "udp") == "192.168.1.240" && reasons(in: rig) == [])
    }

    @Test func sharingTakesPrecedenceOverAPreviousAddress() {
        var rig = Rig.leader(services: [.named("udp")])
        rig.delete("udp")
        rig.put(.named("tcp", port: 53, annotations: Self.key))
        rig.put(.named("udp", port: 54, annotations: Self.key))
        #expect(rig.address(of: "tcp") == "192.168.1.241" && rig.address(of: "udp") == "192.168.1.241")
    }

    @Test(arguments: [true, false]) func aSharerWaitsForTheProbeOfTheOthersAddress(isFree: Bool) throws {
        var rig = Rig.leader()
        rig.answersProbes = false
        rig.send(.pools(Rig.pools("192.168.1.240-192.168.1.251"), from: .file))
        rig.put(.named("tcp", port: 53, address: "192.168.1.251", annotations: Self.key))
        rig.put(.named("udp", port: 54, annotations: Self.key))
        #expect(rig.address(of: "udp") == nil)
        if isFree {
            rig.send(.probed([.free(ScopedAddress(try #require(IPAddress("192.168.1.251")), on: 2))]))
        } else {
            rig.delete("tcp")
        }
        #expect(rig.address(of: "udp") == (isFree ? "192.168.1.251" : "192.168.1.240"))
    }

    @Test func sharersLeaveANodesAddressTogether() {
        let services = [("tcp", UInt16(53)), ("udp", 54)].map { name, port in
            Service.named(name, port: port, ingress: ["192.168.1.11"], annotations: Self.key)
        }
        let rig = Rig.leader(pools: Rig.pools("192.168.1.11-192.168.1.20"), services: services)
        #expect(rig.address(of: "tcp") == "192.168.1.12" && rig.address(of: "udp") == "192.168.1.12")
    }

    @Test func anEventSaysWhyServicesWithOneKeyHaveTwoAddresses() {
        var rig = Rig.leader(services: [.named("a", annotations: Self.key), .named("late", port: 81)])
        rig.change("late") { $0.annotations.merge(Self.key) { $1 } }
        rig.delete("late")
        rig.put(.named("b", annotations: Self.key))
        let beginning = "\"default/a\" has the same sharing key, but its address 192.168.1.241 is not shared"
        let end = "request it with the annotation metallb.io/loadBalancerIPs"
        #expect(
            reasons(in: rig) == [
                "\(beginning) (a Service keeps the address that it has): to share it, \(end)",
                "\(beginning) (both use port 80/TCP): to share it, correct that and \(end)",
            ])
    }
}

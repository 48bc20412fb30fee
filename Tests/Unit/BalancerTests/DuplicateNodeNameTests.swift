import KubeWatch
import SWIM
import Testing
import Wire

@testable import Balancer

/// Two hosts with the same node name: this one has 192.168.1.11, the other 192.168.1.13.
@Suite struct DuplicateNodeNameTests {
    private let served = IPAddress("192.168.1.240")

    /// The other host renews the node's Lease.
    private func renew(_ rig: inout Rig, number: Int) {
        rig.renew("pi1", addresses: "192.168.1.13/24,edition:9.\(number)")
    }

    /// Creates or updates the Node with this internal address.
    private func putNode(_ rig: inout Rig, _ address: String, named name: String = "pi1") {
        let node = Node(metadata: rig.meta("", name), internalAddresses: [address].compactMap { IPAddress($0) })
        rig.send(.change(.upserted(.node(node))))
    }

    private func announcing() -> Rig {
        var rig = Rig.leader(services: [.named("a", ingress: ["192.168.1.240"])])
        rig.putEndpoints("a", on: ["pi1"])
        return rig
    }

    @Test func theHostWithoutTheNodesAddressAnnouncesNothingWhileTheOtherIsAlive() {
        var rig = announcing()
        #expect(rig.announcedAddresses == [served])
        putNode(&rig, "192.168.1.13")
        #expect(rig.announcedAddresses == [served], "nobody else is there")
        rig.clear()
        renew(&rig, number: 1)
        #expect(rig.announcedAddresses == [])
        #expect(rig.directives.contains(.withdraw(true)))
        #expect(rig.records.contains(.nameTaken))
        putNode(&rig, "192.168.1.11", named: "strawberry")
        #expect(
            rig.status?.hasPrefix(
                "the node \"pi1\" is another host, at 192.168.1.13, so this one announces nothing: "
                    + "set `node` in lbd.yaml to "
                    + "\"strawberry\", the Node with this host's address") == true)
        for number in 2...6 {
            rig.pass(.seconds(10))
            renew(&rig, number: number)
        }
        #expect(rig.lease("lbd-node-pi1")?.addresses == "192.168.1.13/24,edition:9.6", "it is the other's")
        rig.clear()
        rig.pass(.seconds(39))
        #expect(!rig.directives.contains(.withdraw(false)))
        rig.pass(.seconds(45))
        #expect(rig.directives.contains(.withdraw(false)))
        #expect(rig.announcedAddresses == [served])
    }

    /// A second cluster from a backup has the same secret and the same names, and each host has its own Node.
    @Test func aDuplicateNameMayComeFromAnotherCluster() throws {
        let secret = ObjectKey(namespace: "metallb-system", name: "memberlist")
        var rig = Rig.leader(Settings(nodeName: "pi1", installationID: "a", gossipSecret: secret))
        putNode(&rig, "192.168.1.11")
        let other = SocketAddress(try #require(IPAddress("192.168.1.13")), port: 7946)
        func isTold() -> Bool {
            rig.node.overview(at: rig.now).problems.contains {
                $0.contains("delete the Secret metallb-system/memberlist in one of the clusters")
            }
        }
        #expect(!isTold())
        rig.send(.gossip(.nameTaken(by: other)))
        #expect(isTold())
        rig.pass(.seconds(90))
        #expect(!isTold())
    }

    /// Neither host has the Node's address, as behind NAT. Only a host that writes the same Lease is in this cluster.
    @Test func aHostOfAnotherClusterDoesNotGetTheName() throws {
        var rig = announcing()
        putNode(&rig, "203.0.113.1")
        rig.send(.gossip(.nameTaken(by: try #require(SocketAddress("192.168.1.10:7946")))))
        #expect(rig.announcedAddresses == [served])
        rig.renew("pi1", addresses: "192.168.1.10/24,edition:9.1")
        #expect(rig.announcedAddresses == [])
    }

    /// This host's gossip address is not its lowest address, and a third host sorts after both.
    @Test func hostsWithoutAClusterBreakTheTieByGossipAddress() throws {
        var rig = Rig(Settings(nodeName: "pi1", installationID: "a", hasCluster: false))
        rig.send(.gossip(.changed(.init(name: "pi1", listeningAt: try #require(SocketAddress("192.168.1.30:7946"))))))
        for _ in 0..<30 {
            for other in ["192.168.1.20:7946", "192.168.1.40:7946"] {
                rig.send(.gossip(.nameTaken(by: try #require(SocketAddress(other)))))
                #expect(rig.node.state.lifecycle.hasDuplicateName)
            }
            rig.pass(.seconds(5))
        }
        #expect(rig.node.duplicateNameProblem?.hasPrefix("another host, at 192.168.1.20, already has the name") == true)
        #expect(rig.records.count { $0 == .nameTaken } <= 5)
    }

    @Test func theHostWithTheNodesAddressKeepsAnnouncing() {
        var rig = announcing()
        putNode(&rig, "192.168.1.11")
        for number in 1...3 {
            renew(&rig, number: number)
            rig.pass(.seconds(10))
        }
        #expect(rig.announcedAddresses == [served])
        #expect(!rig.directives.contains(.withdraw(true)))
    }

    /// The existing Lease may be this host's own, from before its address changed.
    @Test(arguments: [false, true]) func aStartingDaemonWaitsToSeeIfAnotherHostRenewsItsLease(isRenewed: Bool) {
        var rig = Rig()
        rig.send(.pools(Rig.pool, from: .file))
        rig.put(.named("a", ingress: ["192.168.1.240"]))
        rig.putEndpoints("a", on: ["pi1"])
        renew(&rig, number: 1)
        rig.sync()
        rig.pass(.seconds(8))
        #expect(!rig.node.state.lifecycle.isCurrent)
        if isRenewed {
            putNode(&rig, "192.168.1.13")
            renew(&rig, number: 2)
        }
        rig.pass(.seconds(20))
        #expect(rig.node.state.lifecycle.isCurrent == !isRenewed)
        #expect(rig.announcedAddresses == (isRenewed ? [] : [served]))
    }

    @Test func stoppingDoesNotDeleteTheOtherHostsLease() {
        var rig = announcing()
        putNode(&rig, "192.168.1.13")
        renew(&rig, number: 1)
        rig.send(.stop)
        rig.pass(.seconds(5))
        #expect(rig.lease("lbd-node-pi1") != nil)
        #expect(rig.directives.last == .exit)
    }
}

import KubeWatch
import Testing
import Wire

@testable import Balancer

/// Two hosts that go by one node's name: this one has 192.168.1.11, the other 192.168.1.13.
@Suite struct NamesakeTests {
    private let served = IPAddress("192.168.1.240")

    /// The other renews the Lease of the node.
    private func renew(_ rig: inout Rig, number: Int) {
        rig.renew("pi1", addresses: "192.168.1.13/24,edition:9.\(number)")
    }

    /// The Node has this address.
    private func putNode(_ rig: inout Rig, _ address: String, named name: String = "pi1") {
        let node = Node(metadata: rig.meta("", name), internalAddresses: [address].compactMap { IPAddress($0) })
        rig.send(.change(.upserted(.node(node))))
    }

    private func announcing() -> Rig {
        var rig = Rig.leader(services: [.named("a", ingress: ["192.168.1.240"])])
        rig.putEndpoints("a", on: ["pi1"])
        return rig
    }

    @Test func theOneWithoutTheNodesAddressStaysOutWhileTheOtherLives() {
        var rig = announcing()
        #expect(rig.answered == [served])
        putNode(&rig, "192.168.1.13")
        #expect(rig.answered == [served], "nobody else is there")
        rig.clear()
        renew(&rig, number: 1)
        #expect(rig.answered == [])
        #expect(rig.directives.contains(.withdraw(true)))
        #expect(rig.records.contains(.nameTaken))
        putNode(&rig, "192.168.1.11", named: "strawberry")
        #expect(
            rig.status?.hasPrefix(
                "the node \"pi1\" is another host, at 192.168.1.13, so this one announces nothing: set `node` in lbd.yaml to "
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
        #expect(rig.answered == [served])
    }

    /// A second cluster from a backup has the same secret and the same names, and each host has its own Node.
    @Test func aNamesakeThatNeverStepsAsideIsOfAnotherCluster() throws {
        let secret = ObjectKey(namespace: "metallb-system", name: "memberlist")
        var rig = Rig.leader(Settings(nodeName: "pi1", installationID: "a", gossipSecret: secret))
        putNode(&rig, "192.168.1.11")
        let other = SocketAddress(try #require(IPAddress("192.168.1.13")), port: 7946)
        func isTold() -> Bool {
            rig.node.overview(at: rig.now).problems.contains {
                $0.contains("Delete the Secret metallb-system/memberlist in one of the clusters")
            }
        }
        for _ in 0..<6 {
            #expect(!isTold())
            rig.send(.gossip(.nameTaken(by: other)))
            rig.pass(.seconds(10))
        }
        rig.send(.gossip(.nameTaken(by: other)))
        #expect(isTold())
        rig.pass(.seconds(90))
        #expect(!isTold())
    }

    @Test func theOneWithTheNodesAddressGoesOn() {
        var rig = announcing()
        putNode(&rig, "192.168.1.11")
        for number in 1...3 {
            renew(&rig, number: number)
            rig.pass(.seconds(10))
        }
        #expect(rig.answered == [served])
        #expect(!rig.directives.contains(.withdraw(true)))
    }

    /// What it finds may also be its own, from before it got another address.
    @Test(arguments: [false, true]) func whoBeginsWaitsWhetherTheLeaseIsRenewed(isRenewed: Bool) {
        var rig = Rig()
        rig.send(.pools(Rig.pool, from: .file))
        rig.put(.named("a", ingress: ["192.168.1.240"]))
        rig.putEndpoints("a", on: ["pi1"])
        renew(&rig, number: 1)
        rig.sync()
        rig.pass(.seconds(8))
        #expect(!rig.node.knowledge.isCurrent)
        if isRenewed {
            putNode(&rig, "192.168.1.13")
            renew(&rig, number: 2)
        }
        rig.pass(.seconds(20))
        #expect(rig.node.knowledge.isCurrent == !isRenewed)
        #expect(rig.answered == (isRenewed ? [] : [served]))
    }

    @Test func aStopLeavesTheLeaseToTheOther() {
        var rig = announcing()
        putNode(&rig, "192.168.1.13")
        renew(&rig, number: 1)
        rig.send(.stop)
        rig.pass(.seconds(5))
        #expect(rig.lease("lbd-node-pi1") != nil)
        #expect(rig.directives.last == .exit)
    }
}

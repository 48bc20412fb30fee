import KubeWatch
import Testing
import Wire

@testable import Balancer
@testable import Membership

/// etcd is restored from a backup: the server's resourceVersions go back.
@Suite struct RestoreTests {
    /// A leader whose Service "a" has 192.168.1.240, and which knows of pi2; then the server is restored.
    private func restored() -> Rig {
        var rig = Rig.leader(services: [.named("a")])
        rig.renew("pi2")
        rig.restore(to: 10)
        return rig
    }

    @Test func objectsFromARestoredServerReplaceTheCachedOnes() {
        var rig = restored()
        rig.change("a") { service in
            service.ingress = []
            service.loadBalancerIP = "192.168.1.245"
        }
        rig.send(.change(.synced(.service)))
        #expect(rig.address(of: "a") == "192.168.1.245")
        rig.renew("pi2", addresses: "192.168.1.99/24")
        #expect(rig.node.nodes.daemonLeases.alive["pi2"]?.prefixes.map(\.description) == ["192.168.1.99/24"])
    }

    /// A list and a watch, or the answer to a write and a watch, may still overtake each other.
    @Test func withinOneHistoryTheOlderCopyIsIgnored() throws {
        var rig = restored()
        rig.change("a") { $0.annotations["metallb.io/note"] = "1" }
        let older = try #require(rig.services[.named("a")])
        rig.change("a") { $0.annotations["metallb.io/note"] = "2" }
        rig.send(.change(.upserted(.service(older))))
        #expect(rig.node.state.cluster.services[.named("a")]?.annotations["metallb.io/note"] == "2")
    }

    @Test func theLeaderLeaseFromTheBackupIsRespected() {
        var rig = restored()
        rig.putLease("lbd-controller") { $0.holderIdentity = "pi3_c" }
        #expect(!rig.isLeader)
        rig.pass(.seconds(25))
        #expect(rig.isLeader, "it does not renew its Lease")
    }

    /// Of two Services with one address, the one that had it before the restore is the first assignee, though its
    /// version is higher.
    @Test func theServiceThatHadAnAddressBeforeTheRestoreKeepsIt() {
        var rig = restored()
        rig.put(.named("b", ingress: ["192.168.1.240"]))
        // "a" may be gone since the restore: the list is to show that.
        #expect(rig.address(of: "b") == "192.168.1.240")
        rig.send(.change(.synced(.service)))
        #expect(rig.address(of: "a") == "192.168.1.240")
        #expect(rig.address(of: "b") == "192.168.1.241")
    }

    /// The watch shows nothing that would explain the conflicts.
    @Test func leasesWhoseWritesEndInConflictsAreListed() {
        var rig = Rig.leader()
        rig.answersLeases = false
        rig.clear()
        var lists: [WriteID] = []
        for _ in 0..<9 where lists.isEmpty {
            rig.pass(.seconds(1))
            let writes = rig.writes { $0.lease != nil }
            lists = rig.writes { $0 == .relist(.lease) }
            rig.clear()
            for id in writes { rig.send(.wrote(id, .conflict)) }
        }
        #expect(lists.count == 1)
    }
}

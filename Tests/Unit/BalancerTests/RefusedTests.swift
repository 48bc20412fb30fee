import KubeWatch
import Testing
import Wire

@testable import Balancer
@testable import ClusterState
@testable import Membership

/// A namespace or a Role was deleted, so the API server refuses a part of what lbd needs.
@Suite struct RefusedTests {
    private static let address = IPAddress.v4(IPv4Address(rawValue: 0xC0A8_01F0))
    private static let ownLease = ObjectKey(namespace: "lbd-system", name: "lbd-node-pi1")

    /// A daemon that starts while the `refused` kinds may not be read. The Service "a" has an address.
    private func rig(refused: Set<Kind>, pools: Pools? = Rig.pool, answersLeases: Bool = true) -> Rig {
        var rig = Rig(saved: Saved(remembered: [Self.address: [.named("a")]]))
        rig.answersLeases = answersLeases
        if let pools { rig.send(.pools(pools, from: .file)) }
        if !refused.contains(.service) {
            rig.put(.named("a", ingress: ["192.168.1.240"]))
            rig.putEndpoints("a", on: ["pi1"])
            rig.send(.change(.upserted(.node(Node(metadata: rig.meta("", "pi1"))))))
        }
        for kind in Cluster.neededKinds.sorted() + [.pod] {
            rig.send(.change(refused.contains(kind) ? .forbidden(kind, message: "no") : .synced(kind)))
        }
        return rig
    }

    private func refuseLeases(_ rig: inout Rig) {
        for id in rig.writes({ $0.lease != nil }) { rig.send(.wrote(id, .forbidden(message: "no"))) }
    }

    @Test func theMirrorIsUsedIfConfigMapsAreForbidden() {
        var rig = rig(refused: [.configMap, .pod])
        rig.pass(.seconds(5))
        #expect(rig.claims.isEmpty && !rig.isLeader, "a server that has just started refuses for a moment")
        rig.pass(.seconds(3))
        rig.put(.named("b"))
        #expect(rig.announcedAddresses == [Self.address] && rig.address(of: "b") == "192.168.1.241")
        #expect(rig.status?.hasPrefix("cannot read ConfigMaps: no; grant lbd its RBAC permissions") == true)
    }

    /// The other nodes would leave addresses to it that it does not announce.
    @Test func aNodeWithoutAMirrorDoesNotParticipate() {
        var rig = rig(refused: [.configMap, .pod], pools: nil)
        rig.pass(.seconds(60))
        #expect(rig.leases.isEmpty && rig.node.nodes.memberTable.publishedMetadata?.isParticipating == false)
    }

    @Test func gossipIsUsedIfLeasesAreForbidden() {
        var rig = rig(refused: [.lease])
        rig.pass(.seconds(8))
        #expect(
            rig.announcedAddresses == [Self.address] && rig.leases.isEmpty
                && rig.node.state.cluster.preventsLeaderElection)
        rig.send(.change(.synced(.lease)))
        rig.pass(.seconds(2))
        #expect(rig.isLeader && rig.lease("lbd-node-pi1") != nil && !rig.node.state.cluster.preventsLeaderElection)
        #expect(rig.releases.isEmpty)
    }

    @Test(arguments: [true, false]) func refusalsOfRareWritesEndWhenAPermissionIsBack(isRead: Bool) {
        var refusals = APIRefusals(Settings(nodeName: "pi1", installationID: "a"))
        for errand in [RequestPurpose.event, .controllerLease, .secret, .resourceStatus(of: nil), .status(.named("a"))]
        {
            refusals.recordOrClearWriteRefusal(errand, .forbidden(message: "no"), at: .zero)
        }
        refusals.clearReadRefusal(of: .node, at: .zero)
        refusals.recordOrClearWriteRefusal(.nodeLease, .done(nil), at: .zero)
        #expect(refusals.nextDeadline != nil, "these were never refused")
        if isRead {
            refusals.recordReadForbidden(.node, message: "no", at: .zero)
            refusals.clearReadRefusal(of: .node, at: .zero)
        } else {
            refusals.recordOrClearWriteRefusal(.nodeLease, .forbidden(message: "no"), at: .zero)
            refusals.recordOrClearWriteRefusal(.nodeLease, .done(nil), at: .zero)
        }
        #expect(refusals.nextDeadline == nil)
    }

    @Test func aNodeThatMayNotCreateItsLeaseAnnounces() {
        var rig = rig(refused: [], answersLeases: false)
        rig.pass(.seconds(1))
        refuseLeases(&rig)
        rig.pass(.seconds(2))
        #expect(rig.announcedAddresses == [Self.address] && rig.node.state.cluster.preventsLeaderElection)
    }

    @Test func aLeaseThatIsDeletedForGoodReleasesNothing() {
        var rig = rig(refused: [])
        rig.pass(.seconds(2))
        rig.answersLeases = false
        rig.send(.change(.deleted(.lease, Self.ownLease)))
        refuseLeases(&rig)
        rig.pass(.seconds(60))
        #expect(rig.announcedAddresses == [Self.address] && rig.releases.isEmpty)
    }

    @Test func theSavedStateIsServedIfServicesAreForbidden() {
        var rig = rig(refused: Cluster.essentialKinds)
        rig.pass(.seconds(600))
        #expect(rig.announcedAddresses == [Self.address] && rig.node.state.cluster.preventsLeaderElection)
        #expect(rig.status?.contains("the last known state: the API server has refused access") == true)
    }

    /// Each kind is listed again after a pause of its own.
    @Test func restoringPermissionsCausesNoNewErrors() {
        var rig = rig(refused: [])
        for kind in Kind.custom { rig.send(.change(.forbidden(kind, message: "no"))) }
        rig.pass(.seconds(60))
        rig.clear()
        for kind in Kind.custom {
            rig.send(.change(.synced(kind)))
            rig.pass(.seconds(2))
        }
        #expect(!rig.records.contains(.resourcesNotRead))
    }

    @Test func anUnreachableServerAfterARefusalPreventsLeaderElection() {
        var rig = rig(refused: [.configMap])
        #expect(!rig.node.state.cluster.preventsLeaderElection)
        for kind in Cluster.essentialKinds.union([.lease]) { rig.send(.change(.interrupted(kind, reason: "gone"))) }
        #expect(rig.node.state.cluster.preventsLeaderElection)
    }
}

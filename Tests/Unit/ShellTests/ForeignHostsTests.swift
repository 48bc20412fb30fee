import KubeWatch
import Testing
import Wire

@testable import Shell

/// The node "b" is at 10.0.0.2, and its daemon has the number 7. A host at 10.0.0.9 uses its name.
@Suite struct ForeignHostsTests {
    private let other = IPAddress.v4(IPv4Address(rawValue: 0x0A00_0009))
    private let key = ObjectKey(namespace: "lbd-system", name: "lbd-node-b")

    private func at(_ seconds: Int) -> Instant { Instant.zero.advanced(by: .seconds(seconds)) }

    @discardableResult
    private func renew(
        _ outsiders: inout ForeignHosts, at seconds: Int, _ text: String = "10.0.0.2/24,edition:7.1"
    ) -> [IPAddress: String] {
        var lease = Lease(metadata: ObjectMeta(key: key))
        lease.addresses = text
        lease.renewTime = "\(seconds)"
        return outsiders.recordChangeAndUnblockHosts(.upserted(.lease(lease)), at: at(seconds))
    }

    private func blockingOtherHost() -> ForeignHosts {
        var outsiders = ForeignHosts(kept: [:])
        renew(&outsiders, at: 0)
        outsiders.recordNodeNameClaim("b", daemon: 8, at: other, now: at(1))
        return outsiders
    }

    @Test func withoutALeaseEveryHostIsAdmitted() {
        var outsiders = ForeignHosts(kept: [:])
        outsiders.recordNodeNameClaim("b", daemon: 8, at: other, now: .zero)
        #expect(!outsiders.isBlocked(other, at: .zero))
    }

    @Test func aHostWithTheNameOfALiveNodeStaysBlocked() {
        var outsiders = blockingOtherHost()
        #expect(outsiders.isBlocked(other, at: at(1)))
        renew(&outsiders, at: 10)
        outsiders.recordNodeNameClaim("b", daemon: 8, at: other, now: at(11))
        _ = outsiders.recordChangeAndUnblockHosts(.deleted(.lease, key), at: at(12))
        #expect(outsiders.isBlocked(other, at: at(1_000)))
        #expect(ForeignHosts(kept: outsiders.kept).isBlocked(other, at: .zero))
    }

    /// The old daemon's last renewal arrives late, and the new daemon does not reach the API server.
    @Test func aNodeAtANewAddressIsAdmittedWhenTheRenewalsEnd() {
        var outsiders = blockingOtherHost()
        renew(&outsiders, at: 2)
        outsiders.recordNodeNameClaim("b", daemon: 8, at: other, now: at(16))
        #expect(outsiders.isBlocked(other, at: at(16)))
        #expect(!outsiders.isBlocked(other, at: at(17)))
        #expect(outsiders.kept == [:])
    }

    @Test func anAddressOfALeaseOrNodeIsAdmitted() {
        var outsiders = ForeignHosts(kept: [other: "b"])
        #expect(renew(&outsiders, at: 0, "10.0.0.9/24,edition:8.1") == [other: "b"])
        #expect(!outsiders.isBlocked(other, at: .zero))
        outsiders = blockingOtherHost()
        let node = Node(metadata: ObjectMeta(key: ObjectKey(namespace: "", name: "b")), internalAddresses: [other])
        #expect(outsiders.recordChangeAndUnblockHosts(.upserted(.node(node)), at: at(2)) == [other: "b"])
        outsiders.recordNodeNameClaim("b", daemon: nil, at: other, now: at(2))
        #expect(!outsiders.isBlocked(other, at: at(2)))
    }

    /// The daemon sends from an interface that its Lease does not list, also after a restart.
    @Test func theDaemonOfTheLeaseMayHaveAnyAddress() {
        var outsiders = blockingOtherHost()
        outsiders.recordNodeNameClaim("b", daemon: 7, at: other, now: at(2))
        renew(&outsiders, at: 10)
        outsiders.recordNodeNameClaim("b", daemon: 8, at: other, now: at(11))
        #expect(!outsiders.isBlocked(other, at: at(11)))
        // That was the Lease from the backup.
        renew(&outsiders, at: 20, "10.0.0.3/24,edition:9.1")
        outsiders.recordNodeNameClaim("b", daemon: 7, at: other, now: at(21))
        #expect(outsiders.isBlocked(other, at: at(21)))
    }

    @Test func aRenamedHostIsAdmitted() {
        var outsiders = ForeignHosts(kept: [other: "b"])
        outsiders.recordNodeNameClaim("c", daemon: 8, at: other, now: .zero)
        #expect(!outsiders.isBlocked(other, at: .zero))
    }

    @Test func blockedHostsAreSavedInTheFile() {
        let text = #"{"outsiders":{"10.0.0.9":"b","nowhere":"c"},"peers":{},"secrets":[]}"#
        let kept = SavedGossipState(Array(text.utf8))
        #expect(kept?.outsiders == [other: "b"])
        #expect(kept.flatMap { SavedGossipState($0.encoded) } == kept)
    }
}

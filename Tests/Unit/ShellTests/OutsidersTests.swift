import KubeWatch
import Testing
import Wire

@testable import Shell

/// The node "b" is at 10.0.0.2, and its daemon has the number 7. A host at 10.0.0.9 uses its name.
@Suite struct OutsidersTests {
    private let other = IPAddress.v4(IPv4Address(rawValue: 0x0A00_0009))
    private let key = ObjectKey(namespace: "lbd-system", name: "lbd-node-b")

    private func at(_ seconds: Int) -> Instant { Instant.zero.advanced(by: .seconds(seconds)) }

    @discardableResult
    private func renew(
        _ outsiders: inout Outsiders, at seconds: Int, _ text: String = "10.0.0.2/24,edition:7.1"
    ) -> [IPAddress: String] {
        var lease = Lease(metadata: ObjectMeta(key: key))
        lease.addresses = text
        lease.renewTime = "\(seconds)"
        return outsiders.follow(.upserted(.lease(lease)), at: at(seconds))
    }

    private func refusing() -> Outsiders {
        var outsiders = Outsiders(kept: [:])
        renew(&outsiders, at: 0)
        outsiders.hear("b", daemon: 8, at: other, now: at(1))
        return outsiders
    }

    @Test func withoutALeaseEveryHostIsAdmitted() {
        var outsiders = Outsiders(kept: [:])
        outsiders.hear("b", daemon: 8, at: other, now: .zero)
        #expect(!outsiders.includes(other, at: .zero))
    }

    @Test func aHostWithTheNameOfALiveNodeStaysBlocked() {
        var outsiders = refusing()
        #expect(outsiders.includes(other, at: at(1)))
        renew(&outsiders, at: 10)
        outsiders.hear("b", daemon: 8, at: other, now: at(11))
        _ = outsiders.follow(.deleted(.lease, key), at: at(12))
        #expect(outsiders.includes(other, at: at(1_000)))
        #expect(Outsiders(kept: outsiders.kept).includes(other, at: .zero))
    }

    /// The old daemon's last renewal arrives late, and the new daemon does not reach the API server.
    @Test func aNodeAtANewAddressIsAdmittedWhenTheRenewalsEnd() {
        var outsiders = refusing()
        renew(&outsiders, at: 2)
        outsiders.hear("b", daemon: 8, at: other, now: at(16))
        #expect(outsiders.includes(other, at: at(16)))
        #expect(!outsiders.includes(other, at: at(17)))
        #expect(outsiders.kept == [:])
    }

    @Test func anAddressOfALeaseOrNodeIsAdmitted() {
        var outsiders = Outsiders(kept: [other: "b"])
        #expect(renew(&outsiders, at: 0, "10.0.0.9/24,edition:8.1") == [other: "b"])
        #expect(!outsiders.includes(other, at: .zero))
        outsiders = refusing()
        let node = Node(metadata: ObjectMeta(key: ObjectKey(namespace: "", name: "b")), internalAddresses: [other])
        #expect(outsiders.follow(.upserted(.node(node)), at: at(2)) == [other: "b"])
        outsiders.hear("b", daemon: nil, at: other, now: at(2))
        #expect(!outsiders.includes(other, at: at(2)))
    }

    /// The daemon sends from an interface that its Lease does not list, also after a restart.
    @Test func theDaemonOfTheLeaseMayHaveAnyAddress() {
        var outsiders = refusing()
        outsiders.hear("b", daemon: 7, at: other, now: at(2))
        renew(&outsiders, at: 10)
        outsiders.hear("b", daemon: 8, at: other, now: at(11))
        #expect(!outsiders.includes(other, at: at(11)))
        // That was the Lease from the backup.
        renew(&outsiders, at: 20, "10.0.0.3/24,edition:9.1")
        outsiders.hear("b", daemon: 7, at: other, now: at(21))
        #expect(outsiders.includes(other, at: at(21)))
    }

    @Test func aRenamedHostIsAdmitted() {
        var outsiders = Outsiders(kept: [other: "b"])
        outsiders.hear("c", daemon: 8, at: other, now: .zero)
        #expect(!outsiders.includes(other, at: .zero))
    }

    @Test func blockedHostsAreSavedInTheFile() {
        let text = #"{"outsiders":{"10.0.0.9":"b","nowhere":"c"},"peers":{},"secrets":[]}"#
        let kept = KeptGossip(Array(text.utf8))
        #expect(kept?.outsiders == [other: "b"])
        #expect(kept.flatMap { KeptGossip($0.encoded) } == kept)
    }
}

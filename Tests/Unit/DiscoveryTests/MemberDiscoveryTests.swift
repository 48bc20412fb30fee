import Heartbeat
import KubeWatch
import Model
import NetLink
import Testing
import Wire

@testable import Discovery
@testable import SWIM

@Suite struct MemberDiscoveryTests {
    private func rendezvous(_ families: [AddressFamily] = [.ipv4]) -> MemberDiscovery {
        MemberDiscovery(node: "a", port: 7946, families: families, remembered: [:], at: .zero)
    }

    private func link(
        _ index: UInt32, _ addresses: String..., isExcluded: Bool = false, isWireless: Bool = false
    ) -> Link {
        Link(
            Interface(
                index: index, name: "eth\(index)", macAddress: nil, isUp: true,
                addresses: addresses.compactMap { Prefix($0) }),
            isExcluded: isExcluded, isWireless: isWireless)
    }

    private func daemon(_ name: String, _ address: SocketAddress) -> Member {
        Member(name: name, address: address, metadata: Member.mark + [1], status: .alive)
    }

    private func node(_ name: String, at address: String) -> Change {
        let metadata = ObjectMeta(key: ObjectKey(namespace: "", name: name))
        return .upserted(.node(Node(metadata: metadata, internalAddresses: [IPAddress(address)].compactMap { $0 })))
    }

    private let b = SocketAddress(.v4(IPv4Address(rawValue: 0x0A00_0002)), port: 7946)
    private let c = SocketAddress(.v4(IPv4Address(rawValue: 0x0A00_0003)), port: 7946)

    @Test func aJoinIsSentOnlyWhenTheSeedsChange() {
        var rendezvous = rendezvous()
        #expect(rendezvous.refreshSeedsAndMakeJoinEvent() == .join([]))
        #expect(rendezvous.recordPeerAddresses(fromClusterChange: node("b", at: "10.0.0.2")) == .join([b]))
        #expect(rendezvous.recordPeerAddresses(fromClusterChange: node("b", at: "10.0.0.2")) == nil)
        #expect(
            rendezvous.recordPeerAddresses(fromClusterChange: node("a", at: "10.0.0.1")) == nil,
            "this node does not look for itself")
        #expect(rendezvous.recordMemberChange(.changed(daemon("b", b)), at: .zero) == .join([]), "it is found")
        #expect(rendezvous.recordSenderAddress("c", at: c) == .join([c]))
        #expect(rendezvous.recordSenderAddress("c", at: c) == nil)
        #expect(rendezvous.refreshSeedsAndMakeJoinEvent() == .join([c]), "a new port is told all")
    }

    /// A speaker only looks for other speakers, and would take every address.
    @Test func aSpeakerThatStartsIsContactedAtOnce() {
        var rendezvous = rendezvous()
        _ = rendezvous.recordPeerAddresses(fromClusterChange: node("b", at: "10.0.0.2"))
        let metadata = ObjectMeta(key: ObjectKey(namespace: "metallb-system", name: "speaker"))
        var pod = Pod(metadata: metadata, nodeName: "b", phase: "Pending", component: .speaker)
        #expect(rendezvous.recordPeerAddresses(fromClusterChange: .upserted(.pod(pod))) == nil)
        pod.phase = "Running"
        #expect(rendezvous.recordPeerAddresses(fromClusterChange: .upserted(.pod(pod))) == .received([], from: b))
        #expect(rendezvous.recordPeerAddresses(fromClusterChange: .upserted(.pod(pod))) == nil, "once")
        _ = rendezvous.recordPeerAddresses(fromClusterChange: .deleted(.pod, metadata.key))
        #expect(rendezvous.recordPeerAddresses(fromClusterChange: .upserted(.pod(pod))) == .received([], from: b))
    }

    @Test func aNewPortGetsTheCachedGossipState() {
        var rendezvous = rendezvous()
        #expect(rendezvous.ownMetadataAndStateEvents() == [.userState([])])
        rendezvous.cacheOwnGossipState(from: .metadata([1]))
        rendezvous.cacheOwnGossipState(from: .userState([2]))
        rendezvous.cacheOwnGossipState(from: .leave)
        #expect(rendezvous.ownMetadataAndStateEvents() == [.metadata([1]), .userState([2])])
    }

    @Test func heartbeatsGoByMulticastWhereThatReachesAll() {
        var rendezvous = rendezvous()
        _ = rendezvous.recordMemberChange(.changed(daemon("b", b)), at: .zero)
        rendezvous.recordOwnAddressesAndLinks([link(1, "10.0.0.1/24"), link(2, "10.0.1.1/24", isWireless: true)])
        rendezvous.heartbeatInterfaces = [1]
        #expect(rendezvous.destinations(for: .network, at: .zero) == [.links([1])])
        #expect(rendezvous.destinations(for: .unreached("b"), at: .zero) == [.member(b)])
        rendezvous.heartbeatInterfaces = [1, 2]
        #expect(rendezvous.destinations(for: .network, at: .zero) == [.links([1]), .member(b)])
        #expect(rendezvous.destinations(for: .unreached("b"), at: .zero) == [], "it gets its own for the network")
    }

    /// The multicast group is an IPv4 address.
    @Test func heartbeatsGoByUnicastWhereMembersMayHaveOnlyIPv6() {
        var rendezvous = rendezvous([.ipv4, .ipv6])
        _ = rendezvous.recordMemberChange(.changed(daemon("b", b)), at: .zero)
        rendezvous.recordOwnAddressesAndLinks([link(1, "10.0.0.1/24", "fd00::1/64")])
        rendezvous.heartbeatInterfaces = [1]
        #expect(rendezvous.destinations(for: .network, at: .zero) == [.links([]), .member(b)])
    }

    @Test func messagesGoToOneOrToAll() {
        var rendezvous = rendezvous()
        _ = rendezvous.recordMemberChange(.changed(daemon("b", b)), at: .zero)
        _ = rendezvous.recordMemberChange(.changed(daemon("c", c)), at: .zero)
        #expect(rendezvous.destinations(for: .group, at: .zero) == [.member(b), .member(c)])
        #expect(rendezvous.destinations(for: .member("c"), at: .zero) == [.member(c)])
        #expect(rendezvous.destinations(for: .member("d"), at: .zero) == [])
    }

    /// Also one that joins later; MetalLB's speakers know no clients.
    @Test func eachDaemonIsAskedForItsClientsOnce() {
        var rendezvous = rendezvous()
        _ = rendezvous.recordMemberChange(.changed(daemon("b", b)), at: .zero)
        #expect(rendezvous.markAndReturnUnaskedDaemons() == [b])
        _ = rendezvous.recordMemberChange(.changed(daemon("c", c)), at: .zero)
        let speaker = SocketAddress(.v4(IPv4Address(rawValue: 0x0A00_0004)), port: 7946)
        _ = rendezvous.recordMemberChange(
            .changed(Member(name: "d", address: speaker, metadata: [], status: .alive)), at: .zero)
        #expect(rendezvous.markAndReturnUnaskedDaemons() == [c])
        #expect(rendezvous.markAndReturnUnaskedDaemons() == [])
    }

    @Test func heartbeatsAreReceivedOnUsableLinksOnly() {
        var rendezvous = rendezvous()
        rendezvous.recordOwnAddressesAndLinks([
            link(1, "10.0.0.1/24"), link(2, "10.0.1.1/24", isExcluded: true), link(3),
        ])
        #expect(rendezvous.multicastInterfaces == [1])
        #expect(rendezvous.ownAddresses.map(\.description).sorted() == ["10.0.0.1", "10.0.1.1"])
    }

    /// A Lease's list of addresses may also have words.
    @Test func theAddressesOfALeaseCountAsClusterHosts() throws {
        var rendezvous = rendezvous()
        var lease = Lease(metadata: ObjectMeta(key: ObjectKey(namespace: "kube-system", name: "lbd-node-b")))
        lease.addresses = "10.0.5.2/24,new,10.0.6.2/24"
        _ = rendezvous.recordPeerAddresses(fromClusterChange: .upserted(.lease(lease)))
        #expect(rendezvous.hosts.contains(try #require(IPAddress("10.0.6.2"))))
        #expect(!rendezvous.hosts.contains(try #require(IPAddress("10.0.6.3"))))
        _ = rendezvous.recordPeerAddresses(fromClusterChange: .deleted(.lease, lease.metadata.key))
        #expect(!rendezvous.hosts.contains(try #require(IPAddress("10.0.6.2"))))
    }
}

import ARP
import Balancer
import Heartbeat
import SWIM
import Testing
import Wire

/// Code that was written against the library products of 0.6 still compiles.
@Suite struct ReleasedNameTests {
    @Test func theOldTypeNamesAreTheNewTypes() {
        let new: [Any.Type] = [
            LoadBalancer.self, BGPDirective.self, PoolsProblem.self, Overview.ShareNode.self, FailureDetector.self,
            HeartbeatPayload.self, DuplicateNameDetector.self, GossipProtocol.self, Resolver.LocalInterface.self,
        ]
        let old: any OldNames = Release06()
        #expect(old.types.map(ObjectIdentifier.init) == new.map(ObjectIdentifier.init))
    }
}

/// Lets a test reach deprecated code without a warning.
private protocol OldNames {
    var types: [Any.Type] { get }
}

private struct Release06: OldNames {
    @available(*, deprecated) var types: [Any.Type] {
        [
            Balancer.Instance.self, Balancer.Speaking.self, Balancer.PoolsMistake.self, Overview.Carrier.self,
            Heartbeat.Instance.self, Beat.self, Namesakes.self, SWIM.Instance.self, Resolver.Station.self,
        ]
    }

    /// Only has to compile.
    @available(*, deprecated) func use(
        _ detector: Heartbeat.Instance, _ names: inout Namesakes, _ announcer: inout ARP.Announcer,
        _ transports: (AnnouncerTransport, ProberTransport, ResolverTransport), _ packet: Heartbeat.Packet,
        _ address: SocketAddress, _ rng: inout PRNG
    ) {
        _ = (Balancer.Directive.exit, Balancer.Saved(), Balancer.WriteID(1), Balancer.PoolsSource.file)
        _ = (detector.unreachedMembers(at: .zero), detector.missesPackets(at: .zero))
        names.suspect(1, at: address, now: .zero)
        _ = (names.hear(packet, from: address, own: address, at: .zero), names.takeDue(at: .zero, using: &rng))
        _ = (announcer.lookDue, announcer.lookForIdleClients(at: .zero), announcer.loads(at: .zero))
        _ = (
            Filter.bearers(of: .ipv4, in: [], seekers: true), transports.0.carries(address.address, at: address.address)
        )
        _ = (transports.0.answerWaiting, transports.0.bequeath, transports.1.bequeath, transports.2.ask)
    }
}

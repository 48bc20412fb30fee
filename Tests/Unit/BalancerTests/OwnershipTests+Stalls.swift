import Heartbeat
import SWIM
import Testing
import Wire

@testable import Balancer

extension OwnershipTests {
    /// The gossip may still doubt a daemon whose heartbeats are back.
    @Test(arguments: [SWIM.Member.Status.alive, .suspect])
    func theReturnOfAStalledOwnerIsLogged(gossip: SWIM.Member.Status) {
        var rig = pair()
        let attributes = "192.168.1.12/24,grace,*02:42:00:00:00:12"
        rig.send(Group.member("pi2", incarnation: 2, attributes: attributes))
        rig.send(.heartbeat(.answering("pi2", true)))
        rig.send(.heartbeat(.overdue("pi2")))
        for case .ask(let question) in rig.networkDirectives {
            rig.send(.asked(.answered(question, by: MACAddress(rawValue: 0x0242_0000_0012))))
        }
        rig.send(.heartbeat(.silent("pi2", for: .milliseconds(214))))
        rig.send(Group.member("pi2", gossip, incarnation: 2, attributes: attributes))
        #expect(rig.records.contains(.nodeStalled) && rig.announcedAddresses == Set(Self.first))
        rig.clear()
        rig.send(.heartbeat(.heard("pi2")))
        rig.send(.heartbeat(.answering("pi2", true)))
        rig.send(Group.member("pi2", incarnation: 3, attributes: attributes))
        #expect(rig.records.filter { $0 == .nodeHeard }.count == 1)
    }
}

import Liveness
import Model
import TestClock
import Testing
import Wire

@testable import Bypass

/// pi2 loses its cable, and replies to ARP by Wi-Fi.
@Suite struct SecondLinkTests {
    private var rig = Rig {
        ($0.links, $0.daemons["pi2", default: NodeEvidence()].process) = ([Rig.cable, Rig.radio], 1)
    }

    @Test mutating func aSilentHostIsBypassedIfItsPodsAreSilentToo() {
        (rig.links, rig.podResult) = ([Rig.radio], .failed)
        rig.setDaemon(.dead)
        rig.pass(.milliseconds(1_300))
        #expect(rig.failure?.cause == .unreachable)
        rig.pass(.seconds(600))
        #expect(rig.failure?.isOverdue == true)
        rig.links = [Rig.cable, Rig.radio]
        rig.setDaemon(.alive)
        rig.pass(.seconds(3))
        #expect(rig.failure == nil)
    }

    /// The cable returns after only the radio has replied to ARP, and before the connection attempt that follows.
    @Test mutating func aCableThatIsPulledAgainIsMissedAgain() {
        (rig.links, rig.podResult) = ([Rig.radio], .failed)
        rig.setDaemon(.dead)
        rig.pass(.seconds(10))
        let count = rig.questionCount
        for _ in 0..<200 where rig.questionCount == count { rig.pass(.milliseconds(10)) }
        rig.links = [Rig.cable, Rig.radio]
        rig.setDaemon(.alive)
        rig.pass(.seconds(5))
        #expect(rig.failure == nil)
        rig.links = [Rig.radio]
        rig.setDaemon(.dead)
        rig.pass(.milliseconds(1_300))
        #expect(rig.failure?.cause == .unreachable)
    }

    @Test(arguments: [ConnectOutcome.accepted, .refused]) mutating func podsThatReplyAreKept(result: ConnectOutcome) {
        (rig.links, rig.podResult) = ([Rig.radio], result)
        rig.setDaemon(.alive, isUnplugged: true)
        rig.pass(.seconds(60))
        #expect(rig.planCount == 0)
    }

    /// Its daemon goes on by Wi-Fi. Silent pods alone could be a NetworkPolicy.
    @Test(arguments: [false, true]) mutating func connectionsAreResetOnlyIfTheAddressIsGoneToo(keepsAddress: Bool) {
        (rig.links, rig.podResult, rig.isHostUp) = ([Rig.radio], .failed, keepsAddress)
        rig.setDaemon(.alive, isUnplugged: true)
        rig.pass(.seconds(60))
        #expect(rig.failure?.cause == .unreachable && rig.hasReset == !keepsAddress)
    }

    @Test mutating func aLostRadioAndAPolicyThatDropsProbesChangeNothing() {
        (rig.links, rig.podResult) = ([Rig.cable], .failed)
        rig.setDaemon(.dead)
        rig.pass(.seconds(60))
        #expect(rig.planCount == 0 && rig.probes.count { $0 == .connect(Rig.pod) } == 1)
    }
}

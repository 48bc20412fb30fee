import Model
import Testing
import Wire

@testable import Liveness

@Suite struct HostMonitorTests {
    @Test func anOwnerKeepsItsAddressesWhileItsKernelReplies() {
        var rig = Rig()
        rig.loseHeartbeats()
        rig.pass(.seconds(14))
        #expect(rig.state == HostState(.stalled, .reachable, process: 1))
        #expect(rig.hosts.stalledOwners == ["pi2": [2: Rig.cable]])
        rig.receiveHeartbeats(of: 1)
        #expect(rig.state?.daemon == .alive && !rig.keepsAddresses)
    }

    @Test func theLimitFreesTheAddressesAndLeavesTheHostReachable() {
        var rig = Rig()
        rig.loseHeartbeats()
        rig.pass(HostMonitor.graceLimit)
        #expect(rig.state == HostState(.silent, .reachable, process: 1) && !rig.keepsAddresses)
    }

    @Test func aFailoverDoesNotWaitForTheProbe() {
        var rig = Rig()
        rig.links = []
        rig.loseHeartbeats()
        #expect(rig.state == HostState(.silent, .unknown, process: 1))
        rig.pass(.milliseconds(55))
        #expect(rig.state?.reachability == .unreachable)
    }

    @Test func aHostThatRepliedByTCPHasToDoSoAgain() {
        var rig = Rig(tcpOutcome: .accepted)
        #expect(rig.connectionCount == 1, "once while all is well")
        rig.tcpOutcome = .failed
        rig.loseHeartbeats()
        rig.pass(.seconds(1))
        #expect(rig.state == HostState(.silent, .unreachable, process: 1, isCertain: false))
        rig.tcpOutcome = .refused
        rig.pass(.seconds(1))
        #expect(rig.state == HostState(.silent, .reachable, process: 1))
    }

    @Test func aReplyByASecondLinkIsNotTakenForAnAccessPoints() {
        var rig = Rig(tcpOutcome: .accepted)
        (rig.links, rig.tcpOutcome) = ([Rig.radio], .failed)
        rig.loseHeartbeats()
        rig.pass(.seconds(2))
        #expect(rig.state == HostState(.silent, .unreachable, process: 1))
    }

    @Test func theBacklogOfAStalledDaemonIsNotFilled() {
        var rig = Rig(tcpOutcome: .accepted)
        rig.loseHeartbeats()
        rig.pass(.seconds(14))
        #expect(rig.keepsAddresses && rig.connectionCount == 2)
    }

    @Test func aDaemonThatRunsBehindANewFirewallIsReachable() {
        var rig = Rig(tcpOutcome: .accepted)
        rig.tcpOutcome = .failed
        rig.loseHeartbeats()
        rig.pass(.seconds(5))
        rig.renewLease()
        rig.pass(.seconds(4))
        #expect(rig.state == HostState(.blocked, .reachable, process: 1))
    }

    @Test(arguments: [true, false]) func aNewAddressIsToldFromASecondLink(wasThereBefore: Bool) {
        var rig = Rig()
        if wasThereBefore { rig.evidence.attributes = NodeAttributes("192.168.1.12/24,192.168.1.77/24") }
        rig.evidence.attributes = NodeAttributes("192.168.1.77/24")
        rig.pass(.seconds(1))
        #expect(rig.hosts.addressChanges["pi2"]?.new.description == (wasThereBefore ? nil : "192.168.1.77"))
        rig.loseHeartbeats()
        let asked = rig.directives.compactMap { if case .resolve(let each) = $0 { "\(each.address)" } else { nil } }
        #expect(asked.contains("192.168.1.77") == !wasThereBefore)
    }

    @Test func aReplyFromAnotherInterfaceKeepsNoAddresses() {
        var rig = Rig()
        rig.links = [Rig.radio]
        rig.loseHeartbeats()
        #expect(rig.state?.daemon == .silent)
    }

    @Test func aReplyAfterAGapDoesNotRestoreTheGracePeriod() {
        var rig = Rig()
        rig.loseHeartbeats()
        rig.links = []
        rig.pass(.milliseconds(500))
        #expect(!rig.keepsAddresses)
        rig.links = [Rig.cable]
        rig.pass(.seconds(2))
        #expect(rig.state == HostState(.silent, .reachable, process: 1))
    }

    @Test func crashesInARowShareOneLimit() {
        var rig = Rig()
        var kept: [Bool] = []
        for process: UInt64 in 2...5 {
            rig.loseHeartbeats()
            kept.append(rig.keepsAddresses)
            rig.pass(.seconds(3))
            rig.receiveHeartbeats(of: process)
            rig.pass(.seconds(3))
        }
        #expect(kept == [true, true, true, false])
        rig.pass(HostMonitor.graceLimit)
        rig.loseHeartbeats()
        #expect(rig.keepsAddresses)
    }

    @Test func aProbeThatFailsAtOnceIsNotRepeatedAtOnce() {
        var rig = Rig()
        rig.evidence.addresses = [.v4(IPv4Address(rawValue: 0x0A00_0001))]
        rig.loseHeartbeats()
        rig.pass(.seconds(2))
        #expect(rig.state?.reachability == .unreachable)
        #expect(rig.connectionCount <= 11)
    }

    @Test func thereIsNoGracePeriodBesideANodeThatWouldNotWait() {
        var rig = Rig()
        rig.waitsForOwners = false
        rig.loseHeartbeats()
        #expect(rig.state == HostState(.silent, .reachable, process: 1))
    }

    @Test(arguments: [(UInt64(1), HostState.Daemon.left), (2, .blocked)])
    func onlyANewProcessRenewsTheLeaseOfOneThatHasLeft(writer: UInt64, verdict: HostState.Daemon) {
        var rig = Rig()
        (rig.evidence.status, rig.evidence.since) = (.left, rig.now)
        rig.pass(.seconds(10))
        rig.renewLease(by: writer)
        rig.pass(.seconds(3))
        #expect(rig.state?.daemon == verdict)
    }

    @Test(arguments: [true, false], [true, false])
    func aLeaseAloneOutlastsItsHostOnlyIfThisNodeMayBeAtFault(hasGateway: Bool, mayHaveRebooted: Bool) {
        var rig = Rig()
        (rig.evidence.status, rig.evidence.attributes, rig.evidence.process) = (.unknown, nil, nil)
        rig.renewLease()
        rig.pass(.seconds(5))
        (rig.links, rig.hasGateway) = ([], hasGateway)
        rig.pass(.seconds(3))
        #expect(rig.state == HostState(.blocked, .unreachable))
        rig.pass(.seconds(2))
        #expect(rig.state?.daemon == (hasGateway ? .silent : .blocked))
        if mayHaveRebooted { rig.pass(HostState.graceTime) }
        (rig.links, rig.hasGateway) = ([Rig.cable], true)
        rig.pass(.seconds(2))
        #expect(rig.state == HostState(hasGateway && mayHaveRebooted ? .silent : .blocked, .reachable))
        rig.renewLease()
        #expect(rig.state?.isDaemonAlive == true)
    }

    @Test(arguments: [true, false]) func theSideWithTheGatewayWinsAPartition(hasGateway: Bool) {
        var rig = Rig()
        (rig.links, rig.hasGateway) = ([], hasGateway)
        rig.loseHeartbeats()
        rig.pass(.seconds(10))
        #expect(rig.hosts.lacksGateway == !hasGateway && rig.hosts.mayHaveClaimsRejected(by: "pi2") == !hasGateway)
        (rig.links, rig.hasGateway) = ([Rig.cable], true)
        rig.receiveHeartbeats(of: 1)
        #expect(rig.hosts.shouldRejectOwnershipClaims(of: "pi2") == hasGateway)
        #expect(rig.directives.contains(.resynchronize) == !hasGateway)
        rig.pass(.seconds(2))
        #expect(!rig.hosts.shouldRejectOwnershipClaims(of: "pi2") && !rig.hosts.lacksGateway)
    }
}

import Model
import Reporting
import TestStatus
import Testing
import Wire

@testable import DoctorChecks

/// What the doctor says while the API server is down or starting.
@Suite struct WithoutServerTests {
    @Test func whatNeedsTheClusterIsNotChecked() throws {
        var status = try NodeStatus(json: NodeStatus.busyJSON)
        (status.servicesCurrent, status.forwards) = (false, nil)
        let answers = AnswersCheck.Evidence(node: "pi", answers: [], isStale: true)
        let findings =
            BypassCheck.findings(status, isEnabled: true) + ForwardsCheck.findings(status, isEnabled: true)
            + AnswersCheck.findings(answers, naming: \.description)
            + DaemonCheck.findings(.status(status)).filter { $0.what.contains("leader") }
        #expect(findings.count == 4 && findings.allSatisfy { $0.level == .unknown && $0.what.hasPrefix("not checked") })
    }

    @Test(arguments: [("pi2", Finding.Level.unknown), ("pi", .error)])
    func anUnknownHostMayBeANode(owner: String, level: Finding.Level) throws {
        let answer = AnswersCheck.Answer(
            address: try #require(IPAddress("192.168.2.129")), owner: owner, macAddresses: [MACAddress(rawValue: 2)])
        let findings = AnswersCheck.findings(.init(node: "pi", answers: [answer], isStale: true), naming: \.description)
        #expect(findings.map(\.level) == [level] && !findings[0].what.contains("not a node"))
    }

    @Test func k3sTurnsForwardingOnItself() {
        let evidence = KernelCheck.Evidence(interfaces: [], forwards: false, dropsForwarded: true, isK3sWaiting: true)
        #expect(KernelCheck.findings(evidence).map(\.level) == [.unknown])
    }

    @Test func oldLeasesProveNothing() {
        let peers: [GossipCheck.Peer] = [
            .init(name: "agent", address: "a", isAlive: nil, gossip: "alive", outcome: .connected),
            .init(name: "server", address: "b", isAlive: true, gossip: "dead", outcome: .silent(reason: "timeout")),
        ]
        let findings = GossipCheck.findings(peers, port: 7946, from: .gossiping, hasCluster: false, areStale: true)
        #expect(findings.map(\.level) == [.fine, .hint] && findings[1].what.hasSuffix("or the node is down"))
    }

    @Test func anAgentsProxyIsKnownByItsPort() {
        let way = ClusterCheck.Way.unreachable(server: "https://127.0.0.1:6444", reason: "Connection reset by peer")
        let advice = ClusterCheck.findings(way, certificateSecondsLeft: nil).first?.advice
        #expect(advice?.hasPrefix("k3s waits for its server") == true)
    }

    @Test func aStartingServerIsOnlyAWarning() {
        for way in [ClusterCheck.Way.unauthorized(server: "a", problem: "Unauthorized"), .reached(server: "a")] {
            let findings = ClusterCheck.findings(way.whileStarting, certificateSecondsLeft: nil)
            #expect(findings.map(\.level) == [.warning] && findings[0].advice?.contains("enroll") == false)
        }
    }
}

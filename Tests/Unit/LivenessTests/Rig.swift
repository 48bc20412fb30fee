import ARP
import Model
import NetLink
import TestClock
import Wire

@testable import KubeWatch
@testable import Liveness

/// The verdict of one node about pi2, which announces addresses. Requests take as long as the real resolver's.
struct Rig: Clocked {
    static let (cable, radio) = (MACAddress(rawValue: 0x0200_0000_0001), MACAddress(rawValue: 0x0200_0000_0002))

    var now = Instant.zero
    var wakeAt: Instant? {
        get { ([hosts.nextDeadline] + reports.map(\.at)).compactMap { $0 }.min() }
        set {}
    }
    /// The MAC addresses from which pi2's kernel replies.
    var links = [Self.cable]
    /// How a TCP connection to pi2 ends.
    var tcpOutcome: ConnectOutcome
    var hasGateway = true
    var waitsForOwners = true { didSet { updateEvidence() } }
    var evidence = NodeEvidence(.alive) { didSet { updateEvidence() } }
    private(set) var hosts = HostMonitor(nodeName: "pi1")
    private(set) var directives: [HostMonitor.Directive] = []
    private var reports: [(at: Instant, report: Resolver.Report)] = []
    private let gateway = ScopedAddress(.v4(IPv4Address(rawValue: 0xC0A8_0101)), on: 2)

    init(tcpOutcome: ConnectOutcome = .failed) {
        self.tcpOutcome = tcpOutcome
        (evidence.process, evidence.isParticipating, evidence.isAnnouncing) = (1, true, true)
        evidence.attributes = NodeAttributes("192.168.1.12/24,grace,*\(Self.cable)")
        evidence.addresses = [.v4(IPv4Address(rawValue: 0xC0A8_010C))]
        updateEvidence()
        pass(.seconds(20))
    }

    var state: HostState? { hosts.states["pi2"] }
    var connectionCount: Int { directives.count { if case .connect = $0 { true } else { false } } }
    var keepsAddresses: Bool { hosts.stalledOwners["pi2"] != nil }

    /// Stops pi2's heartbeats; the probe round ends without a reply.
    mutating func loseHeartbeats() {
        hosts.scheduleProbesForLateHeartbeats(of: "pi2", at: now)
        runProbes()
        pass(.milliseconds(25))
        var new = evidence
        (new.status, new.since, new.hasMissedHeartbeats) = (.dead, now, true)
        evidence = new
    }

    mutating func receiveHeartbeats(of process: UInt64) {
        var new = evidence
        (new.status, new.hasMissedHeartbeats, new.process) = (.alive, false, process)
        evidence = new
    }

    mutating func renewLease(by process: UInt64 = 1) {
        var new = evidence
        (new.leaseAttributes, new.leaseProcess) = (NodeAttributes("192.168.1.12/24"), process)
        (new.leaseRenewedAt, new.leaseRenewalSeenAt) = (now, now)
        evidence = new
    }

    mutating func pass(_ duration: Duration) {
        pass(duration) { rig in
            for each in rig.reports where each.at <= rig.now {
                rig.hosts.recordNeighborProbeResult(each.report, at: rig.now)
            }
            rig.reports.removeAll { [now = rig.now] in $0.at <= now }
            rig.runProbes()
        }
    }

    private mutating func updateEvidence() {
        guard let own = Prefix("192.168.1.11/24") else { return }
        let interface = Interface(
            index: 2, name: "eth0", macAddress: MACAddress(rawValue: 9), isUp: true, addresses: [own])
        var surroundings = HostMonitor.LocalNode(
            LocalNetworks([Model.Link(interface)]), addresses: [own.address], port: 7_946)
        (surroundings.pools, surroundings.gateways) = ([own.range], [gateway])
        surroundings.waitsForOwners = waitsForOwners
        hosts.updateEvidence(["pi2": evidence], in: surroundings, at: now)
        runProbes()
    }

    private mutating func runProbes() {
        let new = hosts.updateStatesAndCollectProbes(at: now, routing: Routing())
        directives += new
        for case .connect(let address) in new { hosts.recordTCPProbeResult(tcpOutcome, from: address, at: now) }
        if hosts.hasNewInputOrDueTimer(at: now) { runProbes() }
        for case .resolve(let address) in new where !reports.contains(where: { $0.report.question == address }) {
            let senders = address != gateway ? links : hasGateway ? [MACAddress(rawValue: 0x0200_0000_00FF)] : []
            reports += senders.map { (now.advanced(by: .milliseconds(1)), .answered(address, by: $0)) }
            let end = now.advanced(by: .milliseconds(senders.isEmpty ? 300 : 100))
            reports.append((end, .ended(address, answers: senders)))
        }
    }
}

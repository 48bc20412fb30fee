import TestTier
import Testing
import Wire

@testable import Heartbeat

@Suite struct FailureDetectorTests {
    static let names = ["pi1", "pi2", "pi3", "pi4", "pi5", "pi6", "pi7"]

    /// All other nodes declare a dead owner unreachable within the promised time, with three to seven nodes.
    @Test(arguments: [3, 5, 7]) func aDeathIsDetectedInAFifthOfASecond(count: Int) {
        var worst = Duration.zero
        for seed in 1...50 as ClosedRange<UInt64> {
            var network = Network(seed: seed, Array(Self.names.prefix(count)))
            network.handle(.claims(count: 2), by: "pi1")
            network.run(for: .milliseconds(1_000 + Int64(seed) * 7))
            network.nodes["pi1"]?.isUp = false
            let death = network.now
            network.run(for: .seconds(1))
            let silences = network.unreachableTimes(of: "pi1")
            #expect(silences.count == count - 1, "seed \(seed)")
            for at in silences { worst = max(worst, death.duration(to: at)) }
        }
        // If a peer's probe and its reply arrive out of order, one more probe is needed.
        #expect(worst <= .milliseconds(244))
        #expect(worst >= .milliseconds(203), "the test is to see the worst case")
    }

    @Test func aNodeWithoutAddressesIsLostAsQuicklyAsAnOwner() {
        var network = Network(seed: 1, ["pi1", "pi2", "pi3"])
        for name in ["pi1", "pi2", "pi3"] { network.handle(.steady(true), by: name) }
        network.run(for: .seconds(2))
        network.nodes["pi1"]?.isUp = false
        network.run(for: .milliseconds(244))
        #expect(network.reports.map(\.report) == [.lost("pi1"), .lost("pi1")])
    }

    @Test func aNodeThatEndsItsSteadyHeartbeatsIsNotLost() {
        var network = Network(seed: 1, ["pi1", "pi2", "pi3"])
        network.handle(.steady(true), by: "pi1")
        network.run(for: .seconds(2))
        network.handle(.steady(false), by: "pi1")
        network.run(for: .seconds(1))
        network.packetCount = 0
        network.run(for: .seconds(5))
        #expect(network.reports.isEmpty && network.packetCount == 0)
        #expect(network.steady["pi2"]?["pi1"] == false)
    }

    /// A switch or an access point drops multicast: the owner falls back to unicast, and its death is detected as fast.
    @Test func aDeathIsDetectedAsFastWithoutMulticast() {
        var worst = Duration.zero
        for seed in 1...50 as ClosedRange<UInt64> {
            var network = Network(seed: seed, Array(Self.names.prefix(3)))
            network.deliversMulticast = false
            network.handle(.claims(count: 2, digest: 7), by: "pi1")
            for name in ["pi2", "pi3"] { network.handle(.digests(["pi1": 7]), by: name) }
            network.run(for: .milliseconds(10_000 + Int64(seed) * 7))
            #expect(network.nodes["pi1"]?.instance.membersWithoutMulticast(at: network.now) == ["pi2", "pi3"])
            #expect(network.unreachableTimes(of: "pi1").isEmpty)
            network.nodes["pi1"]?.isUp = false
            let death = network.now
            network.run(for: .seconds(4))
            let silences = network.unreachableTimes(of: "pi1")
            #expect(silences.count == 2, "seed \(seed)")
            for at in silences { worst = max(worst, death.duration(to: at)) }
        }
        #expect(worst <= .milliseconds(244))
    }

    /// Nodes without addresses probe each other through the owner. Its replies must not hide its missing heartbeats.
    @Test(.slow, arguments: [3, 5, 7]) func allNodesChangeToUnicastWithinSeconds(count: Int) {
        let names = Array(Self.names.prefix(count))
        for seed in 1...20 as ClosedRange<UInt64> {
            var network = Network(seed: seed, names)
            for name in names {
                network.handle(.steady(true), by: name)
                network.run(for: .milliseconds(Int64(seed) * 7))
            }
            network.handle(.claims(count: 2, digest: 7), by: "pi1")
            for name in names.dropFirst() { network.handle(.digests(["pi1": 7]), by: name) }
            network.run(for: .milliseconds(1_000 + Int64(seed) * 11))
            network.deliversMulticast = false
            network.run(for: .seconds(8))
            for name in names {
                let unreached = network.nodes[name]?.instance.membersWithoutMulticast(at: network.now)
                #expect(unreached == names.filter { $0 != name }, "seed \(seed)")
            }
            #expect(network.unreachableTimes(of: "pi1").isEmpty)
        }
    }

    /// Where multicast works, a heartbeat is one packet.
    @Test(.slow) func unicastHeartbeatsAreSentOnlyWhileMulticastFails() {
        var network = Network(seed: 1, Array(Self.names))
        network.handle(.claims(count: 2), by: "pi1")
        network.run(for: .seconds(8))
        #expect((90...102).contains(network.packetCount))
        // The unicast fallback ends once multicast works again.
        network.deliversMulticast = false
        network.run(for: .seconds(5))
        #expect(network.nodes["pi1"]?.instance.membersWithoutMulticast(at: network.now).count == 6)
        network.deliversMulticast = true
        network.run(for: .seconds(600))
        network.packetCount = 0
        network.run(for: .seconds(8))
        #expect((90...102).contains(network.packetCount))
    }

    /// An outage says nothing about the link's jitter: a node that is back gets no longer timeout, and a node that was
    /// cut off itself gives its peers none either. One more probe, of 25 ms, may be needed.
    @Test func aPastOutageDoesNotSlowDetection() {
        for isCutOff in [false, true] {
            var worst = Duration.zero
            for seed in 1...30 as ClosedRange<UInt64> {
                var network = Network(seed: seed, ["pi1", "pi2", "pi3"])
                network.handle(.claims(count: 1), by: "pi1")
                network.run(for: .milliseconds(1_000 + Int64(seed) * 7))
                let cuts = ["pi2", "pi3"].flatMap { [["pi1", $0], [$0, "pi1"]] }
                network.cuts =
                    isCutOff ? [["pi1", "pi2"], ["pi2", "pi1"], ["pi3", "pi2"], ["pi2", "pi3"]] : Set(cuts)
                network.run(for: .milliseconds(650))
                network.cuts = []
                network.run(for: .milliseconds(150))
                network.nodes["pi1"]?.isUp = false
                let death = network.now
                network.run(for: .seconds(2))
                for at in network.unreachableTimes(of: "pi1") where at > death {
                    worst = max(worst, death.duration(to: at))
                }
            }
            #expect(worst > .milliseconds(150) && worst <= .milliseconds(244), "\(isCutOff): \(worst)")
        }
    }

    /// A heartbeat that is read late counts from its arrival, so the deadline does not depend on the delay.
    @Test(arguments: [0, 30, 79] as [Int64]) func aHeartbeatCountsFromItsArrival(lateMilliseconds: Int64) {
        let late = Duration.milliseconds(lateMilliseconds)
        var rng = PRNG(seed: 1)
        var instance = FailureDetector(name: "pi2", instance: 2)
        _ = instance.handle(.members(["pi1": 1]), at: .zero, using: &rng)
        var wake: Instant?
        for number in 1...20 as ClosedRange<Int64> {
            let arrival = Instant.zero.advanced(by: .milliseconds(80 * number))
            let beat = HeartbeatPayload(claimCount: 1, intervalMilliseconds: 80)
            let packet = Packet(sender: "pi1", instance: 1, counter: UInt64(number), body: .beat(beat))
            let directives = instance.handle(
                .received(packet, age: late), at: arrival.advanced(by: late), using: &rng)
            for case .wake(at: let at) in directives { wake = at }
        }
        #expect(wake == Instant.zero.advanced(by: .milliseconds(1_600 + 192)))
    }

    /// Without an indirect prober, the owner has more time to reply.
    @Test func detectionTakesLongerWithTwoNodes() {
        var network = Network(seed: 1, ["pi1", "pi2"])
        network.handle(.claims(count: 1), by: "pi1")
        network.run(for: .seconds(1))
        network.nodes["pi1"]?.isUp = false
        let death = network.now
        network.run(for: .seconds(1))
        let silences = network.unreachableTimes(of: "pi1").map { death.duration(to: $0) }
        #expect(silences.count == 1 && silences[0] > .milliseconds(182) && silences[0] < .milliseconds(264))
    }

    /// 5 % of all packets are lost independently: probes are sent, but no node is declared unreachable.
    @Test(.slow) func packetLossAloneMakesNoNodeUnreachable() {
        var network = Network(seed: 5, ["pi1", "pi2", "pi3"])
        network.lossPercent = 5
        for name in network.nodes.keys.sorted() { network.handle(.claims(count: 1), by: name) }
        // A day has 3.2 million heartbeats; an hour here, the day in the soak.
        network.run(for: .seconds(3_600))
        #expect(network.reports.filter { $0.report.isUnreachable }.isEmpty)
        let inquiries = network.nodes.values.reduce(0) { $0 + $1.instance.inquiryCount }
        #expect(inquiries > 100)
        let perSecond = network.packetCount / 3_600
        #expect(perSecond <= 3 * 14, "an owner sends a beat each 80 ms and little more")
    }

    /// A one-way link: the node that misses the owner's heartbeats learns from its peers that the owner is alive.
    @Test func indirectProbesKeepAnOwnerAliveOverAOneWayLink() {
        var network = Network(seed: 2, ["pi1", "pi2", "pi3"])
        network.handle(.claims(count: 1), by: "pi1")
        network.run(for: .seconds(1))
        network.cuts = [["pi1", "pi2"]]
        network.run(for: .seconds(60))
        #expect(network.unreachableTimes(of: "pi1").isEmpty)
        #expect((network.nodes["pi2"]?.instance.inquiryCount ?? 0) > 10)
    }

    /// A stopped process blames no peer and reports its stall. Its peers declare it unreachable, then reachable again.
    @Test func aStalledNodeDeclaresNoPeerUnreachable() {
        var network = Network(seed: 3, ["pi1", "pi2", "pi3"])
        for name in ["pi1", "pi2"] { network.handle(.claims(count: 1), by: name) }
        network.run(for: .seconds(1))
        network.nodes["pi2"]?.frozenUntil = network.now.advanced(by: .seconds(2))
        network.run(for: .seconds(4))
        #expect(network.unreachableTimes(of: "pi1").isEmpty)
        #expect(network.unreachableTimes(of: "pi2").count == 2)
        let byStopped = network.reports.filter { $0.by == "pi2" }.map(\.report)
        #expect(byStopped.contains { if case .late(let by) = $0 { by > .seconds(1) } else { false } })
        #expect(network.reports.filter { $0.report == .heard("pi2") }.count == 2)
    }

    /// Nodes that are virtual machines on one host can pause together, at any point between two heartbeats.
    @Test(.slow, arguments: [100, 140, 160, 200, 300, 2_000] as [Int64])
    func aPauseOfAllNodesCausesNoFailover(pauseMilliseconds: Int64) {
        let names = ["pi1", "pi2", "pi3"]
        for seed in 1...40 as ClosedRange<UInt64> {
            var network = Network(seed: seed, names)
            for name in names {
                network.handle(.claims(count: 1), by: name)
                network.run(for: .milliseconds(300 + Int64(seed) * 7))
            }
            let end = network.now.advanced(by: .milliseconds(pauseMilliseconds))
            for name in names { network.nodes[name]?.frozenUntil = end }
            network.run(for: .seconds(3))
            #expect(!network.reports.contains { $0.report.isUnreachable }, "seed \(seed)")
        }
    }

    /// Irregular heartbeats get a longer, bounded timeout: no false alarm, and a death is still detected.
    @Test func aBadLinkIsGivenMoreTime() {
        var network = Network(seed: 4, ["pi1", "pi2", "pi3"])
        network.jitter = .milliseconds(300)
        network.lossPercent = 10
        network.handle(.claims(count: 1), by: "pi1")
        network.run(for: .seconds(600))
        #expect(network.unreachableTimes(of: "pi1").isEmpty)
        network.nodes["pi1"]?.isUp = false
        let death = network.now
        network.run(for: .seconds(10))
        let silences = network.unreachableTimes(of: "pi1").map { death.duration(to: $0) }
        #expect(silences.count == 2)
        #expect(silences.allSatisfy { $0 < .seconds(4) }, "\(silences)")
    }

    /// A node that releases its last address says so a few times and may then stop its heartbeats.
    @Test func aNodeWithoutAddressesMayStopItsHeartbeats() {
        var network = Network(seed: 6, ["pi1", "pi2", "pi3"])
        network.lossPercent = 20
        network.handle(.claims(count: 1), by: "pi1")
        network.run(for: .seconds(1))
        network.handle(.claims(count: 0), by: "pi1")
        network.run(for: .seconds(1))
        let before = network.packetCount
        network.run(for: .seconds(10))
        #expect(network.packetCount == before)
        #expect(network.unreachableTimes(of: "pi1").isEmpty)
    }

    /// A restart is announced: the owner may pause its heartbeats for that long and no longer.
    @Test func aRestartIsWaitedFor() {
        var network = Network(seed: 7, ["pi1", "pi2", "pi3"])
        network.handle(.claims(count: 1), by: "pi1")
        network.run(for: .seconds(1))
        network.handle(.pause(.seconds(5)), by: "pi1")
        network.nodes["pi1"]?.isUp = false
        let end = network.now
        network.run(for: .seconds(10))
        let silences = network.unreachableTimes(of: "pi1").map { end.duration(to: $0) }
        #expect(silences.count == 2)
        #expect(silences.allSatisfy { $0 >= .seconds(5) && $0 < .milliseconds(5_300) })
        #expect(network.overdue.isEmpty, "an announced silence gets no further grace")
    }

    @Test func whetherANodeAnnouncesIsReportedWhenItChanges() {
        var network = Network(seed: 9, ["pi1", "pi2"])
        for count in [1, 2, 0, 1] as [Int] {
            network.handle(.claims(count: count), by: "pi1")
            network.run(for: .seconds(1))
        }
        network.handle(.pause(.seconds(5)), by: "pi1")
        network.run(for: .seconds(1))
        let told = network.reports.filter { $0.by == "pi2" }.map(\.report)
        #expect(told == [true, false, true].map { .answering("pi1", $0) })
    }

    /// Neither replayed packets nor those of a daemon that gossip does not know keep a node alive.
    @Test func replayedPacketsDoNotCount() {
        var network = Network(seed: 8, ["pi1", "pi2"])
        network.handle(.claims(count: 1), by: "pi1")
        let beat = HeartbeatPayload(claimCount: 1, intervalMilliseconds: 75)
        let recorded = Packet(sender: "pi1", instance: 1, counter: 1, body: .beat(beat))
        network.run(for: .seconds(1))
        network.nodes["pi1"]?.isUp = false
        for counter in 1...20 {
            network.handle(.received(recorded), by: "pi2")
            let other = Packet(sender: "pi1", instance: 99, counter: UInt64(counter), body: .beat(beat))
            network.handle(.received(other), by: "pi2")
            network.run(for: .milliseconds(50))
        }
        #expect(network.unreachableTimes(of: "pi1").count == 1)
        #expect(network.nodes["pi2"]?.instance.droppedCount == 40)
    }

    @Test(arguments: [false, true]) func anotherDaemonOfAMemberIsReported(isMember: Bool) {
        var network = Network(seed: 8, ["pi1", "pi2"])
        network.handle(.claims(count: 1), by: "pi1")
        network.handle(.members(isMember ? ["pi1": 99] : [:]), by: "pi2")
        network.run(for: .seconds(1))
        #expect(network.reports.contains { $0.report == .replaced("pi1") } == isMember)
    }

    /// A node that gossip does not list as alive, perhaps after a partition, counts as announcing while it sends
    /// heartbeats: reported once a second, and retracted if gossip names another daemon. Replays do not count.
    @Test func anUnknownSenderOfHeartbeatsCountsAsAnnouncing() {
        var network = Network(seed: 8, ["pi1", "pi2"])
        network.handle(.claims(count: 1), by: "pi1")
        network.run(for: .seconds(1))
        network.handle(.members([:]), by: "pi2")
        network.reports = []
        network.run(for: .seconds(2))
        let told = network.reports.filter { $0.by == "pi2" }.map(\.report)
        #expect(
            told.filter { $0 == .heard("pi1") }.count == 2 && told.filter { $0 == .answering("pi1", true) }.count == 2)
        network.nodes["pi1"]?.isUp = false
        network.reports = []
        let recorded = Packet(
            sender: "pi1", instance: 1, counter: 9,
            body: .beat(HeartbeatPayload(claimCount: 1, intervalMilliseconds: 100)))
        network.run(for: .seconds(2))
        network.handle(.received(recorded), by: "pi2")
        #expect(network.reports.isEmpty)
        network.handle(.members(["pi1": 5]), by: "pi2")
        #expect(network.reports.map(\.report) == [.answering("pi1", false)])
        network.handle(.members(["pi1": 1]), by: "pi2")
        network.handle(.received(recorded), by: "pi2")
        #expect(network.reports.count == 1)
    }

    /// A node that is cut off reports its isolation before it declares a peer unreachable; the others stay in contact.
    @Test(arguments: UInt64(1)...20) func aCutOffNodeReportsItsIsolationFirst(seed: UInt64) throws {
        var network = Network(seed: seed, ["pi1", "pi2", "pi3", "pi4"])
        for name in ["pi1", "pi2", "pi3"] { network.handle(.claims(count: 1), by: name) }
        network.run(for: .milliseconds(1_000 + Int64(seed) * 7))
        let others = ["pi2", "pi3", "pi4"]
        network.cuts = Set(others.flatMap { [["pi1", $0], [$0, "pi1"]] })
        let cut = network.now
        network.run(for: .seconds(3))
        let told = network.reports.filter { $0.by == "pi1" && $0.at >= cut }
        let first = try #require(told.first)
        #expect(first.report == .alone(true) && cut.duration(to: first.at) < .milliseconds(300))
        #expect(told.filter { $0.report == .alone(true) }.count == 1)
        #expect(Set(network.overdue.filter { $0.by == "pi1" }.map(\.report)) == [.overdue("pi2"), .overdue("pi3")])
        // A peer that has sent nothing for a while may be probed; it replies at once.
        for name in others {
            let last = network.reports.last { $0.by == name && [.alone(true), .alone(false)].contains($0.report) }
            #expect(last?.report != .alone(true))
        }
        network.cuts = []
        network.run(for: .milliseconds(100))
        #expect(network.reports.contains { $0.by == "pi1" && $0.report == .alone(false) })
    }

    /// One packet of a node without addresses still arrives after the cut, at any moment of the probe rounds.
    @Test(arguments: Array(stride(from: Int64(0), through: 300, by: 10)))
    func aLatePacketDoesNotHideIsolation(delayMilliseconds: Int64) {
        var network = Network(seed: 1, ["pi1", "pi2", "pi3"])
        network.handle(.claims(count: 1), by: "pi2")
        network.handle(.steady(true), by: "pi3")
        network.run(for: .seconds(1))
        network.cuts = Set(["pi2", "pi3"].flatMap { [["pi1", $0], [$0, "pi1"]] })
        network.run(for: .milliseconds(delayMilliseconds))
        let finding = Packet.Body.finding(number: 0, node: "pi2", silenceMilliseconds: 0)
        network.handle(.received(Packet(sender: "pi3", instance: 3, counter: 1_000, body: finding)), by: "pi1")
        network.run(for: .seconds(1))
        var isAlone = false
        var verdicts: [Bool] = []
        for told in network.reports where told.by == "pi1" {
            if case .alone(let value) = told.report { isAlone = value }
            if case .silent = told.report { verdicts.append(isAlone) }
        }
        #expect(verdicts == [true])
    }

    /// Three nodes without addresses. pi1 has not heard the others for some time, and learns that pi2 has taken one.
    private func newOwner(afterMilliseconds delay: Int64) -> Network {
        var network = Network(seed: 1, ["pi1", "pi2", "pi3"])
        for name in ["pi1", "pi2", "pi3"] { network.handle(.steady(true), by: name) }
        network.run(for: .milliseconds(970))
        network.cuts = Set(["pi2", "pi3"].flatMap { [["pi1", $0], [$0, "pi1"]] })
        network.run(for: .milliseconds(delay))
        network.handle(.digests(["pi2": 7]), by: "pi1")
        return network
    }

    /// The link is back after the last probe was sent, and the claim arrives before the next heartbeat.
    @Test func aNewOwnerIsNotUnreachableBecauseTheLinkWasDown() {
        var network = newOwner(afterMilliseconds: 265)
        network.cuts = []
        network.run(for: .seconds(1))
        #expect(network.unreachableTimes(of: "pi2").isEmpty)
    }

    @Test(arguments: [Int64(0), 100, 265]) func isolationIsReportedBeforeANewOwnerIsLost(delayMilliseconds: Int64) {
        var network = newOwner(afterMilliseconds: delayMilliseconds)
        network.run(for: .seconds(1))
        let reports = network.reports.filter { $0.by == "pi1" && $0.report != .lost("pi3") }.map(\.report)
        #expect(reports.count == 2 && reports.first == .alone(true))
        #expect(network.unreachableTimes(of: "pi2").count == 1)
    }

    /// After a partition several nodes may have taken addresses: each mismatch is reported when its heartbeat arrives.
    @Test func eachDigestMismatchIsReported() {
        var instance = FailureDetector(name: "pi1", instance: 1)
        var rng = PRNG(seed: 1)
        func differences(_ sender: String, _ counter: UInt64, atMilliseconds time: Int64, digest: UInt64) -> [String] {
            let beat = HeartbeatPayload(claimCount: 1, digest: digest, intervalMilliseconds: 80)
            let packet = Packet(sender: sender, instance: 7, counter: counter, body: .beat(beat))
            let now = Instant.zero.advanced(by: .milliseconds(time))
            return instance.handle(.received(packet, age: .zero), at: now, using: &rng).compactMap { directive in
                if case .report(.differs(let name)) = directive { name } else { nil }
            }
        }
        _ = instance.handle(.members(["pi2": 7, "pi3": 7]), at: .zero, using: &rng)
        #expect(differences("pi2", 1, atMilliseconds: 10, digest: 5) == ["pi2"])
        #expect(differences("pi3", 1, atMilliseconds: 11, digest: 6) == ["pi3"])
        #expect(differences("pi2", 2, atMilliseconds: 30, digest: 5) == [], "what tells of it may be on its way")
        #expect(differences("pi2", 3, atMilliseconds: 110, digest: 5) == ["pi2"])
        _ = instance.handle(.digests(["pi2": 5]), at: .zero.advanced(by: .milliseconds(120)), using: &rng)
        #expect(differences("pi2", 4, atMilliseconds: 190, digest: 5) == [])
        #expect(differences("pi2", 5, atMilliseconds: 200, digest: 9) == ["pi2"])
        for counter in 6...7 as ClosedRange<UInt64> {
            #expect(differences("pi2", counter, atMilliseconds: 210, digest: 5) == [])
        }
        _ = instance.handle(.digests(["pi2": 6]), at: .zero.advanced(by: .milliseconds(220)), using: &rng)
        #expect(differences("pi2", 8, atMilliseconds: 230, digest: 5) == ["pi2"], "the belief has changed")
    }

    /// A node that has just started, and never got a heartbeat from an owner, detects that owner's death as fast as the
    /// other nodes.
    @Test func aDeathBeforeTheFirstHeartbeatIsDetected() {
        var network = Network(seed: 11, ["pi1", "pi2", "pi3"])
        network.handle(.claims(count: 1, digest: 7), by: "pi1")
        network.handle(.digests(["pi1": 7]), by: "pi2")
        network.cuts = [["pi1", "pi3"]]
        network.run(for: .seconds(1))
        network.nodes["pi1"]?.isUp = false
        let death = network.now
        network.handle(.digests(["pi1": 7]), by: "pi3")
        network.run(for: .seconds(1))
        let silences = network.unreachableTimes(of: "pi1")
        #expect(silences.count == 2 && silences.allSatisfy { death.duration(to: $0) <= .milliseconds(219) })
    }

    /// A node that only its peers believe to own an address is probed, and not declared unreachable.
    @Test func aNodeMistakenForAnOwnerIsNotDeclaredUnreachable() {
        var network = Network(seed: 12, ["pi1", "pi2", "pi3"])
        for name in ["pi2", "pi3"] { network.handle(.digests(["pi1": 7]), by: name) }
        network.run(for: .seconds(2))
        #expect(network.reports.allSatisfy { !$0.report.isUnreachable })
        let before = network.packetCount
        network.run(for: .seconds(10))
        #expect(network.packetCount == before)
    }

    /// A node that owns no address when it becomes reachable again is still found, within a second.
    @Test func anUnreachableNodeIsProbedUntilItIsBack() {
        var network = Network(seed: 9, ["pi1", "pi2", "pi3"])
        network.handle(.claims(count: 1), by: "pi1")
        network.run(for: .seconds(1))
        network.cuts = [["pi1", "pi2"], ["pi1", "pi3"]]
        network.run(for: .seconds(1))
        network.handle(.claims(count: 0), by: "pi1")
        network.run(for: .seconds(5))
        #expect(network.unreachableTimes(of: "pi1").count == 2)
        network.cuts = []
        network.run(for: .milliseconds(1_100))
        #expect(network.reports.filter { $0.report == .heard("pi1") }.count == 2)
        let before = network.packetCount
        network.run(for: .seconds(10))
        #expect(network.packetCount == before)
    }
}

extension Report {
    var isUnreachable: Bool {
        if case .silent = self { true } else { false }
    }
}

import Testing
import Wire

@testable import Heartbeat

/// The short paths by which the daemon sends and records heartbeats without an event.
@Suite struct RepeatedHeartbeatTests {
    private static let payload = HeartbeatPayload(claimCount: 1, digest: 7, intervalMilliseconds: 80)

    private var detector = FailureDetector(name: "pi1", instance: 1)
    private var rng = PRNG(seed: 1)

    init() {
        handle(.members(["pi2": 2]), at: 0)
        handle(.digests(["pi2": 7]), at: 0)
        handle(.received(Self.packet(counter: 1)), at: 0)
    }

    private static func packet(instance: UInt64 = 2, counter: UInt64, _ payload: HeartbeatPayload = payload) -> Packet {
        Packet(sender: "pi2", instance: instance, counter: counter, body: .beat(payload))
    }

    private static func instant(_ milliseconds: Int64) -> Instant { Instant(nanoseconds: milliseconds * 1_000_000) }

    @discardableResult private mutating func handle(_ event: Event, at milliseconds: Int64) -> [Directive] {
        detector.handle(event, at: Self.instant(milliseconds), using: &rng)
    }

    private mutating func record(_ packet: Packet, age: Duration = .zero, at milliseconds: Int64) throws -> Bool {
        let heartbeat = try #require(packet.bytes.withUnsafeBytes { UnnamedHeartbeat($0) })
        return detector.recordIfRepeated(heartbeat, ageNanoseconds: age.nanoseconds, at: Self.instant(milliseconds))
    }

    @Test mutating func theDeadlineMovesAsWithAnEvent() throws {
        var other = self
        let expected = other.handle(.received(Self.packet(counter: 2), age: .milliseconds(20)), at: 100)
        #expect(try record(Self.packet(counter: 2), age: .milliseconds(20), at: 100))
        #expect(handle(.timer, at: 100) == expected)
        #expect(expected == [.wake(at: Self.instant(80 + 192))])
    }

    @Test(arguments: [
        packet(counter: 1), packet(instance: 3, counter: 2),
        packet(counter: 2, HeartbeatPayload(claimCount: 1, digest: 8, intervalMilliseconds: 80)),
        packet(counter: 2, HeartbeatPayload(claimCount: 1, digest: 7, intervalMilliseconds: 80, pauseMilliseconds: 9)),
    ])
    mutating func aReplayOrNewsNeedsAnEvent(packet: Packet) throws {
        #expect(try !record(packet, at: 80))
    }

    @Test mutating func aHeartbeatThatDiffersFromTheOwnerRecordsNeedsAnEvent() throws {
        handle(.digests(["pi2": 8]), at: 10)
        #expect(try !record(Self.packet(counter: 2), at: 80))
    }

    @Test mutating func theHeartbeatOfAnOverdueNodeNeedsAnEvent() throws {
        handle(.timer, at: 192)
        #expect(try !record(Self.packet(counter: 2), at: 200))
    }

    @Test mutating func thisNodesOwnHeartbeatNeedsNoEventUntilAPeerIsOverdue() throws {
        handle(.claims(count: 1, digest: 5), at: 0)
        #expect(detector.takeRoutineHeartbeat(at: Self.instant(79)) == nil)
        for (due, next) in [(80, 160), (160, 192)] as [(Int64, Int64)] {
            let routine = detector.takeRoutineHeartbeat(at: Self.instant(due))
            #expect(routine?.wakeAt == Self.instant(next))
            #expect(routine?.packet.body == .beat(HeartbeatPayload(claimCount: 1, digest: 5, intervalMilliseconds: 80)))
        }
        #expect(detector.takeRoutineHeartbeat(at: Self.instant(240)) == nil)
    }

    /// Otherwise the gap would count as jitter of the link.
    @Test mutating func aHeartbeatAfterThisProcessWasStoppedNeedsAnEvent() throws {
        #expect(try !record(Self.packet(counter: 2), at: 1_000))
    }
}

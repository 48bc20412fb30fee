import EventLoop
import Glibc
import Testing
import Wire

/// When timers come.
@Suite struct TimerTests {
    /// How often the loop turns until two timers have come, of which the second is due 10 ms after the first.
    private func turns(firstSlack slack: Duration) throws -> Int {
        let loop = try Loop()
        var count = 0
        let first = try loop.timer(slack: slack) { count += 1 }
        let second = try loop.timer { count += 1 }
        let start = loop.now
        first.arm(at: start.advanced(by: .milliseconds(50)))
        second.arm(at: start.advanced(by: .milliseconds(60)))
        var turns = 0
        var last = start
        // What comes in one waking is not a millisecond apart.
        while count < 2 {
            try loop.turn()
            if last.duration(to: loop.now) > .milliseconds(5) { turns += 1 }
            last = loop.now
        }
        withExtendedLifetime((first, second)) {}
        return turns
    }

    @Test func aTimerWithSlackComesWithTheNext() throws {
        // A busy machine may pause the test between the two.
        let together = try (0..<5).count { _ in try turns(firstSlack: .milliseconds(100)) == 1 }
        #expect(together >= 3)
    }

    @Test func aTimerIsNeverEarlyAndWakesTheLoopOnce() throws {
        let loop = try Loop()
        var firedAt: Instant?
        let timer = try loop.timer { firedAt = loop.now }
        let due = loop.now.advanced(by: .microseconds(2_500))
        timer.arm(at: loop.now.advanced(by: .seconds(60)))
        timer.arm(at: due)
        try loop.turn()
        withExtendedLifetime(timer) {}
        #expect(try #require(firedAt) >= due)
    }

    /// Timers, descriptors and deferred calls are waited for in different ways, but share one order.
    @Test(arguments: [false, true]) func sourcesThatAreReadyTogetherRunByPriority(hasSlept: Bool) throws {
        let loop = try Loop()
        var order: [Int64] = []
        var ends: [Int32] = [0, 0]
        try #require(pipe(&ends) == 0)
        defer { for end in ends { close(end) } }
        var byte: UInt8 = 0
        let input = try loop.watch(ends[0], for: .readable) { _ in order.append(Int64(read(ends[0], &byte, 1) - 1)) }
        let call = try loop.deferred(priority: -1) { order.append(-1) }
        let timers = try [1, -2, 2].map { priority in try loop.timer(priority: priority) { order.append(priority) } }
        let makeReady = {
            for timer in timers { timer.arm(at: loop.now) }
            call.schedule()
            #expect(write(ends[1], &byte, 1) == 1)
        }
        let first = try loop.timer(makeReady)
        if hasSlept { first.arm(at: loop.now.advanced(by: .milliseconds(5))) } else { makeReady() }
        for _ in 0..<20 where order.count < 5 { try loop.turn() }
        withExtendedLifetime((input, first)) {}
        #expect(order == [-2, -1, 0, 1, 2])
    }

    @Test(arguments: [false, true]) func aTimerThatIsDueCanStillBeStopped(hasSlept: Bool) throws {
        let loop = try Loop()
        var fired: [String] = []
        let disarmed = try loop.timer { fired.append("disarmed") }
        let postponed = try loop.timer { fired.append("postponed") }
        var released: EventLoop.Timer? = try loop.timer { fired.append("released") }
        let urgent = try loop.timer(priority: -1) {
            disarmed.disarm()
            postponed.arm(at: loop.now.advanced(by: .seconds(60)))
            released = nil
        }
        let last = try loop.timer(priority: 1) { loop.exit(7) }
        let due = loop.now.advanced(by: .milliseconds(hasSlept ? 5 : 0))
        for timer in [disarmed, postponed, urgent, last] { timer.arm(at: due) }
        released?.arm(at: due)
        #expect(try loop.run() == 7)
        withExtendedLifetime((urgent, last)) {}
        #expect(fired.isEmpty)
    }

    @Test(arguments: [false, true]) func anUrgentTimerLetsOthersRunOnlyIfItYields(yields: Bool) throws {
        let loop = try Loop()
        var hasOtherRun = false
        let urgent = try loop.timer(priority: -100) {}
        let other = try loop.timer { hasOtherRun = true }
        let past = loop.now.advanced(by: .seconds(-1))
        other.arm(at: past)
        for _ in 0..<100 where !hasOtherRun {
            if yields { urgent.arm(at: past, yieldingFrom: loop.now) } else { urgent.arm(at: past) }
            try loop.turn()
        }
        withExtendedLifetime(other) {}
        #expect(hasOtherRun == yields)
    }
}

import Reporting
import Testing
import Wire

@testable import Notifications

/// One node, whose server ends each request with `reply`.
private struct Sender {
    var reply: NotificationScheduler.Event = .finished(isSent: true)
    var attemptCount: Int = 0
    private(set) var table: [String: [String]] = [:]
    private var scheduler = NotificationScheduler(nodeName: "a", table: [:])
    private var incidents: [Incident] = []
    private var wakeAt: Instant?
    private var now: Instant = .zero
    private var nowSeconds: Int = 1_000_000

    /// The loop's clock begins anew, and the wall clock is off by `errorSeconds`.
    mutating func boot(errorSeconds: Int = 0) {
        (scheduler, now, wakeAt) = (NotificationScheduler(nodeName: "a", table: table), .zero, nil)
        nowSeconds += errorSeconds
        handle(.incidents(incidents, nowSeconds: nowSeconds))
    }

    /// Begins so many incidents, a minute apart, and waits a minute.
    mutating func fail(times: Int = 1) {
        for _ in 0..<times {
            incidents.append(Incident(id: "\(incidents.count)", kind: "unreachable", title: "down", start: nowSeconds))
            handle(.incidents(incidents, nowSeconds: nowSeconds))
            pass(seconds: 60)
        }
    }

    mutating func pass(seconds: Int) {
        for _ in 0..<seconds {
            (now, nowSeconds) = (now.advanced(by: .seconds(1)), nowSeconds + 1)
            guard let due = wakeAt, due <= now else { continue }
            wakeAt = nil
            handle(.timer)
        }
    }

    mutating func handle(_ event: NotificationScheduler.Event) {
        for directive in scheduler.handle(event, at: now) {
            if case .save(let fresh) = directive { table = fresh }
            if case .wake(let instant) = directive { wakeAt = instant }
            guard case .send = directive else { continue }
            attemptCount += 1
            handle(reply)
        }
    }
}

@Suite struct PauseTests {
    private var sender = Sender()

    @Test mutating func aServerThatRefusesIsLeftAloneAlsoWithFurtherNews() {
        sender.reply = .refused(pause: .seconds(1_800))
        sender.fail(times: 30)
        #expect(sender.attemptCount == 1)
        sender.pass(seconds: 60)
        #expect(sender.attemptCount == 2)
    }

    @Test mutating func aNewURLIsTriedAtOnce() {
        sender.reply = .refused(pause: .seconds(1_800))
        sender.fail()
        sender.handle(.urlChanged)
        sender.pass(seconds: 2)
        #expect(sender.attemptCount == 2)
    }

    @Test(arguments: [0, -86_400]) mutating func theHourlyLimitSurvivesABoot(errorSeconds: Int) {
        sender.fail(times: 12)
        #expect(sender.attemptCount == 12)
        sender.boot(errorSeconds: errorSeconds)
        sender.handle(.urlChanged)
        sender.fail(times: 4)
        #expect(sender.attemptCount == 12)
        sender.pass(seconds: 65)
        #expect(sender.attemptCount == 13)
    }

    @Test mutating func theLimitEndsAfterAnHour() {
        sender.fail(times: 12)
        sender.pass(seconds: 3_600)
        sender.boot()
        sender.fail(times: 3)
        #expect(sender.attemptCount == 15)
    }

    @Test mutating func theCountIsNoRecordOfTheLedger() {
        sender.fail(times: 3)
        #expect(sender.table["sent"]?.count == 3 && Ledger(sender.table, now: 0).records.count == 3)
    }
}

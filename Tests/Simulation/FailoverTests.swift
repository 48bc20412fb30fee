import TestTier
import Testing
import Wire

/// What the death of one node costs in an otherwise healthy cluster, and that nothing moves without one.
@Suite(.slow) struct FailoverTests {
    /// From an owner's death until other nodes announce its addresses.
    static let aim = Duration.milliseconds(300)

    /// An owner dies at a random moment: its addresses are announced again within `aim`, 99 times out of 100.
    @Test(arguments: [0, 5]) func aDeadOwnerIsReplacedInTime(lossPercent: Int) {
        let count = Sample.deaths.count
        let times = (0..<count).compactMap { seed in
            Trial.timeToReplaceAnOwner(seed: seed, lossPercent == 0 ? .fair : .drizzle)
        }.sorted()
        #expect(times.count * 10 >= Int(count) * 9, "only \(times.count) of \(count) runs had an owner")
        Log.line("\(lossPercent) % loss: \(Self.distribution(times))", at: .zero)
        #expect(Self.isInTime(times), "\(Self.distribution(times))")
    }

    /// The same just after another node was briefly cut off: that node can take over as soon as it has resynced.
    @Test func aDeadOwnerIsReplacedInTimeAfterAReturn() {
        let count = Sample.deathsAfterReturns.count
        let times = (0..<count).compactMap { Trial.timeToReplaceAnOwnerAfterAReturn(seed: $0, .fair) }.sorted()
        #expect(times.count * 10 >= Int(count) * 8, "only \(times.count) of \(count) runs had an owner")
        Log.line("after a return: \(Self.distribution(times))", at: .zero)
        #expect(Self.isInTime(times), "\(Self.distribution(times))")
    }

    /// The same just after an owner's cable was pulled, without the API server.
    @Test func aDeadOwnerIsReplacedInTimeAfterALinkLoss() {
        let count = Sample.deathsAfterCables.count
        let times = (0..<count).compactMap { Trial.timeToReplaceAnOwnerAfterACable(seed: $0, .fair) }.sorted()
        #expect(times.count * 10 >= Int(count) * 6, "only \(times.count) of \(count) runs had an owner")
        Log.line("after a cable: \(Self.distribution(times))", at: .zero)
        #expect(Self.isInTime(times), "\(Self.distribution(times))")
    }

    /// An owner goes away: clients of each kind learn the new one within `aim` without sending a request. So the new
    /// owner had the client table beforehand.
    @Test(arguments: Trial.Departure.allCases) func eachKindOfClientIsUpdatedInTime(_ departure: Trial.Departure) {
        let count = Sample.clients.count
        let times = (0..<count).compactMap { Trial.timeToUpdateClients(seed: $0, departure, .fair) }.sorted()
        #expect(times.count * 10 >= Int(count) * 7, "only \(times.count) of \(count) runs had a client")
        Log.line("clients after a \(departure): \(Self.distribution(times))", at: .zero)
        #expect(Self.isInTime(times), "\(Self.distribution(times))")
    }

    /// An owner's daemon stops: some node announces each of its addresses at all times.
    @Test func aStopLeavesNoGap() {
        let count = Sample.stops.count
        let gaps = (0..<count).compactMap { Trial.gapOfAStop(seed: $0, .fair) }
        #expect(gaps.count * 10 >= Int(count) * 9, "only \(gaps.count) of \(count) runs had an owner")
        #expect(gaps.allSatisfy { $0 == .zero }, "\(gaps.filter { $0 > .zero })")
    }

    /// An owner's daemon dies and starts again when others have its addresses: they keep them.
    @Test(arguments: 0..<Sample.returns.count) func aNodeThatReturnsTakesNothingBack(seed: UInt64) {
        #expect(Trial.changeAtReturn(seed: seed, .fair) == nil)
    }

    /// A node that is isolated and comes back takes no address from another, nor causes others to: what it concluded
    /// about its peers meanwhile does not count.
    @Test(arguments: Seeds.batches(of: .cuts), [0, 5]) func aCutOffNodeTakesNothing(seeds: Seeds, lossPercent: Int) {
        for seed in seeds.numbers {
            let again = Seeds.command(for: seed, test: #function, suite: "FailoverTests")
            let finding = Trial.wrongMoveAfterIsolation(seed: seed, lossPercent == 0 ? .fair : .drizzle)
            #expect(finding == nil, "Again: \(again)")
        }
    }

    /// The old owner may reply by TCP or ARP just before its first heartbeat arrives, as it would behind a firewall.
    @Test(arguments: Seeds.batches(of: .briefOutages)) func aBriefOutageMovesAnAddressOnlyOnce(seeds: Seeds) {
        for seed in seeds.numbers {
            let again = Seeds.command(for: seed, test: #function, suite: "FailoverTests")
            #expect(Trial.flapAfterABriefOutage(seed: seed) == nil, "Again: \(again)")
        }
    }

    /// An owner whose ARP replies are lost is replaced although it sends heartbeats. That is gradual, since its
    /// addresses are checked one at a time.
    @Test(arguments: [0, 5]) func anOwnerWhoseRepliesAreLostIsReplaced(lossPercent: Int) {
        let count = Sample.blockedReplies.count
        let times = (0..<count).compactMap { seed in
            Trial.timeToReplaceABlockedOwner(seed: seed, lossPercent == 0 ? .fair : .drizzle)
        }.sorted()
        #expect(times.count * 10 >= Int(count) * 9, "only \(times.count) of \(count) runs had an owner")
        Log.line("a silent owner: \(Self.distribution(times))", at: .zero)
        #expect(times.allSatisfy { $0 < .seconds(120) }, "\(Self.distribution(times))")
    }

    /// Whether at most one run in a hundred, or a single one, was late.
    private static func isInTime(_ times: [Duration]) -> Bool {
        times.count { $0 > aim } * 100 <= max(times.count, 100)
    }

    private static func distribution(_ times: [Duration]) -> String {
        guard let last = times.indices.last else { return "no run" }
        let points = [0, 50, 90, 99, 100].map { percent in
            "\(percent) % within \(times[last * percent / 100].nanoseconds / 1_000_000) ms"
        }
        return "\(times.count) runs, " + points.joined(separator: ", ")
    }

    /// 5 % loss, late packets, and nothing wrong: no address ever changes its owner. `SIM_MINUTES` sets for how long.
    @Test(.long, arguments: UInt64(0)..<8) func nothingMovesWithoutReason(seed: UInt64) {
        let time = Duration.seconds(60) * Int(Sample.calmMinutes)
        let alarm = Trial.firstFalseAlarm(seed: seed, within: time, .drizzle)
        #expect(alarm == nil, "seed \(seed)")
    }
}

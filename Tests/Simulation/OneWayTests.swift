import TestTier
import Testing
import Wire

/// Links between nodes that work one way, for as long as it lasts: a firewall that drops what comes in, or a network
/// card that hears nothing.
@Suite(.slow) struct OneWayTests {
    /// A client finds each address at one node, while nodes hear each other by some channels and not by others.
    @Test(arguments: Seeds.batches(of: .oneWayLosses)) func everyAddressHasOneOwner(seeds: Seeds) {
        for seed in seeds.numbers {
            guard let violation = Trial.violationUnderOneWayLoss(seed: seed) else { continue }
            let again = Seeds.command(for: seed, test: #function, suite: "OneWayTests")
            Issue.record("\(violation). Again: \(again)")
        }
    }

    /// Neither the pings of a dead node nor an owner's past heartbeats keep the blocked node from noticing.
    @Test(arguments: Seeds.batches(of: .closedPorts)) func everyNodeReportsAClosedPort(seeds: Seeds) {
        for seed in seeds.numbers {
            let time = Trial.timeToNameAClosedPort(seed: seed)
            let again = Seeds.command(for: seed, test: #function, suite: "OneWayTests")
            #expect(time <= .seconds(35), "Again: \(again)")
        }
    }

    @Test(arguments: Seeds.batches(of: .closedPorts)) func aClosedPortTakesNothingFromASlowOwner(seeds: Seeds) {
        for seed in seeds.numbers {
            let again = Seeds.command(for: seed, test: #function, suite: "OneWayTests")
            #expect(Trial.changeAtAClosedPort(seed: seed) == nil, "Again: \(again)")
        }
    }
}

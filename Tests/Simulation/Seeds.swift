import Foundation
import TestTier
import Testing

/// Some seeds in a row, run by one test case.
///
/// What the environment says: `SIM_SEED` is the one seed to run; `SIM_SEEDS` how many each test is to run, from its own
/// first one or from `SIM_FROM`; without it each has its `Sample`.
struct Seeds: CustomTestStringConvertible {
    /// The number of seeds per test case.
    private static let batch: UInt64 = 25
    private static let environment = ProcessInfo.processInfo.environment

    var numbers: [UInt64]

    var testDescription: String {
        guard let first = numbers.first, let last = numbers.last, numbers.count > 1 else { return "\(numbers)" }
        return "\(first)...\(last)"
    }

    /// The seeds of a test, in batches.
    static func batches(of sample: Sample) -> [Seeds] {
        if let seed = number("SIM_SEED") { return [Seeds(numbers: [seed])] }
        let first = number("SIM_FROM") ?? sample.first
        let end = first + sample.count
        let batches = stride(from: first, to: end, by: Int(batch)).map { Array($0..<min($0 + batch, end)) }
        let onceFailed = number("SIM_SEEDS") == nil && Tier.current != .quick ? sample.onceFailed.map { [$0] } : []
        return (onceFailed + batches).map(Seeds.init)
    }

    /// The same for a test with several cases. In `Tier.check`, a seed that has failed runs only with the case in which
    /// it did. The sample's own `onceFailed` have no known case, so they run with all, in `Tier.long`.
    static func batches<Case: Equatable>(
        of sample: Sample, for cases: [Case], onceFailed: KeyValuePairs<UInt64, Case>
    ) -> [(Seeds, Case)] {
        var sample = sample
        sample.onceFailed = Tier.current == .long ? sample.onceFailed + onceFailed.map(\.key) : []
        let isReplaying = Tier.current == .check && number("SIM_SEED") == nil && number("SIM_SEEDS") == nil
        let replays = onceFailed.filter { isReplaying && cases.contains($0.value) }
        return replays.map { (Seeds(numbers: [$0.key]), $0.value) }
            + batches(of: sample).flatMap { seeds in cases.map { (seeds, $0) } }
    }

    static func number(_ name: String) -> UInt64? {
        environment[name].flatMap { UInt64($0) }
    }

    /// The command that reruns one seed of a test.
    static func command(for seed: UInt64, test: String, suite: String = "SimulationTests") -> String {
        "SIM_SEED=\(seed) make test ONLY='Simulation.\(suite)/\(test.prefix { $0 != "(" })'"
    }
}

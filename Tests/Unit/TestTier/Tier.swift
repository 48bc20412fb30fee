import FoundationEssentials
import Glibc
package import Testing

/// Which tests run. `LBD_TIER` selects it, and plain `swift test` gets the first.
package enum Tier: String, CaseIterable, Sendable {
    /// `make check-quick`: no slow tests, and one seed of each simulation.
    case quick
    /// `make check`: also the slow tests, and each seed that has ever failed.
    case check
    /// `make check-long`: all tests.
    case long

    /// The tier of this run.
    package static let current: Tier = {
        let name = ProcessInfo.processInfo.environment["LBD_TIER"] ?? quick.rawValue
        guard let tier = Tier(rawValue: name) else {
            print("LBD_TIER=\(name) is not a tier. Use one of: \(allCases.map(\.rawValue).joined(separator: ", "))")
            exit(EXIT_FAILURE)
        }
        return tier
    }()

    /// Prints the omissions after the summary, because the lines about skipped tests are lost among thousands.
    private static let omissionsAtExit: Void = {
        atexit {
            let slow = current == .quick ? "the slow tests (make check), and " : ""
            print("Left out: \(slow)the long tests and most seeds of the simulation (make check-long)")
        }
    }()

    /// Enables a test from this tier on.
    fileprivate var trait: ConditionTrait {
        .enabled("it needs LBD_TIER=\(rawValue)") {
            let isIncluded = Self.current == self || Self.current == .long
            if !isIncluded { Self.omissionsAtExit }
            return isIncluded
        }
    }
}

extension Trait where Self == ConditionTrait {
    /// For a test that takes about a second or more without optimization.
    package static var slow: Self { Tier.check.trait }
    /// For a test that needs the optimized build.
    package static var long: Self { Tier.long.trait }
}

import Foundation
import TestTier

/// How many seeds a test goes through. Below `Tier.long` it is one. There it is `few`, or `many` with `SIM_MANY`, which
/// `make simulation` sets. `SIM_SEEDS` overrides them all.
///
/// With optimization, a seed takes 0.05 to 0.3 s of processor time. Most mutants show in the first fifty.
struct Sample {
    static let isLarge = ProcessInfo.processInfo.environment["SIM_MANY"] != nil

    /// The first seed.
    var first: UInt64 = 0
    var few: UInt64
    var many: UInt64
    /// Seeds that have failed once. They run from `Tier.check` on. A test with several cases lists them itself.
    var onceFailed: [UInt64] = []

    var count: UInt64 { Seeds.number("SIM_SEEDS") ?? (Tier.current != .long ? 1 : Self.isLarge ? many : few) }

    // Whatever may go wrong, all at a time.
    static let writesInTime = Sample(few: 120, many: 500, onceFailed: [283, 363, 636, 11_709])
    static let lateWrites = Sample(first: 10_000, few: 30, many: 100, onceFailed: [15_959])
    static let besideMetalLB = Sample(first: 20_000, few: 30, many: 100, onceFailed: [27_770, 28_403])
    static let routed = Sample(first: 30_000, few: 30, many: 100)
    static let resources = Sample(first: 50_000, few: 20, many: 100, onceFailed: [50_067, 50_472, 50_682])
    static let leased = Sample(
        first: 90_000, few: 10, many: 100, onceFailed: [4, 90_003, 90_012, 90_019, 90_058, 90_098, 90_125])
    static let forwards = Sample(first: 200_000, few: 15, many: 100, onceFailed: [200_011, 200_076, 200_099])
    static let leasedForwards = Sample(first: 210_000, few: 5, many: 25, onceFailed: [210_047])
    static let deadRouters = Sample(first: 220_000, few: 3, many: 10)
    static let duplicateNodeNames = Sample(first: 40_000, few: 10, many: 50, onceFailed: [40_012, 40_034])
    static let leftovers = Sample(first: 41_000, few: 10, many: 50, onceFailed: [41_035, 41_048])
    static let kubeProxies = Sample(first: 42_000, few: 15, many: 100)
    static let hostAddresses = Sample(first: 60_000, few: 20, many: 100, onceFailed: [60_024, 60_025, 60_054])
    static let withoutCluster = Sample(first: 61_000, few: 20, many: 100)
    static let shares = Sample(first: 80_000, few: 15, many: 75)
    static let pods = Sample(
        first: 110_000, few: 8, many: 50,
        onceFailed: [110_002, 110_004, 110_012, 110_017, 110_019, 110_028, 110_042, 110_110])
    static let podsOfFailingDaemons = Sample(first: 120_000, few: 10, many: 50)
    static let rollouts = Sample(
        first: 170_000, few: 10, many: 50, onceFailed: [170_007, 170_023, 170_026, 170_030, 170_041, 170_097, 170_109])
    static let rolloutsAmongFaults = Sample(first: 180_000, few: 6, many: 25, onceFailed: [180_006])
    static let rescheduling = Sample(first: 230_000, few: 10, many: 50)

    // One fault in a healthy cluster.
    static let lostNodes = Sample(first: 231_000, few: 6, many: 25, onceFailed: [231_019])
    static let powerCuts = Sample(first: 130_000, few: 8, many: 25)
    static let reboots = Sample(first: 140_000, few: 8, many: 25, onceFailed: [140_037])
    static let restartsInABypass = Sample(first: 150_000, few: 8, many: 25, onceFailed: [150_008])
    static let briefCableFaults = Sample(first: 160_000, few: 8, many: 25)
    static let shortOutages = Sample(
        first: 190_000, few: 10, many: 50, onceFailed: [190_012, 190_031, 190_114, 190_158])
    static let lastingOutages = Sample(first: 191_000, few: 12, many: 50)
    static let hostFaults = Sample(first: 192_000, few: 10, many: 50)
    static let sickNodes = Sample(first: 193_000, few: 10, many: 50)
    static let stories = Sample(first: 194_000, few: 4, many: 25, onceFailed: [194_004, 194_006, 194_008])
    static let lostShareNodes = Sample(first: 81_000, few: 5, many: 25)
    static let oneWayLosses = Sample(
        first: 70_000, few: 50, many: 400, onceFailed: [70_013, 70_366, 71_419, 72_218, 101_924, 107_051, 107_057])
    static let closedPorts = Sample(first: 75_000, few: 10, many: 50)
    static let briefOutages = Sample(
        first: 76_000, few: 5, many: 50, onceFailed: [76_006, 76_014, 76_018, 76_023, 76_043, 76_340])
    static let deaths = Sample(few: 60, many: 120)
    static let deathsAfterReturns = Sample(few: 25, many: 80)
    static let deathsAfterCables = Sample(few: 15, many: 80)
    static let clients = Sample(few: 15, many: 60)
    static let stops = Sample(few: 10, many: 25)
    static let returns = Sample(few: 10, many: 25)
    static let cuts = Sample(few: 15, many: 50, onceFailed: [17])
    static let blockedReplies = Sample(few: 10, many: 30)
    static let coldStarts = Sample(few: 5, many: 30)
    static let coldStartsBesideAHost = Sample(few: 5, many: 20)
    /// With fewer, the rate that is allowed for lost probes would be less than one run.
    static let squatters = Sample(few: 20, many: 30)
    static let races = Sample(few: 10, many: 30)
    /// 25 of them are one series of thirty rounds.
    static let rounds = Sample(few: 25, many: 50)

    /// How long no address may move in each of eight healthy clusters, unless `SIM_MINUTES` overrides it.
    static let calmMinutes = Seeds.number("SIM_MINUTES") ?? (isLarge ? 10 : 1)
}

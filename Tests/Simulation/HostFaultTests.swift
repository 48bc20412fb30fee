import TestTier
import Testing

/// Addresses fail over quickly when a host is gone, and not at all when it is not.
@Suite struct HostFaultTests {
    static let runs = Seeds.batches(
        of: .hostFaults, for: HostFault.allCases,
        onceFailed: [
            192_007: .secondSwitch, 192_009: .secondSwitch, 192_023: .secondSwitch, 192_031: .outageBehindAClosedPort,
            192_032: .outageBehindAClosedPort, 192_033: .secondSwitch, 192_037: .secondSwitch, 192_045: .secondSwitch,
            192_047: .secondSwitch, 192_053: .secondSwitch,
        ])

    @Test(.slow, arguments: runs)
    func onlyALostHostCausesAQuickFailover(seeds: Seeds, fault: HostFault) {
        for seed in seeds.numbers {
            guard let harm = fault.harm(seed: seed) else { continue }
            Issue.record("\(harm). Again: \(Seeds.command(for: seed, test: #function, suite: "HostFaultTests"))")
        }
    }

    @Test(.slow, arguments: Seeds.batches(of: .sickNodes), SickNode.allCases)
    func onlyASickNodeIsBypassed(seeds: Seeds, fault: SickNode) {
        for seed in seeds.numbers {
            guard let harm = fault.harm(seed: seed) else { continue }
            Issue.record("\(harm). Again: \(Seeds.command(for: seed, test: #function, suite: "HostFaultTests"))")
        }
    }
}

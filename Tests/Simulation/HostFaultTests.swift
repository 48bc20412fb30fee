import Testing

/// Addresses fail over quickly when a host is gone, and not at all when it is not.
@Suite struct HostFaultTests {
    @Test(arguments: Seeds.batches(of: .hostFaults), HostFault.allCases)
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

import Wire

@testable import Balancer

/// An address of the hosts themselves, where a scenario has one: the check of each node fails now and then, and may
/// fail at a boot.
extension World {
    /// In no pool.
    static let hostAddress = IPAddress.v4(IPv4Address(rawValue: 0xC0A8_01FA))

    /// The programs come up, one after the other.
    mutating func startHostChecks() {
        guard scenario.hasHostAddress else { return }
        hostChecks = daemons.map { _ in false }
        for index in daemons.indices { plan(.hostCheck(index, passes: true), within: .seconds(6)) }
    }

    /// Makes the node's check pass or fail, and plans the next change.
    mutating func setHostCheck(_ index: Int, passes: Bool) {
        guard !isPeaceful else { return }
        put(passes, at: index)
        plan(.hostCheck(index, passes: !passes), within: passes ? .seconds(20) : .seconds(8))
    }

    /// Reports the current result of the node's check to its daemon.
    mutating func reportHostCheck(to daemon: Daemon) {
        guard !hostChecks.isEmpty else { return }
        deliver(.checked(CheckResult(hostChecks[daemon.index] ? .passes : .fails), entry: 0), to: daemon)
    }

    /// After the last fault all checks pass, except one in half of the runs.
    mutating func finalizeHostChecks(allPass: Bool = false) {
        guard !hostChecks.isEmpty else { return }
        let sick = !allPass && Bool.random(using: &rng) ? Int.random(in: daemons.indices, using: &rng) : nil
        for index in daemons.indices { put(index != sick, at: index) }
    }

    private mutating func put(_ passes: Bool, at index: Int) {
        guard hostChecks[index] != passes else { return }
        Log.line("the check of \(daemons[index].name) \(passes ? "passes" : "fails")", at: now)
        hostChecks[index] = passes
        history.disturbedAt = now
        reportHostCheck(to: daemons[index])
    }

    /// Long after the last fault: one node announces the address, and its check passes.
    mutating func checkHostAddress() {
        guard scenario.hasHostAddress else { return }
        let owners = daemons.filter { $0.claims.keys.contains { $0.address == Self.hostAddress } }
        checker.require(
            owners.count == 1 && owners.allSatisfy { hostChecks[$0.index] },
            "\(Self.hostAddress) is answered for by \(owners.map(\.name)), and the checks are \(hostChecks)", at: now)
    }
}

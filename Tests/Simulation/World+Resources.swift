import KubeWatch
import Wire

@testable import Balancer

/// What becomes of MetalLB's custom resources.
enum ResourceStep {
    /// Some IPAddressPools, or all, are deleted: a tool deletes objects and creates them anew.
    case goes
    /// All are there.
    case comes
}

/// MetalLB's custom resources in place of the ConfigMap. They come late, go, and are back within the minute for which
/// lbd waits: no Service may lose its address.
extension World {
    /// How long an object may be gone. A daemon that sees the deletion late also sees the recreation late.
    private static let longestAbsence = Duration.seconds(25)

    /// The pools that the resources describe when all are there.
    var allResources: Pools {
        var pools = self.pools(rangeCount: 1)
        let other = Prefix("192.168.1.224/28").map { [$0.range] } ?? []
        pools.pools.append(Pool(name: "other", ranges: other))
        return pools
    }

    mutating func perform(_ step: ResourceStep) {
        switch step {
        case .goes:
            guard !isPeaceful else { return }
            var rest = allResources
            rest.pools.remove(at: Int.random(in: 0...1, using: &rng))
            let areAllGone = Int.random(in: 0..<3, using: &rng) == 0
            Log.line(areAllGone ? "all pools are deleted" : "\(rest.pools[0].name) is the only pool", at: now)
            publish(server.put(resources: areAllGone ? nil : rest))
            plan(.resources(.comes), within: Self.longestAbsence)
        case .comes:
            Log.line("all pools are there", at: now)
            publish(server.put(resources: allResources))
            // To a node that has never seen them, an address of a pool that is away is another controller's.
            for daemon in daemons where daemon.filePools == nil { daemon.filePools = allResources }
            plan(.resources(.goes), within: .seconds(15))
        }
    }
}

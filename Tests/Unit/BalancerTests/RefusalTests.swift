import KubeWatch
import Testing
import Wire

@testable import Balancer

/// A refused allocation gives the real cause, and the remedy once.
@Suite struct RefusalTests {
    private func shown(_ service: Service, pools: Pools) -> Overview.Service? {
        let rig = Rig.leader(pools: pools, services: [service], links: [Rig.link(2, "eth0", "192.168.1.11/16")])
        return rig.node.overview(at: rig.now).services.first
    }

    @Test(arguments: [nil, "home"]) func aPoolOfOnlyANodesAddressIsReportedWithThatCause(pool: String?) {
        let service = Service.named("a", annotations: pool.map { ["metallb.io/address-pool": $0] } ?? [:])
        let shown = shown(service, pools: Rig.pools("192.168.1.11/32"))
        let cause = "no IPv4 address of the pool \"home\" can be used (192.168.1.11 is the address of node \"pi1\")"
        #expect(shown?.problem == "\(cause): add unused addresses to the pool")
        #expect(shown?.outage?.cause == cause)
        #expect(shown?.outage?.advice == "Add unused addresses to the pool: see man lbd-pools.yaml.")
    }

    @Test(arguments: [nil, "192.168.1.255"]) func avoidBuggyIPsIsNamed(address: String?) {
        var pools = Rig.pools("192.168.1.255-192.168.2.0")
        pools.pools[0].avoidsBuggyIPs = true
        let problem = shown(.named("a", address: address), pools: pools)?.problem
        #expect(problem?.contains("192.168.1.255 is left out of the pool \"home\" by avoid-buggy-ips") == true)
    }

    @Test func aFixedAddressWithOnlyADHCPPoolGetsTwoRemedies() {
        let pools = Pools(pools: [Pool(name: "lan", ranges: [], isLeased: true)])
        #expect(
            shown(.named("a", address: "192.168.1.53"), pools: pools)?.problem
                == "192.168.1.53 is in no pool: add an IPAddressPool that contains it and an L2Advertisement, or "
                + "remove the request and reserve the Service's lease in the router")
    }
}

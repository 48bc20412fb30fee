import Wire

@testable import Allocation
@testable import Balancer

/// What a run is made of, besides its seed.
struct Scenario {
    /// The Lease timing that all daemons use.
    var timing = LeaseTiming()
    /// What is wrong with the daemons, on purpose.
    var mutations: Mutations = .nothing
    /// Whether a write may come into effect long after its sender's time-out. Without, it does within five seconds of
    /// leaving the process, or never.
    var hasLateWrites = false
    /// Whether MetalLB's controller comes and goes.
    var hasMetalLB = false
    /// Whether MetalLB's custom resources are the pools, not a ConfigMap. They come late, go and come back.
    var hasResources = false
    /// Whether addresses are announced to a router by BGP, and not on the LAN.
    var hasRouter = false
    /// Whether the router's DHCP server gives the addresses of the pool.
    var hasDHCP = false
    /// Whether Services ask for port forwards, of a router that loses packets, hangs and restarts.
    var hasForwards = false
    /// Whether nodes have kube-proxies, which die and come back.
    var hasKubeProxies = false
    /// Whether there are Services with pods and requests for them, and the daemons run the bypass.
    var hasPods = false
    /// Whether the client keeps connections open to these Services, and whether those have session affinity.
    var hasOpenConnections = false
    var hasAffinity = false
    /// Whether the hosts of these pods lose power and reboot.
    var hasHostFaults = false
    /// Whether Kubernetes is as slow after a boot as on a Pi, and marks the Nodes whose kubelets do not report.
    var hasSlowKubernetes = false
    /// How much later than lbd a node's kube-proxy may hear of a change.
    var proxyLag = Duration.zero
    /// Whether a NetworkPolicy rejects probes from other nodes, for each listed address, even of a dead pod.
    var hasPolicy = false
    /// Whether the load balancers have few pods, which are replaced while nodes lose the API server.
    var hasRollouts = false
    /// Whether the first node in an address's order takes it back.
    var failsBack = false
    /// Whether the nodes have an address of their own, with checks that fail and pass again.
    var hasHostAddress = false
    /// Whether the clients of each Service are shared out among the nodes.
    var hasShares = false
    /// Whether in some runs objects are renamed, overwritten or deleted, and then all daemons restart.
    var restartsAll = false
    /// Whether there is an API server. Without one the nodes have the host address alone.
    var hasCluster = true
    /// Whether addresses are probed before they are assigned.
    var probes = true
    /// What goes wrong, and how often; nil where the seed draws that.
    var weather: Weather?
    /// How many nodes there are.
    var nodeCounts = 3...5
    /// How long faults happen.
    var turmoil = Duration.seconds(25)
    /// The time without faults before the final checks. Eight seconds of it go to finding out that an address is free.
    var peace = Duration.seconds(38)

    /// Whether the daemons run `Apps` and `Notifications`. The `Oracle` cannot follow requests through a router, or to
    /// shared addresses.
    var hasOracle: Bool { hasCluster && !hasRouter && !hasShares }

    /// Has the addresses leased, and waits until a lease that nobody renews has expired.
    mutating func useDHCP() {
        hasDHCP = true
        peace = DHCPServer.leaseTime + .seconds(60)
    }

    /// Adds port forwards, and waits until those without pods are removed and all others are renewed.
    mutating func useForwards() { (hasForwards, turmoil, peace) = (true, .seconds(90), .seconds(120)) }

    /// Adds rollouts and outages of the API server to `base`, and waits until the last rollout has settled.
    mutating func useRollouts(_ base: Weather?) {
        (hasRollouts, weather, nodeCounts) = (true, base, 2...5)
        (turmoil, peace) = (.seconds(150), .seconds(50))
    }

    /// Adds pods and faults of hosts, cables and daemons to `base`, for long enough that Kubernetes notices some.
    mutating func useFailingHosts(_ base: Weather) {
        (hasPods, hasHostFaults, nodeCounts) = (true, true, 2...5)
        weather = base
        weather?.faults = Fault.ofDaemons + [.restart, .unplug, .unplug]
        weather?.faultInterval = .seconds(15)
        (turmoil, peace, proxyLag) = (.seconds(80), .seconds(160), .seconds(25))
    }
}

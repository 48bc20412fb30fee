public import ARP
public import DHCP
public import Heartbeat
public import KubeWatch
public import NetLink
public import SWIM
public import Wire

/// What happens to the Balancer.
public enum Event: Hashable, Sendable {
    /// The daemon has started; the first event. `saved` is nil if the state folder was empty, `handover` if no earlier
    /// daemon since the boot has left one.
    case started(saved: Saved?, handover: RestartHandover?)
    /// A pools configuration was read and is valid in itself, apart from the problems in `mistakes`.
    case pools(Pools, from: PoolsSource, mistakes: [PoolsProblem] = [])
    /// A pools configuration was read and is not valid; `problem` is its first error, `FILE:LINE:COLUMN: error: …`.
    case poolsRefused(problem: String, from: PoolsSource)
    /// The cluster has no IPAddressPool any more.
    case resourcesVanished
    /// The cluster changed. A ConfigMap that is there comes as `pools` or `poolsRefused`, never as `upserted`, and so
    /// do MetalLB's custom resources.
    case change(Change)
    /// A write ended.
    case wrote(WriteID, Outcome)
    /// The gossip has learnt something.
    case gossip(SWIM.Report)
    /// The gossip's port has been opened, or another program has it, such as a speaker of MetalLB.
    case gossipPort(isOpen: Bool)
    /// A report of the heartbeat's failure detector.
    case heartbeat(Heartbeat.Report)
    /// The gateways that `NetworkDirective.findGateways` asked for; none where the routing tables have none. `hosts`
    /// are clients that were seen lately: they may reply where a gateway does not.
    case gateways([Gateway], hosts: [ScopedAddress] = [])
    /// A reply to a request of `NetworkDirective.ask`, or the end of that request.
    case asked(ARP.Resolver.Report)
    /// The end of a `NetworkDirective.connect`.
    case connected(SocketAddress, ConnectOutcome)
    /// The end of a `NetworkDirective.probePod`.
    case podProbed(SocketAddress, PodProbeOutcome)
    /// The vendor of a MAC address, if it is known. Comes before anything that this host sent.
    case vendor(MACAddress, String)
    /// Results of `NetworkDirective.probe`, and claims that `NetworkDirective.watch` has shown.
    case probed([ARP.Prober.Report])
    /// The DHCP client reports what became of a lease.
    case dhcp(DHCP.Client.Report)
    /// Another daemon has sent this by `Directive.post`.
    case posted([UInt8])
    /// A report of the BGP sessions.
    case peering(PeeringReport)
    /// All network interfaces, at start and after each change of one.
    case links([Link])
    /// Whether kube-proxy on this node reports that it is healthy: at the start, and after each change.
    case kubeProxy(isHealthy: Bool)
    /// Whether kube-proxy's health check has had no response for seconds, after each change.
    case kubeProxyDelay(isLate: Bool)
    /// Whether the kernel itself replies to ARP for the addresses of Services: see `NetworkDirective.checkKernel`.
    case kernel(isAnswering: Bool)
    /// The check of the entry of `hostAddresses` with this number has another result than before.
    case checked(CheckResult, entry: Int)
    /// A feature reports or requests something.
    case feature(FeatureReport)
    /// The instant asked for by the last `Directive.wake` has come; also harmless at any other time.
    case timer
    /// SIGTERM: hand over and end.
    case stop
    /// SIGUSR2: the same, and the host is shutting down.
    case shutdown
    /// SIGUSR1: end at once and keep everything for the daemon that follows.
    case restart
}

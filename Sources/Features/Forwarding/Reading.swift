import NetLink
import Wire

/// What the kernel shows at one time.
struct Reading {
    /// A setting that keeps the kernel from forwarding.
    struct Switch: Hashable {
        /// Its name for sysctl(8).
        var key: String
        /// nil if it is for all interfaces.
        var interface: String?
        /// Whether only the way to other nodes' pods needs it.
        var sparesOwnPods = false
    }

    var isProxyHealthy = true
    /// The first setting that is off and should be on.
    var switchedOff: Switch?
    /// For each family, whether nftables has kube-proxy's rules.
    var hasRules: [AddressFamily: Bool] = [:]
    /// The routes to `Targets.samples`, except for default routes.
    var routes: [Targets.Path: NextHop] = [:]
    /// Whether such a route leads to `Targets.ownPod`; nil if that is not known.
    var hasOwnPodRoute: Bool?
    /// The endpoints for which clients' unanswered packets have lately come in. A packet that was not translated has
    /// the Service's address here.
    var asked: Set<IPAddress> = []
    /// Those of them for which the packets were TCP, which unlike UDP always calls for a reply.
    var opened: Set<IPAddress> = []
    /// The endpoints for which packets from outside have passed this node's firewall.
    var passed: Set<IPAddress> = []
    /// Those whose first replies have passed it. A reset or an ICMP error is a reply too.
    var answered: Set<IPAddress> = []
    /// The Services' addresses to which clients send on conntrack entries without translation.
    var stuck: Set<IPAddress> = []
    /// The attempts that began after the previous reading. One that this node could not make has no entry.
    var outcomes: [SocketAddress: ConnectOutcome] = [:]
    /// For those that were traced, whether they were translated. One that conntrack has not seen has no entry.
    var translations: [SocketAddress: Bool] = [:]
}

import Varlink

/// The Varlink interface `io.lbd`.
package enum StatusInterface {
    /// The socket's name in the runtime folder, such as /run/lbd/io.lbd.
    package static let socketName = "io.lbd"
    /// The method for the present.
    static let getStatus = "io.lbd.GetStatus"
    /// The method for the past.
    static let getHistory = "io.lbd.GetHistory"

    /// The reply to `getHistory`.
    struct HistoryReply: Codable, Hashable {
        /// The oldest first.
        var entries: [HistoryEntry]
    }

    /// The daemon's description of itself as a Varlink server.
    static let info = ServerInfo(
        vendor: "lbd", product: "lbd", version: version, url: "man:lbd(8)",
        interfaces: [Interface(description: description)])

    /// The reply to any call outside org.varlink.service. `status` and `history` are called only if the reply needs
    /// them.
    static func reply(to call: Call, status: () -> NodeStatus, history: () -> [HistoryEntry]) -> Reply {
        guard [getStatus, getHistory].contains(call.method) else { return .failure(.methodNotImplemented(call.method)) }
        if let unknown = call.unknownParameter() { return .failure(.invalidParameter(unknown)) }
        return call.method == getStatus ? Reply(status().withShortMessages) : Reply(HistoryReply(entries: history()))
    }

    /// Describes the same fields as `NodeStatus`.
    private static let description = """
        # The state of the cluster, as seen by lbd on one node.
        interface io.lbd

        # An address that a Service has. owner: the node that announces it by ARP or NDP. advertisers: the nodes that
        # announce it by BGP. interfaces: where this node announces it. announcedSeconds: how long this node has
        # announced it; unset if it does not. carriers: set if its clients are spread over several nodes.
        type Address (
          address: string,
          owner: ?string,
          advertisers: []string,
          interfaces: []string,
          announcedSeconds: ?int,
          carriers: ?[]Carrier
        )

        # A node that carries some clients of an address, and how many.
        type Carrier (
          node: string,
          clients: int
        )

        # A Service with endpoints on a failed node. cause: unreachable, unresponsive, shutting-down or recovering.
        # state: bypassed,
        # skipped or down. reason: why it is skipped or down, or which of its traffic is not redirected. seconds: how
        # long ago the node failed.
        type Bypass (
          service: string,
          node: string,
          cause: string,
          state: string,
          reason: ?string,
          seconds: int
        )

        # A port that the router is to forward from the Internet. state: open, double-nat, closing, failed, pending or
        # off. port: the external one, such as 443/tcp. target: the Service's address and port. Both are unset for a
        # mistake in the annotation. via: PCP, NAT-PMP or UPnP. reason: why it is not open, or a limitation.
        type Forward (
          service: string,
          state: string,
          port: ?string,
          target: ?string,
          externalAddress: ?string,
          via: ?string,
          reason: ?string
        )

        # One way to reach an app; entries with the same name belong to one app. object: the Service, route or host
        # address that it is reached by. service: the one whose pods run it. state: up, down or unknown. reason: why it
        # is not up, in a few words. incident: the id of the one that it is down with. suppression: why it raises no
        # alarm: starting, maintenance or unmonitored. url: the link of its tile.
        type App (
          name: string,
          object: string,
          service: ?string,
          state: string,
          reason: ?string,
          incident: ?string,
          suppression: ?string,
          url: ?string
        )

        # The state of a node: up, down or unknown. reason: what is wrong with it or its lbd. suppression: as in App.
        type NodeHealth (
          name: string,
          state: string,
          reason: ?string,
          suppression: ?string
        )

        # One outage. id: names its first cause, alike on all nodes. kind: unreachable, pods-failed, not-ready,
        # no-pod-network, control-plane, silent or isolated for a node; for apps that of an Outage; power-cut or
        # starting after a boot of all nodes. start, causeStart, causeEnd, end: in seconds since 1970 began (UTC); the
        # cause in the title may begin later, and a node's apps may need longer than the node. startUnknown,
        # endedUnseen: lbd did not see that happen. effects: on the apps, and what lbd did. apps: those that are down.
        # notable: it has lasted long enough for a notification.
        type Incident (
          id: string,
          kind: string,
          node: ?string,
          title: string,
          start: int,
          startUnknown: ?bool,
          causeStart: ?int,
          causeEnd: ?int,
          end: ?int,
          endedUnseen: ?bool,
          effects: string,
          apps: []string,
          advice: ?string,
          command: ?string,
          details: []string,
          notable: ?bool
        )

        # An Ingress, HTTPRoute or IngressRoute. name: NAMESPACE/NAME. backends: NAMESPACE/SERVICE:PORT. outage: its
        # own, a backend's or its controller's.
        type Route (
          kind: string,
          name: string,
          backends: []string,
          outage: ?Outage
        )

        # What the loss of a node would take down. The Services whose only ready pods are there are apps (LoadBalancer
        # Services and backends of routes), ingress controllers or internalServices. behindControllers: the other
        # backends of those controllers.
        type Risk (
          node: string,
          apps: []string,
          controllers: []string,
          behindControllers: []string,
          internalServices: []string,
          onlyDNS: bool,
          onlyControlPlane: bool,
          advice: ?string
        )

        # What lbd does about an unreachable node after lbd enroll --reschedule. state: waiting, tainted or leftover
        # for the node; evicted or stays for a pod; failing or stuck for a replacement that cannot get its image.
        # reason: why lbd does not go on. services: those that select the pod. hasLocalData: it has a hostPath folder.
        type Rescheduling (
          node: string,
          state: string,
          pod: ?string,
          reason: ?string,
          services: ?[]string,
          hasLocalData: ?bool
        )

        # An address of the hosts themselves, from hostAddresses in lbd.yaml. checks: one for each node that has it there.
        type HostAddress (
          address: Address,
          checks: []Check
        )

        # How a node's own check stands. result: passes, starting or fails. reason: what the asked node has seen itself.
        type Check (
          node: string,
          result: string,
          reason: ?string
        )

        # A Service of type LoadBalancer that lbd serves. problem: why it has no address, lacks the requested one,
        # or is not announced. names: the .local names that this node publishes. links: what a browser
        # can open there.
        type Service (
          namespace: string,
          name: string,
          addresses: []Address,
          readyEndpoints: int,
          problem: ?string,
          names: ?[]string,
          links: ?[]Link,
          outage: ?Outage
        )

        # Why clients cannot reach a Service. kind: no-address, no-lease, other-class, foreign-status, no-endpoints,
        # node-down, not-announced or bad-route. state: down; pending while a new Service waits for its address;
        # suspected if this node cannot tell. advice, command: how to fix it. nodes: those that are down.
        type Outage (
          kind: string,
          state: string,
          cause: string,
          advice: string,
          command: ?string,
          nodes: ?[]string
        )

        # A page of a Service. title: what people call it.
        type Link (
          title: string,
          url: string
        )

        # A Service of type LoadBalancer that lbd leaves to another load balancer. reason: why.
        type Other (
          namespace: string,
          name: string,
          addresses: []string,
          reason: string,
          outage: ?Outage
        )

        # An active pool. protocol: layer2 or bgp. addresses: FIRST-LAST, in order; the first is
        # dhcp if a DHCP server assigns them. free: how many are left.
        # reserved: its addresses that no Service gets; unset where there are none.
        type Pool (
          name: string,
          protocol: string,
          autoAssign: bool,
          addresses: []string,
          used: int,
          free: int,
          conflicts: []Conflict,
          reserved: ?[]Reserved
        )

        # An address of a pool that no Service gets. reason: what it is.
        type Reserved (
          address: string,
          reason: string
        )

        # An address in use by a host that is not a node. station: its MAC address.
        type Conflict (
          address: string,
          station: string
        )

        # A node with a daemon. addresses: those of its interfaces, with prefix lengths. kubeProxy: healthy or silent;
        # lbd prefers nodes where it is healthy. Unset where that is not known, or the cluster has none. problem: why
        # the node may not announce addresses, or does so only as a last resort.
        type Member (
          name: string,
          alive: bool,
          addresses: []string,
          kubeProxy: ?string,
          problem: ?string
        )

        # A member of the group that gossips. status: alive, suspect, dead or left. address: where it listens,
        # ADDRESS:PORT. seconds: how long it has had this status. stretch: how many times the usual time it has to
        # answer, since it is slow or its link loses packets; unset where it does well.
        type GossipMember (
          name: string,
          status: string,
          address: string,
          seconds: int,
          stretch: ?int
        )

        # The addresses that the node has placed on an interface of its own, because it announces them. mode: interface
        # or dummy, as in lbd.yaml.
        type Placement (
          mode: string,
          addresses: []string
        )

        # What has been counted of the gossip since the start, in packets. undecryptable: not encrypted, or with another
        # secret. malformed: what cannot be read. strangers: the hosts that are no nodes of this cluster, and gossip
        # with another secret. unreached: the members that this node's multicast does not reach, so that it sends its
        # heartbeats to them by unicast.
        type GossipTraffic (
          received: int,
          sent: int,
          undecryptable: int,
          malformed: int,
          strangers: ?[]string,
          unreached: ?[]string
        )

        # A router that this node has a BGP session with, or is to have. state: how far the session is (RFC 4271 section
        # 8.2.2). seconds: how long it has been in this state. announced, wanted: how many routes this node has
        # announced to the router, and is to announce. received: how many the router has sent; they are dropped.
        # capabilities: unless established, none. bfd: Up, Init, Down or AdminDown; unset where it is not used.
        # lastError: why the last session or try ended.
        type Peer (
          address: string,
          port: int,
          asn: int,
          state: string,
          seconds: int,
          announced: int,
          wanted: int,
          received: int,
          capabilities: []string,
          bfd: ?string,
          lastError: ?string
        )

        # The last line of the journal that was a warning or an error, unless its cause is gone.
        type LastError (
          message: string,
          secondsAgo: int
        )

        # Everything at once. node: the one that replies. leader: the one that assigns addresses, if known.
        # problems: what is wrong and what to do about it, the worst first. placement: unset where lbd.yaml has none.
        # cluster: false if lbd.yaml says that there is none. hostAddresses: unset where lbd.yaml has none.
        # others: unset where there are none. gossipTraffic: unset while this node does not gossip.
        # servicesCurrent: false while this node cannot reach the API server or its network.
        # trafficWarnings: where clients have lately got no replies through this node, which may be intended.
        # notifies: whether notifications are on. notificationProblem: the problem that says why they fail.
        # forbiddenRoutes: the kinds of routes that RBAC does not let lbd read.
        # incidents: those that are not over. apps: at most 1,000 of Services and 1,000 of routes. moreAppsDown: how
        # many Services are down besides.
        method GetStatus() -> (
          node: string,
          version: string,
          leader: ?string,
          problems: []string,
          incidents: ?[]Incident,
          apps: ?[]App,
          moreAppsDown: ?int,
          nodes: ?[]NodeHealth,
          notes: ?[]string,
          trafficWarnings: ?[]string,
          lastError: ?LastError,
          placement: ?Placement,
          cluster: ?bool,
          hostAddresses: ?[]HostAddress,
          services: []Service,
          servicesCurrent: ?bool,
          others: ?[]Other,
          bypasses: ?[]Bypass,
          bypassProblem: ?string,
          notifies: ?bool,
          notificationProblem: ?string,
          forwards: ?[]Forward,
          routes: ?[]Route,
          forbiddenRoutes: ?[]string,
          risks: ?[]Risk,
          rescheduling: ?[]Rescheduling,
          pools: []Pool,
          members: []Member,
          gossip: []GossipMember,
          gossipTraffic: ?GossipTraffic,
          peers: []Peer,
          page: ?string
        )

        # Something that happened. time: in seconds since 1970 began (UTC). kind: move, error, warning or notice. text:
        # what, and why. times: how many times in a row; unset for once. from, to, reason: of a move, the old owner of the
        # addresses, the new one, and why: new, unneeded, stopped, silent, network, barred, kube-proxy, defect, pod,
        # endpoint, check or order.
        type Entry (
          time: int,
          kind: string,
          text: string,
          times: ?int,
          from: ?string,
          to: ?string,
          reason: ?string
        )

        # What happened last, as the node saw it, the oldest first.
        method GetHistory() -> (
          entries: []Entry
        )

        """
}

/// The state of the cluster as one node sees it: what `lbd status` shows. All lists are sorted.
public struct Overview: Hashable, Sendable {
    /// A Service that is lbd's to serve.
    public struct Service: Hashable, Sendable, Codable {
        /// Its namespace.
        public var namespace: String
        /// Its name.
        public var name: String
        /// The addresses in its status, ascending.
        public var addresses: [Address]
        /// How many of its endpoints serve.
        public var readyEndpoints: Int
        /// Why it has no address, or not the one it asks for, or why no node announces it; nil where all is well.
        public var problem: String?
        /// Its names in `.local` that this node publishes, the best one first; nil if there are none.
        public var names: [String]?
        /// What a browser can open there; nil if it speaks no HTTP.
        public var links: [Link]?
        /// Why clients cannot reach it; nil if they can.
        public var outage: Outage?

        /// A value with these fields.
        package init(
            namespace: String, name: String, addresses: [Address], readyEndpoints: Int, problem: String? = nil,
            links: [Link]? = nil, outage: Outage? = nil
        ) {
            (self.namespace, self.name, self.addresses) = (namespace, name, addresses)
            (self.readyEndpoints, self.problem, self.links, self.outage) = (readyEndpoints, problem, links, outage)
        }
    }

    /// A page of a Service.
    public struct Link: Hashable, Sendable, Codable {
        /// What people call it.
        public var title: String
        /// Where it is: by name, if there is one.
        public var url: String

        package init(title: String, url: String) { (self.title, self.url) = (title, url) }
    }

    /// A Service of type LoadBalancer that lbd leaves to another load balancer.
    public struct Other: Hashable, Sendable, Codable {
        /// Its namespace.
        public var namespace: String
        /// Its name.
        public var name: String
        /// The addresses in its status, ascending.
        public var addresses: [String]
        /// Why lbd leaves it alone, and what has lbd serve it.
        public var reason: String
        /// Set if no load balancer has given it an address.
        public var outage: Outage?

        /// A value with these fields.
        package init(namespace: String, name: String, addresses: [String], reason: String, outage: Outage? = nil) {
            (self.namespace, self.name, self.addresses, self.reason) = (namespace, name, addresses, reason)
            self.outage = outage
        }
    }

    /// An address that a Service has.
    public struct Address: Hashable, Sendable, Codable {
        /// The address.
        public var address: String
        /// The node that announces it; nil where none can.
        public var owner: String?
        /// The nodes that advertise it to routers, ascending; empty where it is not advertised.
        public var advertisers: [String] = []
        /// The names of the interfaces that this node announces it on, ascending; empty where another node does.
        public var interfaces: [String]
        /// How long this node has announced it, by layer 2 or to routers, in whole seconds; nil if it does not.
        public var announcedSeconds: Int?
        /// The nodes among which its clients are shared out, ascending; nil where the owner has them all.
        public var carriers: [ShareNode]?

        /// A value with these fields.
        package init(
            address: String, owner: String? = nil, advertisers: [String] = [], interfaces: [String],
            announcedSeconds: Int? = nil, carriers: [ShareNode]? = nil
        ) {
            (self.address, self.owner, self.advertisers, self.interfaces) = (address, owner, advertisers, interfaces)
            (self.announcedSeconds, self.carriers) = (announcedSeconds, carriers)
        }
    }

    /// A node that gets the traffic of some clients of a shared address.
    public struct ShareNode: Hashable, Sendable, Codable {
        /// Its name.
        public var node: String
        /// How many of the hosts that have resolved the address within a week were sent to this node.
        public var clients: Int

        /// A value with these fields.
        package init(node: String, clients: Int) { (self.node, self.clients) = (node, clients) }
    }

    /// An address of the hosts themselves, from `hostAddresses` in lbd.yaml.
    public struct HostAddress: Hashable, Sendable, Codable {
        /// The address, and the node that announces it.
        public var address: Address
        /// The result of its check on each node that has the entry, ascending by node.
        public var checks: [Check]

        /// A value with these fields.
        package init(address: Address, checks: [Check]) { (self.address, self.checks) = (address, checks) }
    }

    /// The result of a node's check.
    public struct Check: Hashable, Sendable, Codable {
        /// The node.
        public var node: String
        /// `passes`, `starting` or `fails`.
        public var result: String
        /// What was seen; nil if the check passes, or if it is another node's.
        public var reason: String?

        /// A value with these fields.
        package init(node: String, result: String, reason: String? = nil) {
            (self.node, self.result, self.reason) = (node, result, reason)
        }
    }

    /// An address that a host uses which is no node of the cluster.
    public struct Conflict: Hashable, Sendable, Codable {
        /// The address.
        public var address: String
        /// The host's MAC address.
        public var station: String

        /// A value with these fields.
        package init(address: String, station: String) { (self.address, self.station) = (address, station) }
    }

    /// An address that a pool holds and no Service gets.
    public struct Reserved: Hashable, Sendable, Codable {
        /// The address.
        public var address: String
        /// What it is, in words that complete "it is …".
        public var reason: String

        /// A value with these fields.
        package init(address: String, reason: String) { (self.address, self.reason) = (address, reason) }
    }

    /// An active pool.
    public struct Pool: Hashable, Sendable, Codable {
        /// Its name.
        public var name: String
        /// How its addresses are announced: `layer2` or `bgp`.
        public var `protocol`: String
        /// Whether a Service that does not ask for this pool may get an address of it.
        public var autoAssign: Bool
        /// Its ranges, `FIRST-LAST`, in the order of the configuration.
        public var addresses: [String]
        /// How many of its addresses Services have.
        public var used: Int
        /// How many more it can give away; saturates.
        public var free: Int
        /// Its addresses that other hosts use, as far as this node found out while it led; ascending.
        public var conflicts: [Conflict] = []
        /// Its addresses that no Service gets, such as the gateway's; ascending. Nil if there are none.
        public var reserved: [Reserved]?

        /// A value with these fields.
        package init(
            name: String, protocol: String, autoAssign: Bool, addresses: [String], used: Int, free: Int,
            conflicts: [Conflict] = [], reserved: [Reserved]? = nil
        ) {
            (self.name, self.protocol, self.autoAssign, self.addresses) = (name, `protocol`, autoAssign, addresses)
            (self.used, self.free, self.conflicts, self.reserved) = (used, free, conflicts, reserved)
        }
    }

    /// A node with a daemon.
    public struct Member: Hashable, Sendable, Codable {
        /// The node's name.
        public var name: String
        /// Whether its daemon is alive.
        public var isAlive: Bool
        /// The addresses of its usable interfaces, with their prefix lengths, ascending.
        public var addresses: [String]
        /// The state of its kube-proxy: `healthy` or `silent`; nil where that is not known, or the cluster has none.
        public var kubeProxy: String?
        /// Why it announces nothing, or only as a last resort, although its daemon is alive; nil where it may.
        public var problem: String?

        /// A value with these fields.
        package init(name: String, isAlive: Bool, addresses: [String], kubeProxy: String? = nil, problem: String? = nil)
        {
            (self.name, self.isAlive, self.addresses, self.kubeProxy) = (name, isAlive, addresses, kubeProxy)
            self.problem = problem
        }

        private enum CodingKeys: String, CodingKey { case name, isAlive = "alive", addresses, kubeProxy, problem }
    }

    /// A member of the group that gossips: a node, or another program that speaks the protocol.
    public struct GossipMember: Hashable, Sendable, Codable {
        /// Its name: that of its node.
        public var name: String
        /// Its status: `alive`, `suspect`, `dead` or `left`.
        public var status: String
        /// Where it listens: `ADDRESS:PORT`.
        public var address: String
        /// How long it has had this status, in whole seconds.
        public var seconds: Int
        /// By what factor the gossip extends the member's time to reply, since it is slow or its link loses packets;
        /// nil for the usual time.
        public var stretch: Int?

        /// A value with these fields.
        package init(name: String, status: String, address: String, seconds: Int, stretch: Int? = nil) {
            (self.name, self.status, self.address, self.seconds) = (name, status, address, seconds)
            self.stretch = stretch
        }
    }

    /// The node that gives Services their addresses; nil where none is known.
    public var leader: String?
    /// Ascending by address.
    public var hostAddresses: [HostAddress]
    /// Ascending by namespace and name.
    public var services: [Service]
    /// The Services that lbd leaves to others, ascending by namespace and name.
    public var others: [Other]
    /// In the order of the configuration.
    public var pools: [Pool]
    /// Ascending by name.
    public var members: [Member]
    /// The group as the gossip shows it, ascending by name.
    public var gossip: [GossipMember]
    /// What is wrong and what to do about it, the worst first.
    public var problems: [String]
    /// Whether the Services and their owners are up to date: this node reaches the API server and its network.
    public var isCurrent = true

    /// A value with these fields.
    package init(
        leader: String? = nil, hostAddresses: [HostAddress], services: [Service], others: [Other], pools: [Pool],
        members: [Member], gossip: [GossipMember], problems: [String], isCurrent: Bool = true
    ) {
        (self.leader, self.hostAddresses, self.services, self.others) = (leader, hostAddresses, services, others)
        (self.pools, self.members, self.gossip, self.problems) = (pools, members, gossip, problems)
        self.isCurrent = isCurrent
    }
}

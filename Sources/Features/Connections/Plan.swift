import KubeWatch
import Model
import NetLink
import Wire

/// The connections of a handover, by the node of their pod. That node has to take part, because the pod must go on
/// seeing the source address and port that it knows.
struct Plan: Hashable, Sendable {
    /// Those that can move.
    var connections: [String: [TrackedConnection]] = [:]
    /// How many open ones cannot: their endpoint is on none of the participating nodes, or is not listed any more.
    var strandedCount = 0

    /// `participants` are the nodes that can rewrite connections, this one included. `hosts` show which nodes are
    /// shutting down.
    init(
        _ all: [TrackedConnection], slices: EndpointSlices, participants: Set<String>,
        hosts: [String: HostState]
    ) {
        guard !all.isEmpty else { return }
        var nodes: [IPAddress: String] = [:]
        for endpoint in slices.byService.values.joined().lazy.flatMap(\.endpoints) {
            // A new pod may already have the address of one that has ended.
            guard let address = endpoint.address.flatMap({ IPAddress($0) }),
                endpoint.isServing || nodes[address] == nil
            else { continue }
            nodes[address] = endpoint.nodeName ?? nodes[address]
        }
        for connection in all {
            if let node = nodes[connection.server.address], participants.contains(node) {
                // An entry would pin the flow to a pod that is about to end. Without one, the bypass picks another.
                if connection.transport == TrackedConnection.udp, hosts[node]?.daemon == .shuttingDown { continue }
                connections[node, default: []].append(connection)
            } else if connection.isOpen {
                strandedCount += 1
            }
        }
    }
}

/// What has become of a `Plan` on the node that takes the addresses.
struct Installation: Hashable, Sendable {
    /// What gives way if this node has an entry of its own for a client's port.
    enum Mode {
        /// The address is not here yet, so that entry is a leftover. No connection moves unless all can.
        case optional
        /// A live TCP entry stays, since it belongs to a newer connection.
        case necessary
        /// So does a UDP flow that another pod has answered.
        case late

        /// Whether this node's `own` entry stays.
        func keeps(_ own: Flow) -> Bool {
            self != .optional && own.isLiveTCP
                || self == .late && own.transport == TrackedConnection.udp && own.isAnswered
        }
    }

    /// A connection that leads through this node now.
    struct Moved: Hashable, Sendable {
        /// The old owner's entry.
        var connection: TrackedConnection
        /// The node of its pod.
        var node: String
        /// The source of its packets when they leave this node; nil if the pod is here.
        var source: SocketAddress?
    }

    /// Entries that another node must have, as many as fit into a message.
    struct Check: Hashable, Sendable {
        var node: String
        var entries: [TrackedConnection]
    }

    /// What is left to ask after a `Directive.examine`.
    var checks: [Check] = []
    var moved: [Moved] = []
    /// Those whose client port has an entry here that stays: a newer one, or the same from an earlier handover.
    var superseded: [TrackedConnection] = []
    /// How many open connections cannot move.
    var strandedCount = 0
    /// What the kernel has refused, or lacks.
    var problem: String?

    /// The problem of a `node` on which packets reach the pods without passing conntrack, as with Cilium.
    static func untracked(on node: String) -> String { "conntrack on \"\(node)\" does not see some of them" }

    /// What the previous owner and the pods' nodes have to do, in order.
    func requests(donor: String) -> [(node: String, body: Message.Body)] {
        // A superseded entry would keep the newer connection from ever moving to the previous owner.
        let obsolete = moved.filter { $0.node != donor }.map(\.connection) + superseded
        var requests = Message.pages(of: obsolete).map { (node: donor, body: Message.Body.expire($0)) }
        for (node, group) in Dictionary(grouping: moved, by: \.node).sorted(by: { $0.key < $1.key }) {
            let redirects = group.compactMap { moved in
                moved.source.map { source in
                    var redirect = node == donor ? moved.connection : moved.connection.forwarded
                    redirect.peer = source
                    return redirect
                }
            }
            requests += Message.pages(of: redirects).map { (node, .redirect($0)) }
        }
        return requests
    }
}

extension TrackedConnection {
    /// kube-proxy's timeout for an idle TCP connection.
    private static let idleSeconds: UInt32 = 86_400
    /// conntrack's timeout while data is unacknowledged. That of a handshake is shorter.
    private static let unacknowledgedSeconds: UInt32 = 300
    private static let datagramOverlapSeconds: UInt32 = 5

    /// The entry for the new path. A handshake or a transfer that is under way is taken as complete, since its last
    /// packets may pass the entry by. A UDP flow outlasts its `overlap`, whose replies it carries.
    var settled: TrackedConnection {
        var entry = self
        if transport == Self.tcp, isOpen {
            (entry.state, entry.isAssured) = (Self.established, true)
            if timeoutSeconds <= Self.unacknowledgedSeconds { entry.timeoutSeconds = Self.idleSeconds }
        }
        entry.timeoutSeconds = max(entry.timeoutSeconds, transport == Self.udp ? retired.timeoutSeconds : 1)
        return entry
    }

    /// The entry that keeps the old path open on the pod's node. It would capture a new UDP flow from the same port,
    /// which no SYN announces. So it ends long before the old owner's `retired` entry frees that port, and before that
    /// node could have rebooted.
    var overlap: TrackedConnection {
        var entry = retired
        if transport == Self.udp { entry.timeoutSeconds = Self.datagramOverlapSeconds }
        return entry
    }

    /// The same connection as the next node sees it, after this translation.
    var forwarded: TrackedConnection {
        var next = self
        (next.client, next.destination) = (peer, server)
        return next
    }
}

/// Whether this node and the others hear each other.
enum GossipCheck {
    /// How a TCP connection to another node's gossip ended.
    enum Outcome: Hashable {
        /// The node accepted it.
        case connected
        /// The node is there, but no program listens (ECONNREFUSED).
        case refused
        /// No answer came in time, or the network has no route; `reason` says which.
        case silent(reason: String)
    }

    /// Another node, or another program that gossips.
    struct Peer: Hashable {
        /// Its name; without a daemon, its address in the settings' `join`.
        var name: String
        /// Where it listens: `ADDRESS:PORT`.
        var address: String
        /// Whether its Lease is renewed; nil if it has none.
        var isAlive: Bool?
        /// Its state in the gossip: `alive`, `suspect`, `dead` or `left`; nil if the gossip does not know it.
        var gossip: String?
        /// The outcome of a connection to it.
        var outcome: Outcome

        /// Whether the gossip hears it.
        var isHeard: Bool { gossip == "alive" }
    }

    /// What this node does itself.
    enum Node: Hashable {
        /// No daemon runs here: only the nodes in the settings are known.
        case absent
        /// The daemon cannot gossip, and says why. `hasSpeaker` says whether speakers of MetalLB run in the cluster.
        case silent(hasSpeaker: Bool)
        /// The daemon gossips, and has reported the other nodes.
        case gossiping
    }

    /// The findings about `peers`, which `node` knows of. `hasCluster` says whether the API server answers, which also
    /// knows the nodes that nobody hears. `strangers` are hosts outside this cluster that gossip with another secret.
    /// `unreached` are nodes that this node's multicast does not reach. If the Leases `areStale`, they prove
    /// nothing about a node.
    static func findings(
        _ peers: [Peer], port: UInt16, from node: Node, hasCluster: Bool, strangers: [String] = [],
        unreached: [String] = [], areStale: Bool = false, causes: Causes = Causes(nil)
    ) -> [Finding] {
        if case .silent(let hasSpeaker) = node {
            // All that it does not hear has this one cause.
            return [
                .hint(
                    .gossip, "gossip is not running on this node, so it sees no other node",
                    advice: hasSpeaker
                        ? "A MetalLB speaker uses port \(port) here. This is expected until you stop it."
                        : "See the daemon section.")
            ]
        }
        let hasDaemon = node == .gossiping
        var findings = peers.flatMap { peer -> [Finding] in
            var peer = peer
            if areStale { peer.isAlive = peer.isHeard || peer.outcome == .connected && peer.isAlive == true }
            let found: [Finding] = self.findings(peer, port, hasDaemon)
            // A dead node's Lease outlives it. On a node that lives, a closed port is a cause of its own.
            guard !peer.isHeard, peer.outcome != .connected, causes.isDown(peer.name) else { return found }
            return found.map { causes.trace($0, node: peer.name) }
        }
        findings += strangers.map { host in
            Finding.fine(
                .gossip,
                "\(host) gossips with a different secret: it probably belongs to another cluster")
        }
        if !unreached.isEmpty {
            findings.append(
                .hint(
                    .gossip,
                    "this node's multicast does not reach \(unreached.joined(separator: ", ")): a switch or an "
                        + "access point drops it, so heartbeats are sent by unicast",
                    advice:
                        "Turn off IGMP snooping, or turn on an IGMP querier, in the switch, access point or "
                        + "router. IPv6 needs multicast as well."))
        }
        let well = peers.filter { $0.isHeard && $0.outcome == .connected }.map(\.name)
        if !well.isEmpty {
            findings.insert(
                .fine(.gossip, "reachable by UDP and TCP: \(well.joined(separator: ", "))"), at: 0)
        }
        if !hasDaemon {
            findings.append(
                .unknown(
                    .gossip, "not checked: only the daemon knows the other nodes",
                    advice: "Run lbd doctor again while the daemon runs."))
        } else if peers.isEmpty {
            findings.append(
                hasCluster
                    ? .fine(.gossip, "there are no other nodes with lbd")
                    : .unknown(
                        .gossip, "no other node is reachable, and only the API server knows whether there are any",
                        advice: "See the API server section."))
        }
        return findings
    }

    private static func findings(_ peer: Peer, _ port: UInt16, _ hasDaemon: Bool) -> [Finding] {
        let allow =
            "Allow UDP and TCP port \(port) in the firewall of both nodes. "
            + "The firewall section of lbd doctor on each node has the command."
        let subject = "\(peer.name) (\(peer.address))"
        guard peer.isHeard else { return [unheard(peer, subject, allow, hasDaemon)] }
        guard peer.outcome != .connected else { return missingLeaseFindings(peer) }
        let tcp = peer.outcome == .refused ? "refuses TCP" : "not by TCP (\(words(peer.outcome)))"
        let what = "\(subject) is reachable by UDP but \(tcp), so large messages are lost"
        return [.warning(.gossip, what, advice: allow)] + missingLeaseFindings(peer)
    }

    private static func unheard(_ peer: Peer, _ subject: String, _ allow: String, _ hasDaemon: Bool) -> Finding {
        let outcome = peer.outcome
        if !hasDaemon {
            return outcome == .connected
                ? .fine(.gossip, "\(subject) is reachable by TCP")
                : .warning(
                    .gossip, "\(subject) from lbd.yaml is unreachable by TCP: \(words(outcome))",
                    advice: allow)
        }
        guard peer.isAlive == true else {
            return .hint(
                .gossip, "lbd is not running on \(subject), or the node is down",
                advice: "If that is not intended, check the node and run systemctl status lbd there.")
        }
        if outcome == .connected {
            return .error(
                .gossip,
                "\(subject) renews its Lease and is reachable by TCP, but its gossip does not arrive: UDP is dropped "
                    + "in one direction, or it has a different secret",
                advice: "\(allow) gossipTraffic in lbd status --json counts unreadable packets.")
        }
        return .error(
            .gossip, "\(subject) renews its Lease, but is unreachable by UDP and by TCP (\(words(outcome)))",
            advice: allow)
    }

    /// The finding about a peer that gossips but has no Lease.
    private static func missingLeaseFindings(_ peer: Peer) -> [Finding] {
        guard peer.isAlive == nil else { return [] }
        return [
            .hint(
                .gossip,
                "\(peer.name) gossips but has no lbd Lease: it runs a MetalLB speaker, or an lbd that cannot reach "
                    + "the API server",
                advice: "A speaker can stay: it elects the same owners as lbd. If it is lbd, run lbd doctor there.")
        ]
    }

    private static func words(_ outcome: Outcome) -> String {
        switch outcome {
        case .connected: "connected"
        case .refused: "connection refused"
        case .silent(let reason): reason
        }
    }
}

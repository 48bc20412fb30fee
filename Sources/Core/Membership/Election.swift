internal import Crypto
import KubeWatch
import Wire

/// Which nodes can announce an address, and in which order. This is MetalLB's newest rule, so that a cluster can
/// migrate node by node. Every node computes the same result from the same facts, without asking another.
package struct Election: Hashable, Sendable {
    /// The nodes that may announce addresses: the Node object exists, is healthy and not excluded, and the daemon is
    /// alive. Ascending by name.
    private var eligibleNodes: [LiveNode] = []
    /// The nodes whose daemon is alive but may not announce, ascending by name. See `ineligibleReasons`.
    private var ineligibleNodes: [LiveNode] = []
    private var ineligibleReasons: [String: IneligibleReason] = [:]
    /// Ineligible nodes that announce if no eligible one can. Network plugins sometimes leave NetworkUnavailable set.
    private var fallbackNodes: [LiveNode] = []

    /// A node whose daemon is alive.
    package struct LiveNode: Hashable, Sendable {
        package internal(set) var name: String
        var attributes: NodeAttributes
        /// Its daemon exchanges owner records with this one.
        package internal(set) var exchangesRecords: Bool
        /// Its daemon is stalled, so it comes after all others.
        package internal(set) var isStalled = false

        /// Nodes with a smaller rank come first.
        var rank: Int { isStalled ? .max : attributes.rank }
    }

    /// Whether a MetalLB speaker is among the eligible nodes. All nodes then use its rule.
    package private(set) var usesMetalLBRule = false
    /// Whether MetalLB speakers run, or did until recently. All addresses of a Service then go to one node, as in
    /// MetalLB, so that none of them moves when lbd takes over.
    private var ordersByFirstAddress = false
    /// Whether the exclusion label is ignored, because every live node that forwards traffic has it. That happens in a
    /// one-node cluster, which k3s and kubeadm label as control plane, and after the only worker has died.
    private(set) var isExclusionIgnored = false

    /// Whether all eligible nodes prefer nodes with a ready endpoint. Otherwise none does, so all have one order.
    package private(set) var followsPods = false
    /// Whether all eligible nodes put a ready endpoint before a terminating one. Only the gossip says so.
    private var prefersReady = false

    init() {}

    /// Sorts the live nodes into eligible and ineligible ones. `nodes` are the Node objects; while they are unknown, no
    /// node is ineligible. `hasSpeakers` says whether MetalLB speakers run, or did until recently.
    init(nodes: [String: Node]?, _ table: NodeTable, hasSpeakers: Bool = false) {
        ordersByFirstAddress = hasSpeakers
        // A node without a network is left out: it cannot receive owner records.
        let present = table.live.filter { !$0.value.hasNoNetwork }.map { name, attributes in
            LiveNode(
                name: name, attributes: attributes, exchangesRecords: table.exchangesOwnerRecords(name),
                isStalled: table.stalled.contains(name))
        }.sorted { $0.name < $1.name }
        if let nodes {
            for node in present { ineligibleReasons[node.name] = IneligibleReason(nodes[node.name]) }
            let able = Self.forwardingNodesOrAll(
                among: present.filter { ineligibleReasons[$0.name] == nil || ineligibleReasons[$0.name] == .excluded })
            isExclusionIgnored = !able.isEmpty && able.allSatisfy { ineligibleReasons[$0.name] == .excluded }
        }
        // A MetalLB speaker always obeys the label.
        if isExclusionIgnored {
            ineligibleReasons = ineligibleReasons.filter { $0.value != .excluded || table.isMetalLBSpeaker($0.key) }
        }
        eligibleNodes = present.filter { ineligibleReasons[$0.name] == nil }
        ineligibleNodes = present.filter { ineligibleReasons[$0.name] != nil }
        let isExcluded = { (node: LiveNode) in nodes?[node.name]?.isExcluded == true }
        fallbackNodes = ineligibleNodes.filter { [ineligibleReasons] in
            ineligibleReasons[$0.name] == .networkUnavailable && !table.isMetalLBSpeaker($0.name)
                && (!isExcluded($0) || present.allSatisfy(isExcluded))
        }
        usesMetalLBRule = eligibleNodes.contains { table.isMetalLBSpeaker($0.name) }
        followsPods = !hasSpeakers && eligibleNodes.allSatisfy(\.attributes.followsPods)
        prefersReady = eligibleNodes.allSatisfy { $0.attributes.view != nil }
    }

    /// Whether the node `name` may announce addresses.
    package func isEligible(_ name: String) -> Bool { eligibleNodes.contains { $0.name == name } }

    /// Whether it may announce only those that no eligible node can.
    package func isFallbackNode(_ name: String) -> Bool { fallbackNodes.contains { $0.name == name } }

    /// The `nodes` that can forward the traffic they attract, as far as is known; all of them if none can, since an
    /// unhealthy kube-proxy only lowers a node's rank. `onlyPodNode` stays if it can serve its own pods: it has all the
    /// pods, so no other node would do better.
    private static func forwardingNodesOrAll(among nodes: [LiveNode], onlyPodNode: String? = nil) -> [LiveNode] {
        guard nodes.contains(where: \.attributes.canDeliver) else { return nodes }
        return nodes.keeping { $0.attributes.canDeliver || $0.name == onlyPodNode && $0.attributes.servesOwnPods }
    }

    /// Those of the `nodes` that are `preferred`; all if none is.
    private static func preferredNodesOrAll(_ nodes: [LiveNode], preferred: TrafficNodes) -> [LiveNode] {
        guard preferred != .everywhere, nodes.contains(where: { preferred.includes($0.name) }) else { return nodes }
        return nodes.keeping { preferred.includes($0.name) }
    }

    /// The `nodes` in the subnet of `address`. If there are none, those with an interface named in their settings; of
    /// these only the ones whose named interface has no address, if there are any.
    static func nodesInSubnetOrFallback(of address: IPAddress, among nodes: [LiveNode]) -> [LiveNode] {
        let near = nodes.keeping { $0.attributes.mayHaveSubnet(containing: address) }
        guard near.isEmpty else { return near }
        let named = nodes.filter(\.attributes.hasNamedInterface)
        let unnumbered = named.filter(\.attributes.hasUnnumberedInterface)
        return unnumbered.isEmpty ? named : unnumbered
    }

    /// The nodes that can announce `address`, of those that `serve` it. A node that the gossip does not reach goes by
    /// the hash order alone: it owns the address if it comes first, else it is no candidate. `first` is the Service's
    /// first address. Nodes that are not `ready` are a last resort. `onlyPodNode` is the owner if it has all the pods.
    package func candidates(
        for address: IPAddress, firstAddress first: IPAddress? = nil, servedBy serve: TrafficNodes,
        ready: TrafficNodes = .everywhere, onlyPodNode: String? = nil
    ) -> Candidates {
        // A MetalLB speaker chooses once for all addresses of a Service.
        let subject = usesMetalLBRule ? first ?? address : address
        func near(_ nodes: [LiveNode]) -> [LiveNode] {
            Self.nodesInSubnetOrFallback(of: subject, among: nodes.keeping { serve.includes($0.name) })
        }
        var eligible = near(eligibleNodes)
        if eligible.isEmpty { eligible = near(fallbackNodes) }
        guard !eligible.isEmpty else {
            return Candidates(
                nodes: [], usesOwnerRecords: !usesMetalLBRule,
                unservedReason: unservedReason(forIneligible: near(ineligibleNodes)) ?? .noNodeInSubnet(among: serve))
        }
        guard !usesMetalLBRule else {
            return Candidates(
                nodes: candidatesUnderMetalLBRule(among: eligible, for: subject), usesOwnerRecords: false,
                orderingAddress: subject)
        }
        let order = ordersByFirstAddress ? first ?? address : address
        let able = Self.preferredNodesOrAll(
            Self.forwardingNodesOrAll(among: eligible, onlyPodNode: onlyPodNode),
            preferred: prefersReady ? ready : .everywhere)
        var candidates = Self.candidates(among: able, for: order)
        if order != address { candidates.orderingAddress = order }
        return candidates
    }

    /// The live node `name`, if only this node's view of the API server keeps it out of the `candidates` for `address`.
    /// `isLocal` says that only nodes with an endpoint can announce.
    package func candidateHiddenByStaleView(
        _ name: String, missingFrom candidates: Candidates, for address: IPAddress, isLocal: Bool
    ) -> LiveNode? {
        guard candidates.usesOwnerRecords, !candidates.contains(name) else { return nil }
        let others = (eligibleNodes + ineligibleNodes).filter { $0.name == name && $0.exchangesRecords }
        let near = Self.nodesInSubnetOrFallback(of: address, among: candidates.nodes + others)
        // Even with a defect, it may know that no other node has an endpoint any more. While no node reaches the API
        // server, all know the same.
        let mayKnowMore =
            isLocal && others.contains { $0.attributes.view == .current || $0.attributes.defect == .staleView }
        return (mayKnowMore ? near : Self.forwardingNodesOrAll(among: near)).first { $0.name == name }
    }

    /// The candidates for `address` among the `able` nodes. If its hash order begins with a node that exchanges no
    /// owner records with this one, the order alone decides; that node does the same.
    static func candidates(among able: [LiveNode], for address: IPAddress) -> Candidates {
        let recordPeers = able.keeping(\.exchangesRecords)
        guard recordPeers.count < able.count else { return Candidates(nodes: able, usesOwnerRecords: true) }
        let leader = Self.sortedByHash(able.map(\.name), for: address.description).first
        return recordPeers.contains { $0.name == leader }
            ? Candidates(nodes: recordPeers, usesOwnerRecords: true) : Candidates(nodes: able, usesOwnerRecords: false)
    }

    /// The `nodes` that advertise an address to routers, of those that pass `isFit`, ascending. Throws the reason if
    /// there are none. Nodes that are not `ready` are a last resort. `onlyPodNode` has all the pods.
    package func bgpSpeakers(
        among nodes: TrafficNodes, ready: TrafficNodes = .everywhere, onlyPodNode: String? = nil,
        where isFit: (String) -> Bool
    ) throws(UnservedReason) -> [String] {
        var fit = eligibleNodes.filter { !$0.isStalled && nodes.includes($0.name) && isFit($0.name) }
        if fit.isEmpty { fit = fallbackNodes.filter { nodes.includes($0.name) && isFit($0.name) } }
        let speakers = Self.forwardingNodesOrAll(among: fit, onlyPodNode: onlyPodNode)
        guard speakers.isEmpty else { return Self.preferredNodesOrAll(speakers, preferred: ready).map(\.name) }
        throw unservedReason(forIneligible: ineligibleNodes.filter { nodes.includes($0.name) && isFit($0.name) })
            ?? .noNodeWithBGPPeer(among: nodes)
    }

    private func unservedReason(forIneligible nodes: [LiveNode]) -> UnservedReason? {
        let found = nodes.compactMap { node in
            ineligibleReasons[node.name].map { UnservedReason.IneligibleNode(node: node.name, reason: $0) }
        }
        return found.isEmpty ? nil : .allIneligible(found)
    }

    /// The nodes among which the hash order decides while MetalLB speakers run. A speaker leaves an address to the
    /// first node even if that node cannot deliver traffic. In that case the lbd nodes with a healthy kube-proxy take
    /// its place.
    private func candidatesUnderMetalLBRule(among eligible: [LiveNode], for subject: IPAddress) -> [LiveNode] {
        let leader = Self.sortedByHash(eligible.map(\.name), for: subject.description).first
        let isLeaderUnfit = eligible.contains { $0.name == leader && !$0.attributes.canDeliver }
        guard isLeaderUnfit else { return eligible }
        let healthy = eligible.filter { $0.attributes.kubeProxy == .healthy }
        return healthy.isEmpty ? eligible : healthy
    }

    /// `nodes` by ascending SHA-256 of `NODE#SUBJECT`.
    package static func sortedByHash(_ nodes: [String], for subject: String) -> [String] {
        nodes.map { node in (digest: SHA256.digest("\(node)#\(subject)".utf8), node: node) }
            .sorted { $0.digest.lexicographicallyPrecedes($1.digest) }
            .map(\.node)
    }
}

extension [Election.LiveNode] {
    /// Like `filter`, but makes no copy if all nodes pass. They usually do, and the election runs for each address.
    fileprivate func keeping(_ isIncluded: (Element) -> Bool) -> Self {
        allSatisfy(isIncluded) ? self : filter(isIncluded)
    }
}

import ClusterState
internal import Crypto
import KubeWatch
import Wire

/// Which nodes can announce an address, and in which order. This is MetalLB's newest rule, so that a cluster can
/// migrate node by node. Every node computes the same result from the same facts, without asking another.
package struct Election: Hashable, Sendable {
    /// The nodes that may announce addresses: the Node object exists, is healthy and not excluded, and the daemon is
    /// alive. Ascending by name.
    private var voters: [Voter] = []
    /// The nodes whose daemon is alive but may not announce, ascending by name. See `ineligibleReasons`.
    private var barred: [Voter] = []
    private var bars: [String: Bar] = [:]
    /// Ineligible nodes that announce if no eligible one can. Network plugins sometimes leave NetworkUnavailable set.
    private var reserves: [Voter] = []

    /// A node whose daemon is alive.
    package struct Voter: Hashable, Sendable {
        package internal(set) var name: String
        var presence: Presence
        /// Its daemon exchanges owner records with this one.
        package internal(set) var knowsRegisters: Bool
        /// Its daemon is stalled, so it comes after all others.
        package internal(set) var isStalled = false

        /// Nodes with a smaller rank come first.
        var rank: Int { isStalled ? .max : presence.rank }
    }

    /// Whether a MetalLB speaker is among the eligible nodes. All nodes then use its rule.
    package private(set) var followsMetalLB = false
    /// Whether MetalLB speakers run, or did until recently. All addresses of a Service then go to one node, as in
    /// MetalLB, so that none of them moves when lbd takes over.
    private var followsFirst = false
    /// Whether the exclusion label is ignored, because every live node that forwards traffic has it. That happens in a
    /// one-node cluster, which k3s and kubeadm label as control plane, and after the only worker has died.
    private(set) var isExclusionIgnored = false

    /// Whether all eligible nodes prefer nodes with a ready endpoint. Otherwise none does, so all have one order.
    package private(set) var followsPods = false
    /// Whether all eligible nodes put a ready endpoint before a terminating one, as releases after 0.3 do.
    private var prefersReady = false

    init() {}

    /// Sorts the live nodes into eligible and ineligible ones. `nodes` are the Node objects; while they are unknown, no
    /// node is ineligible. `hasSpeakers` says whether MetalLB speakers run, or did until recently.
    init(nodes: [String: Node]?, _ liveNodes: LiveNodes, hasSpeakers: Bool = false) {
        followsFirst = hasSpeakers
        // A node without a network is left out: it cannot receive owner records.
        let present = liveNodes.byName.filter { !$0.value.isNowhere }.map { name, attributes in
            Voter(
                name: name, presence: attributes, knowsRegisters: liveNodes.knowsRegisters(name),
                isStalled: liveNodes.stalled.contains(name))
        }.sorted { $0.name < $1.name }
        if let nodes {
            for node in present { bars[node.name] = Bar(nodes[node.name]) }
            let able = Self.forwarders(among: present.filter { bars[$0.name] == nil || bars[$0.name] == .excluded })
            isExclusionIgnored = !able.isEmpty && able.allSatisfy { bars[$0.name] == .excluded }
        }
        // A MetalLB speaker always obeys the label.
        if isExclusionIgnored { bars = bars.filter { $0.value != .excluded || liveNodes.isSpeaker($0.key) } }
        voters = present.filter { bars[$0.name] == nil }
        barred = present.filter { bars[$0.name] != nil }
        let isExcluded = { (node: Voter) in nodes?[node.name]?.isExcluded == true }
        reserves = barred.filter { [bars] in
            bars[$0.name] == .networkUnavailable && !liveNodes.isSpeaker($0.name)
                && (!isExcluded($0) || present.allSatisfy(isExcluded))
        }
        followsMetalLB = voters.contains { liveNodes.isSpeaker($0.name) }
        followsPods = !hasSpeakers && voters.allSatisfy(\.presence.followsPods)
        prefersReady = voters.allSatisfy { $0.presence.view != nil }
    }

    /// Whether the node `name` may announce addresses.
    package func includes(_ name: String) -> Bool { voters.contains { $0.name == name } }

    /// Whether it may announce only those that no eligible node can.
    package func isReserve(_ name: String) -> Bool { reserves.contains { $0.name == name } }

    /// The `nodes` that can forward the traffic they attract, as far as is known; all of them if none can, since an
    /// unhealthy kube-proxy only lowers a node's rank. `onlyPodNode` stays if it can serve its own pods: it has all the
    /// pods, so no other node would do better.
    private static func forwarders(among nodes: [Voter], keeper onlyPodNode: String? = nil) -> [Voter] {
        guard nodes.contains(where: \.presence.canDeliver) else { return nodes }
        return nodes.filter { $0.presence.canDeliver || $0.name == onlyPodNode && $0.presence.servesOwnPods }
    }

    /// Those of the `nodes` that are `preferred`; all if none is.
    private static func narrow(_ nodes: [Voter], to preferred: TrafficNodes) -> [Voter] {
        guard preferred != .everywhere, nodes.contains(where: { preferred.includes($0.name) }) else { return nodes }
        return nodes.filter { preferred.includes($0.name) }
    }

    /// The `nodes` in the subnet of `address`. If there are none, those with an interface named in their settings; of
    /// these only the ones whose named interface has no address, if there are any.
    static func neighbours(of address: IPAddress, among nodes: [Voter]) -> [Voter] {
        let near = nodes.filter { $0.presence.reaches(address) }
        guard near.isEmpty else { return near }
        let named = nodes.filter(\.presence.hasNamedInterface)
        let unnumbered = named.filter(\.presence.hasUnnumberedInterface)
        return unnumbered.isEmpty ? named : unnumbered
    }

    /// The nodes that can announce `address`, of those that `serve` it. A node that the gossip does not reach goes by
    /// the hash order alone: it owns the address if it comes first, else it is no candidate. `first` is the Service's
    /// first address. Nodes that are not `ready` are a last resort. `onlyPodNode` is the owner if it has all the pods.
    package func candidates(
        for address: IPAddress, besides first: IPAddress? = nil, servedBy serve: TrafficNodes,
        ready: TrafficNodes = .everywhere, keeper onlyPodNode: String? = nil
    ) -> Candidates {
        // A MetalLB speaker chooses once for all addresses of a Service.
        let subject = followsMetalLB ? first ?? address : address
        var eligible = Self.neighbours(of: subject, among: voters.filter { serve.includes($0.name) })
        if eligible.isEmpty {
            eligible = Self.neighbours(of: subject, among: reserves.filter { serve.includes($0.name) })
        }
        guard !eligible.isEmpty else {
            let others = Self.neighbours(of: subject, among: barred.filter { serve.includes($0.name) })
            return Candidates(
                voters: [], haveRegisters: !followsMetalLB,
                hindrance: hindrance(of: others) ?? .noNeighbour(among: serve))
        }
        guard !followsMetalLB else {
            return Candidates(voters: deputies(of: eligible, for: subject), haveRegisters: false, subject: subject)
        }
        let order = followsFirst ? first ?? address : address
        let able = Self.narrow(Self.forwarders(among: eligible, keeper: onlyPodNode), to: prefersReady ? ready : .everywhere)
        var candidates = Self.candidates(among: able, for: order)
        if order != address { candidates.subject = order }
        return candidates
    }

    /// The live node `name`, if only this node's view of the API server keeps it out of the `candidates` for `address`.
    /// `isLocal` says that only nodes with an endpoint can announce.
    package func voter(
        _ name: String, overlookedAmong candidates: Candidates, for address: IPAddress, isLocal: Bool
    ) -> Voter? {
        guard candidates.haveRegisters, !candidates.include(name) else { return nil }
        let others = (voters + barred).filter { $0.name == name && $0.knowsRegisters }
        let near = Self.neighbours(of: address, among: candidates.voters + others)
        // Even with a defect, it may know that no other node has an endpoint any more. While no node reaches the API
        // server, all know the same.
        let mayKnowMore =
            isLocal && others.contains { $0.presence.view == .current || $0.presence.defect == .staleView }
        return (mayKnowMore ? near : Self.forwarders(among: near)).first { $0.name == name }
    }

    /// The candidates for `address` among the `able` nodes. If its hash order begins with a node that exchanges no
    /// owner records with this one, the order alone decides; that node does the same.
    static func candidates(among able: [Voter], for address: IPAddress) -> Candidates {
        let recordPeers = able.filter(\.knowsRegisters)
        guard recordPeers.count < able.count else { return Candidates(voters: able, haveRegisters: true) }
        let leader = Self.order(able.map(\.name), for: address.description).first
        return recordPeers.contains { $0.name == leader }
            ? Candidates(voters: recordPeers, haveRegisters: true) : Candidates(voters: able, haveRegisters: false)
    }

    /// The `nodes` that advertise an address to routers, of those that pass `isFit`, ascending. Throws the reason if
    /// there are none. Nodes that are not `ready` are a last resort. `onlyPodNode` has all the pods.
    package func speakers(
        among nodes: TrafficNodes, ready: TrafficNodes = .everywhere, keeper onlyPodNode: String? = nil,
        where isFit: (String) -> Bool
    ) throws(Hindrance) -> [String] {
        var fit = voters.filter { !$0.isStalled && nodes.includes($0.name) && isFit($0.name) }
        if fit.isEmpty { fit = reserves.filter { nodes.includes($0.name) && isFit($0.name) } }
        let speakers = Self.forwarders(among: fit, keeper: onlyPodNode)
        guard speakers.isEmpty else { return Self.narrow(speakers, to: ready).map(\.name) }
        throw hindrance(of: barred.filter { nodes.includes($0.name) && isFit($0.name) }) ?? .noSpeaker(among: nodes)
    }

    private func hindrance(of nodes: [Voter]) -> Hindrance? {
        let found = nodes.compactMap { node in bars[node.name].map { Hindrance.Barred(node: node.name, reason: $0) } }
        return found.isEmpty ? nil : .barred(found)
    }

    /// The nodes among which the hash order decides while MetalLB speakers run. A speaker leaves an address to the
    /// first node even if that node cannot deliver traffic. In that case the lbd nodes with a healthy kube-proxy take
    /// its place.
    private func deputies(of eligible: [Voter], for subject: IPAddress) -> [Voter] {
        let leader = Self.order(eligible.map(\.name), for: subject.description).first
        let isLeaderUnfit = eligible.contains { $0.name == leader && !$0.presence.canDeliver }
        guard isLeaderUnfit else { return eligible }
        let healthy = eligible.filter { $0.presence.kubeProxy == .healthy }
        return healthy.isEmpty ? eligible : healthy
    }

    /// `nodes` by ascending SHA-256 of `NODE#SUBJECT`.
    package static func order(_ nodes: [String], for subject: String) -> [String] {
        nodes.map { node in (digest: SHA256.digest("\(node)#\(subject)".utf8), node: node) }
            .sorted { $0.digest.lexicographicallyPrecedes($1.digest) }
            .map(\.node)
    }
}

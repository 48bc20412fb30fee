import ClusterState
internal import Crypto
import KubeWatch
import Wire

/// Which nodes can answer for an address, and in which order. This is MetalLB's newest rule, so that a cluster can
/// change over node by node. Every node comes to the same result from the same facts, and need not ask another.
package struct Election: Hashable, Sendable {
    /// The nodes that may answer for anything: a Node of that name exists, is healthy and not excluded, and its daemon
    /// is alive. Ascending by name.
    private var voters: [Voter] = []
    /// The nodes whose daemon is alive but that may not answer, ascending by name. `bars` has the reasons.
    private var barred: [Voter] = []
    private var bars: [String: Bar] = [:]
    /// Those of `barred` that answer if no voter can. Network plugins sometimes leave NetworkUnavailable behind.
    private var reserves: [Voter] = []

    /// A node that may answer.
    package struct Voter: Hashable, Sendable {
        package internal(set) var name: String
        var presence: Presence
        /// Its daemon hears of registers.
        package internal(set) var knowsRegisters: Bool
        /// Its daemon is stalled, so it comes after all others.
        package internal(set) var isStalled = false

        /// Voters with a smaller rank come first.
        var rank: Int { isStalled ? .max : presence.rank }
    }

    /// Whether a speaker of MetalLB's is among the voters: its rule then counts for all.
    package private(set) var followsMetalLB = false
    /// Whether speakers of MetalLB's answer, or did until lately: then all addresses of a Service go to one node, as
    /// they have it. So none of them moves when lbd takes over.
    private var followsFirst = false
    /// Whether the label that excludes nodes is ignored, because every live node that forwards traffic bears it. So it
    /// is on a cluster of one node, which k3s and kubeadm label as control plane, and after the only worker has died.
    private(set) var isExclusionIgnored = false

    /// Whether all voters put nodes with a ready endpoint first. Otherwise none does, so that all have one order.
    package private(set) var followsPods = false
    /// Whether all voters put a ready endpoint before a terminating one, as releases after 0.3 do.
    private var prefersReady = false

    init() {}

    /// Judges the nodes whose daemons are alive. `nodes` are the Node objects; while they are not known, none of them
    /// bars a node. `hasSpeakers` says whether speakers of MetalLB's run, or did until lately.
    init(nodes: [String: Node]?, _ liveNodes: LiveNodes, hasSpeakers: Bool = false) {
        followsFirst = hasSpeakers
        // A node without a network is no voter: it cannot hear of registers.
        let present = liveNodes.byName.filter { !$0.value.isNowhere }.map { name, presence in
            Voter(
                name: name, presence: presence, knowsRegisters: liveNodes.knowsRegisters(name),
                isStalled: liveNodes.stalled.contains(name))
        }.sorted { $0.name < $1.name }
        if let nodes {
            for voter in present { bars[voter.name] = Bar(nodes[voter.name]) }
            let able = Self.forwarders(among: present.filter { bars[$0.name] == nil || bars[$0.name] == .excluded })
            isExclusionIgnored = !able.isEmpty && able.allSatisfy { bars[$0.name] == .excluded }
        }
        // A speaker of MetalLB's always obeys the label.
        if isExclusionIgnored { bars = bars.filter { $0.value != .excluded || liveNodes.isSpeaker($0.key) } }
        voters = present.filter { bars[$0.name] == nil }
        barred = present.filter { bars[$0.name] != nil }
        let isExcluded = { (voter: Voter) in nodes?[voter.name]?.isExcluded == true }
        reserves = barred.filter { [bars] in
            bars[$0.name] == .networkUnavailable && !liveNodes.isSpeaker($0.name)
                && (!isExcluded($0) || present.allSatisfy(isExcluded))
        }
        followsMetalLB = voters.contains { liveNodes.isSpeaker($0.name) }
        followsPods = !hasSpeakers && voters.allSatisfy(\.presence.followsPods)
        prefersReady = voters.allSatisfy { $0.presence.view != nil }
    }

    /// Whether the node `name` may answer for anything.
    package func includes(_ name: String) -> Bool { voters.contains { $0.name == name } }

    /// Whether it may do so only where no other node can.
    package func isReserve(_ name: String) -> Bool { reserves.contains { $0.name == name } }

    /// The `nodes` that forward the traffic they attract, as far as that is known. If none does, all of them: a silent
    /// kube-proxy lowers a node's rank and does not exclude it. The `keeper` has all the pods, so no other node
    /// would do better.
    private static func forwarders(among nodes: [Voter], keeper: String? = nil) -> [Voter] {
        guard nodes.contains(where: \.presence.canDeliver) else { return nodes }
        return nodes.filter { $0.presence.canDeliver || $0.name == keeper && $0.presence.servesOwnPods }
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

    /// The nodes that can answer for `address`, of those that `serve` it. A node that the gossip does not reach goes by
    /// the order alone: the address is its own if it comes first, else it is no candidate. `first` is the first address
    /// of the Service. Nodes that are not `ready` are a last resort. `keeper` is the owner if it has all the pods.
    package func candidates(
        for address: IPAddress, besides first: IPAddress? = nil, servedBy serve: TrafficNodes,
        ready: TrafficNodes = .everywhere, keeper: String? = nil
    ) -> Candidates {
        // A speaker of MetalLB's chooses once for all addresses of a Service.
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
        let able = Self.narrow(Self.forwarders(among: eligible, keeper: keeper), to: prefersReady ? ready : .everywhere)
        var candidates = Self.candidates(among: able, for: order)
        if order != address { candidates.subject = order }
        return candidates
    }

    /// The live node `name`, if only what the API server has told keeps it from being one of these `candidates` for
    /// `address`. `isLocal` says that only nodes with an endpoint can answer.
    package func voter(
        _ name: String, overlookedAmong candidates: Candidates, for address: IPAddress, isLocal: Bool
    ) -> Voter? {
        guard candidates.haveRegisters, !candidates.include(name) else { return nil }
        let others = (voters + barred).filter { $0.name == name && $0.knowsRegisters }
        let near = Self.neighbours(of: address, among: candidates.voters + others)
        // However badly off it is, it may know that no other node has an endpoint any more. While all nodes are without
        // the API server, they know the same.
        let mayKnowMore =
            isLocal && others.contains { $0.presence.view == .current || $0.presence.defect == .staleView }
        return (mayKnowMore ? near : Self.forwarders(among: near)).first { $0.name == name }
    }

    /// Those of the `able` nodes that count for `address`. If its order begins with a node that shares no registers
    /// with this one, the order alone decides; that node does the same.
    static func candidates(among able: [Voter], for address: IPAddress) -> Candidates {
        let registrars = able.filter(\.knowsRegisters)
        guard registrars.count < able.count else { return Candidates(voters: able, haveRegisters: true) }
        let leader = Self.order(able.map(\.name), for: address.description).first
        return registrars.contains { $0.name == leader }
            ? Candidates(voters: registrars, haveRegisters: true) : Candidates(voters: able, haveRegisters: false)
    }

    /// Those of `nodes` that announce an address to routers, of those for which `isFit` holds, ascending; or why there
    /// are none. Nodes that are not `ready` are a last resort. `keeper` has all the pods.
    package func speakers(
        among nodes: TrafficNodes, ready: TrafficNodes = .everywhere, keeper: String? = nil,
        where isFit: (String) -> Bool
    ) throws(Hindrance) -> [String] {
        var fit = voters.filter { !$0.isStalled && nodes.includes($0.name) && isFit($0.name) }
        if fit.isEmpty { fit = reserves.filter { nodes.includes($0.name) && isFit($0.name) } }
        let speakers = Self.forwarders(among: fit, keeper: keeper)
        guard speakers.isEmpty else { return Self.narrow(speakers, to: ready).map(\.name) }
        throw hindrance(of: barred.filter { nodes.includes($0.name) && isFit($0.name) }) ?? .noSpeaker(among: nodes)
    }

    private func hindrance(of nodes: [Voter]) -> Hindrance? {
        let barred = nodes.compactMap { node in bars[node.name].map { Hindrance.Barred(node: node.name, reason: $0) } }
        return barred.isEmpty ? nil : .barred(barred)
    }

    /// The nodes among which the order decides beside speakers of MetalLB's. A speaker leaves an address to the first
    /// node, even if that node's kube-proxy is silent. In that case lbd's nodes with a healthy kube-proxy take its
    /// place.
    private func deputies(of eligible: [Voter], for subject: IPAddress) -> [Voter] {
        let leader = Self.order(eligible.map(\.name), for: subject.description).first
        let isVain = eligible.contains { $0.name == leader && !$0.presence.canDeliver }
        guard isVain else { return eligible }
        let deputies = eligible.filter { $0.presence.kubeProxy == .healthy }
        return deputies.isEmpty ? eligible : deputies
    }

    /// `nodes` by ascending SHA-256 of `NODE#SUBJECT`.
    package static func order(_ nodes: [String], for subject: String) -> [String] {
        nodes.map { node in (digest: SHA256.digest("\(node)#\(subject)".utf8), node: node) }
            .sorted { $0.digest.lexicographicallyPrecedes($1.digest) }
            .map(\.node)
    }
}

import KubeWatch
import Model
import Reporting
import Wire

/// What port forwarding needs to know of the cluster at one moment.
struct Situation {
    var node: String
    var isLeader = false
    var liveNodes: Set<String> = []
    var lease: Lease?
    /// The annotated Services; nil until the Services and pools are known.
    var sources: [Wishes.Source]?
    /// The addresses that any node announces.
    var announced: Set<IPAddress> = []
    /// Whether the router's packets for an announced address come to this node.
    var receives: (IPAddress) -> Bool

    /// Whether this node talks to the router about `address`, which has these entries.
    func isResponsible(for address: IPAddress, _ entries: [Entry]) -> Bool {
        if announced.contains(address) { return receives(address) }
        guard sources != nil, let last = entries.first?.node else { return false }
        return last == node || isLeader && !liveNodes.contains(last)
    }

    /// Without the API server, what was granted before is still wanted.
    func wishes(_ ledger: Ledger) -> Wishes {
        sources.map { Wishes($0, granted: ledger.granted) } ?? Wishes(forwards: ledger.granted.sorted())
    }

    /// The lines of the status. `isAllowed` is this node's setting.
    func status(_ ledger: Ledger, isAllowed: Bool) -> [NodeStatus.Forward] {
        var ledger = ledger
        if sources != nil { ledger.adopt(lease) }
        let wishes = wishes(ledger)
        let cure = "set `portForwarding: true` in lbd.yaml on all nodes, and restart lbd"
        let wanted = wishes.forwards.map { forward in
            let address = forward.target.address
            if let entry = ledger[address].first(where: { $0.forward == forward }) { return entry.status }
            guard isAllowed else { return forward.status(.off, "port forwarding is off: to allow it, \(cure)") }
            guard announced.contains(address) else { return forward.status(.pending, "no node announces the address") }
            return forward.status(.pending, "its node has not asked the router yet: if this lasts, \(cure)")
        }
        let closing = ledger.entries.filter { $0.method != nil && !wishes.forwards.contains($0.forward) }
        let mistakes = wishes.mistakes.map {
            isAllowed ? $0.status : NodeStatus.Forward(service: $0.service, state: .off, reason: $0.text)
        }
        return (wanted + closing.map(\.closingStatus) + mistakes).sorted { $0.service < $1.service }
    }
}

extension Situation {
    /// Like the view, the result must not be stored.
    init(_ view: any ClusterView) {
        self.init(
            node: view.nodeName, isLeader: view.isLeader, liveNodes: view.liveNodes,
            lease: view.leases[Ledger.leaseName], announced: view.announced, receives: view.owns)
        guard view.phase == .current, view.hasPools else { return }
        sources = view.services(annotatedWith: Wishes.annotations).map { service in
            let addresses = view.addresses(of: service)
            return Wishes.Source(service: service, addresses: addresses, isLayer2: addresses.allSatisfy(view.isLayer2))
        }
    }

    /// A feature's `statusPart`.
    static func statusPart(_ view: any ClusterView, _ ledger: Ledger, isAllowed: Bool)
        -> @Sendable (inout NodeStatus) -> Void
    {
        { status in
            let lines = Situation(view).status(ledger, isAllowed: isAllowed)
            status.forwards = lines.isEmpty ? nil : lines
        }
    }
}

extension Wishes.Mistake {
    var status: NodeStatus.Forward { NodeStatus.Forward(service: service, state: .failed, reason: text) }
}

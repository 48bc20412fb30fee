import KubeWatch
import Model
import Reporting
import Wire

/// What port forwarding needs to know of the cluster at one moment.
struct Situation {
    /// How long kube-proxy may go on sending a port to the Service that has given it up. It can take 25 s on k3s.
    static let proxyLag = Duration.seconds(30)

    var node: String
    /// The setting `portForwarding`. Without it, this node only removes forwards.
    var isAllowed = true
    var isLeader = false
    var liveNodes: Set<String> = []
    var lease: Lease?
    /// The annotated Services; nil until the Services and pools are known.
    var sources: [Wishes.Source]?
    /// The addresses that any node announces.
    var announced: Set<IPAddress> = []
    /// The `ClusterView`'s `servicesListedAt`, `confirmedAt` and `isOutdated`.
    var listedAt: Instant?
    var confirmedAt: Instant?
    var isOutdated = false
    /// Whether the router's packets for an announced address come to this node.
    var receives: (IPAddress) -> Bool

    /// Whether the router's packets for `address` go to another node.
    func isOthers(_ address: IPAddress) -> Bool { announced.contains(address) && !receives(address) }

    /// Whether this node talks to the router about `address`, given all `entries`.
    func isResponsible(for address: IPAddress, _ entries: [Entry]) -> Bool {
        if announced.contains(address) { return receives(address) }
        guard sources != nil, let last = entries.first(where: { $0.address == address })?.node else { return false }
        return last == node || isLeader && !liveNodes.contains(last)
    }

    /// Whether the router may have the forward of `entry`, and no node renews it.
    func isEnding(_ entry: Entry, _ wishes: Wishes, _ entries: [Entry]) -> Bool {
        entry.mayExist
            && (entry.isClosing == true || !wishes.forwards.contains(entry.forward)
                || !isAllowed && isResponsible(for: entry.address, entries))
    }

    /// From when on `forward` cannot lead to another Service that had its target; nil while one has it.
    func safeFrom(_ forward: Forward) -> Instant? {
        let source = sources?.first { $0.service.metadata.key.description == forward.service }
        return source?.exclusiveSince.map { $0 == .zero ? $0 : $0.advanced(by: Self.proxyLag) }
    }

    /// The name in which the address of `forward` is leased, if any. Users can write it, so its length is limited.
    func dhcpLease(of forward: Forward) -> String? {
        let source = sources?.first {
            $0.service.metadata.uid == forward.uid && $0.addresses.contains(forward.target.address)
        }
        return source?.service.annotations[Service.leaseAnnotation].flatMap { $0.utf8.count <= 256 ? $0 : nil }
    }

    /// Without the API server, what was granted before is still wanted.
    func wishes(_ ledger: Ledger) -> Wishes {
        let entries = ledger.entries
        return sources.map { Wishes($0, entries: entries) }
            ?? Wishes(forwards: entries.filter { $0.method != nil && $0.isClosing != true }.map(\.forward))
    }

    /// The lines of the status.
    func status(_ ledger: Ledger) -> [NodeStatus.Forward] {
        var ledger = ledger
        if sources != nil { ledger.adopt(lease) }
        let (wishes, entries) = (wishes(ledger), ledger.entries)
        let closing = entries.filter { isEnding($0, wishes, entries) }
        let cure = "set `portForwarding: true` in lbd.yaml on all nodes, and restart lbd"
        let wanted = wishes.forwards.filter { forward in !closing.contains { $0.forward == forward } }.map { forward in
            if let entry = ledger[forward], entry.mayExist { return entry.status }
            guard isAllowed else { return forward.status(.off, "port forwarding is off: to allow it, \(cure)") }
            guard announced.contains(forward.target.address) else {
                return forward.status(.pending, "no node announces the address")
            }
            if let entry = ledger[forward], entry.problem != Entry.unasked { return entry.status }
            return forward.status(.pending, "\(Entry.unasked): if this lasts, \(cure)")
        }
        let problems = wishes.problems.map {
            isAllowed ? $0.status : NodeStatus.Forward(service: $0.service, state: .off, reason: $0.text)
        }
        return (wanted + closing.map { $0.closingStatus(in: lease) } + problems).sorted { $0.service < $1.service }
    }
}

extension Situation {
    /// Like the view, the result must not be stored.
    init(_ view: any ClusterView, isAllowed: Bool) {
        self.init(
            node: view.nodeName, isAllowed: isAllowed, isLeader: view.isLeader, liveNodes: view.liveNodes,
            lease: view.leases[Ledger.leaseName], announced: view.announced, listedAt: view.servicesListedAt,
            confirmedAt: view.confirmedAt, isOutdated: view.isOutdated, receives: view.owns)
        guard view.phase == .current, view.hasPools else { return }
        sources = view.services(annotatedWith: Wishes.annotations).map { service in
            let addresses = view.addresses(of: service)
            return Wishes.Source(
                service: service, addresses: addresses, isLayer2: addresses.allSatisfy(view.isLayer2),
                exclusiveSince: view.exclusiveSince(service))
        }
    }

    /// A feature's `statusPart`.
    static func statusPart(_ view: any ClusterView, _ ledger: Ledger, isAllowed: Bool)
        -> @Sendable (inout NodeStatus) -> Void
    {
        { status in
            let lines = Situation(view, isAllowed: isAllowed).status(ledger)
            status.forwards = lines.isEmpty ? nil : lines
        }
    }
}

extension Wishes.Problem {
    var status: NodeStatus.Forward { NodeStatus.Forward(service: service, state: .failed, reason: text) }
}

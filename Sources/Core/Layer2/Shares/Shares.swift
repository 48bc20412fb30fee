import ARP
import ClusterState
import KubeWatch
import Membership
import Wire

/// The addresses whose clients are shared out among nodes, as `lbd.io/share: clients` asks. Each node keeps them,
/// whether it owns them or not: see `ARP.Share` for what it does with them.
struct Shares {
    static let value = "clients"
    /// How long a refusal lasts before it is reported: pods get ready one by one.
    private static let patience = Duration.seconds(5)
    /// How often the kernel's settings are read, since it does not report changes.
    private static let kernelPeriod = Duration.seconds(10)

    private(set) var current: [IPAddress: Share] = [:]
    private(set) var refusals: [IPAddress: ShareRefusal] = [:]
    /// What this node publishes to the others; nil while nobody asks for a share.
    var offer: Offer?
    /// Whether this node's kernel replies to ARP for the addresses of Services.
    var isKernelAnswering = false
    /// The Services with the annotation, and its value.
    private var wishes: [ObjectKey: String] = [:]
    private var intrusions: [IPAddress: Intrusion] = [:]
    /// When each new refusal is to be reported.
    private var untold: [IPAddress: Instant] = [:]
    private var kernelDue: Instant?

    var isEmpty: Bool { wishes.isEmpty && current.isEmpty && refusals.isEmpty }

    /// Stores the share annotation of the Service `key`. Returns whether it has changed.
    mutating func note(_ text: String?, of key: ObjectKey) -> Bool {
        defer { wishes[key] = text }
        return wishes[key] != text
    }

    /// Whether the Services of one address ask for a share.
    func isWished(by keys: [ObjectKey]) throws(ShareRefusal) -> Bool {
        guard keys.contains(where: { wishes[$0] != nil }) else { return false }
        for key in keys.sorted() {
            guard let text = wishes[key] else { throw .notAsked(by: key) }
            guard text == Self.value else { throw .unknownValue(text) }
        }
        return true
    }

    /// Computes the share of an address that these `candidates` can announce. New share nodes join it only while this
    /// node `knowsPods`.
    func share(
        of place: ScopedAddress, among candidates: Candidates, _ live: LiveNodes, knowsPods: Bool
    ) throws(ShareRefusal) -> Share {
        let address = place.address
        let neighbours = live.byName.filter { $0.value.reaches(address) }.sorted { $0.key < $1.key }
        for (name, attributes) in neighbours {
            if live.isSpeaker(name) { throw .speaker(on: name) }
            // A daemon that serves from its saved state has not seen the annotation.
            if attributes.offer == nil, !attributes.isReturning { throw .olderRelease(on: name) }
            if attributes.offer?.flaw == .placement { throw .placement(on: name) }
            if attributes.offer?.flaw == .ipvs { throw .ipvs(on: name) }
        }
        if let conflict = intrusions[address], conflict.persists { throw .claimed(by: conflict.station) }
        let hasKubeProxies = neighbours.contains { $0.value.kubeProxy != nil || $0.value.defect != nil }
        var share = Share(on: place.interfaceIndex, carriers: [])
        // Without kube-proxy, as with Cilium, conntrack does not show who has a connection.
        share.isRebalanced = hasKubeProxies
        for (name, attributes) in neighbours {
            guard let offer = attributes.offer, let mac = offer.station(for: address) else { continue }
            // A node's failure is noticed in time only if its daemon is reachable.
            let mayStay = offer.flaw == nil && candidates.knowRegisters(name) && attributes.canDeliver
            let mayJoin = knowsPods && (attributes.kubeProxy == .healthy || !hasKubeProxies)
            if mayStay, mayJoin || current[address]?.carriers.contains(mac) == true {
                share.carriers.insert(mac)
            } else {
                share.bystanders.insert(mac)
            }
        }
        guard share.carriers.count > 1 else { throw .tooFewCarriers }
        return share
    }

    /// Activates the share of `address`; nil ends it.
    mutating func set(_ share: Share?, at address: IPAddress, in turn: inout Turn) {
        guard share != current[address] else { return }
        current[address] = share
        turn.emit(.network(.share(address, share)))
    }

    mutating func endAll(in turn: inout Turn) {
        for address in current.keys.sorted() { set(nil, at: address, in: &turn) }
    }

    /// Records why `address` has no share; nil if it has one, or is to have none.
    mutating func note(_ refusal: ShareRefusal?, at address: IPAddress, now: Instant) {
        guard refusal != refusals[address] else { return }
        refusals[address] = refusal
        untold[address] = refusal == nil ? nil : now.advanced(by: Self.patience)
    }

    /// Records that `mac` claims an address of this node's. `isAnswering` says that it replies to requests for it.
    mutating func noteClaim(to address: IPAddress, by mac: MACAddress, isAnswering: Bool, in turn: inout Turn) {
        guard current[address] != nil || intrusions[address] != nil else { return }
        intrusions[address, default: Intrusion()].note(mac, isAnswering: isAnswering, at: turn.now)
        turn.mark(address)
    }

    /// The interfaces on which this node is a share node, one for each address. It has to send heartbeats there.
    var carrying: [UInt32] {
        current.compactMap { address, share in
            offer?.station(for: address).map(share.carriers.contains) == true ? share.interfaceIndex : nil
        }
    }

    /// Polls the kernel, and corrects or forgets conflicts. Returns the addresses whose refusals are due, ascending.
    mutating func act(in turn: inout Turn) -> [IPAddress] {
        if kernelDue ?? turn.now <= turn.now {
            kernelDue = turn.now.advanced(by: Self.kernelPeriod)
            turn.emit(.network(.checkKernel))
        }
        for (address, conflict) in intrusions.sorted(by: { $0.key < $1.key }) {
            if conflict.endsAt <= turn.now {
                intrusions[address] = nil
                turn.mark(address)
            } else if intrusions[address]?.correct(at: turn.now) == true, let share = current[address] {
                turn.emit(.network(.defend(ScopedAddress(address, on: share.interfaceIndex))))
            }
        }
        let due = untold.filter { $0.value <= turn.now }.keys.sorted()
        for address in due { untold[address] = nil }
        return due
    }

    var nextDeadlines: [Instant?] {
        isEmpty ? [] : [kernelDue, untold.values.min()] + intrusions.values.map { $0.correctionDue ?? $0.endsAt }
    }
}

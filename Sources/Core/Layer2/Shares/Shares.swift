import ARP
import KubeWatch
import Membership
import Wire

/// The addresses whose clients are shared out among nodes, as `lbd.io/share: clients` asks. Each node keeps them,
/// whether it owns them or not: see `ARP.Share` for what it does with them.
struct Shares {
    static let annotationValue = "clients"
    /// How long a refusal lasts before it is reported: pods get ready one by one.
    private static let reportDelay = Duration.seconds(5)
    /// How often the kernel's settings are read, since it does not report changes.
    private static let kernelCheckPeriod = Duration.seconds(10)

    private(set) var current: [IPAddress: Share] = [:]
    private(set) var refusals: [IPAddress: ShareRefusal] = [:]
    /// What this node publishes to the others; nil while nobody asks for a share.
    var offer: ShareOffer?
    /// Whether this node's kernel replies to ARP for the addresses of Services.
    var isKernelAnswering = false
    /// The Services with the annotation, and its value.
    private var annotations: [ObjectKey: String] = [:]
    private var conflicts: [IPAddress: ShareConflict] = [:]
    /// When each new refusal is to be reported.
    private var refusalReportAt: [IPAddress: Instant] = [:]
    private var kernelCheckAt: Instant?

    var isEmpty: Bool { annotations.isEmpty && current.isEmpty && refusals.isEmpty }

    /// Stores the share annotation of the Service `key`. Returns whether it has changed.
    mutating func updateAnnotation(_ text: String?, of key: ObjectKey) -> Bool {
        defer { annotations[key] = text }
        return annotations[key] != text
    }

    /// Whether the Services of one address ask for a share.
    func isRequested(by keys: [ObjectKey]) throws(ShareRefusal) -> Bool {
        guard keys.contains(where: { annotations[$0] != nil }) else { return false }
        for key in keys.sorted() {
            guard let text = annotations[key] else { throw .notRequested(by: key) }
            guard text == Self.annotationValue else { throw .unknownValue(text) }
        }
        return true
    }

    /// Computes the share of an address that these `candidates` can announce. New share nodes join it only while this
    /// node `knowsPods`.
    func computeShare(
        of place: ScopedAddress, among candidates: Candidates, _ table: NodeTable, knowsPods: Bool
    ) throws(ShareRefusal) -> Share {
        let address = place.address
        let neighbours = table.live.filter { $0.value.mayHaveSubnet(containing: address) }.sorted { $0.key < $1.key }
        for (name, attributes) in neighbours {
            if table.isMetalLBSpeaker(name) { throw .speaker(on: name) }
            // A daemon that serves from its saved state has not seen the annotation.
            if attributes.shareOffer == nil, !attributes.isReturning { throw .noOffer(from: name) }
            if attributes.shareOffer?.problem == .placement { throw .placement(on: name) }
            if attributes.shareOffer?.problem == .ipvs { throw .ipvs(on: name) }
        }
        if let conflict = conflicts[address], conflict.isPersistent { throw .claimed(by: conflict.macAddress) }
        let hasKubeProxies = neighbours.contains { $0.value.kubeProxy != nil || $0.value.defect != nil }
        var share = Share(on: place.interfaceIndex, carriers: [])
        // Without kube-proxy, as with Cilium, conntrack does not show who has a connection.
        share.isRebalanced = hasKubeProxies
        for (name, attributes) in neighbours {
            guard let offer = attributes.shareOffer, let mac = offer.macAddress(inSubnetOf: address) else { continue }
            // A node's failure is noticed in time only if its daemon is reachable.
            let mayStay = offer.problem == nil && candidates.exchangesOwnerRecords(name) && attributes.canDeliver
            let mayJoin = knowsPods && (attributes.kubeProxy == .healthy || !hasKubeProxies)
            if mayStay, mayJoin || current[address]?.carriers.contains(mac) == true {
                share.carriers.insert(mac)
            } else {
                share.bystanders.insert(mac)
            }
        }
        guard share.carriers.count > 1 else { throw .tooFewShareNodes }
        return share
    }

    /// Activates the share of `address`; nil ends it.
    mutating func applyShare(_ share: Share?, for address: IPAddress, in turn: inout Turn) {
        guard share != current[address] else { return }
        current[address] = share
        turn.emit(.network(.share(address, share)))
    }

    mutating func endAll(in turn: inout Turn) {
        for address in current.keys.sorted() { applyShare(nil, for: address, in: &turn) }
    }

    /// Records why `address` has no share; nil if it has one, or is to have none.
    mutating func setRefusal(_ refusal: ShareRefusal?, for address: IPAddress, now: Instant) {
        guard refusal != refusals[address] else { return }
        refusals[address] = refusal
        refusalReportAt[address] = refusal == nil ? nil : now.advanced(by: Self.reportDelay)
    }

    /// Records that `mac` claims an address of this node's. `isReplying` says that it replies to requests for it.
    mutating func recordConflictingClaim(
        to address: IPAddress, by mac: MACAddress, isReplying: Bool, in turn: inout Turn
    ) {
        guard current[address] != nil || conflicts[address] != nil else { return }
        conflicts[address, default: ShareConflict()].recordClaim(by: mac, isReplying: isReplying, at: turn.now)
        turn.markAddressToReconcile(address)
    }

    /// The interfaces on which this node is a share node, one for each address. It has to send heartbeats there.
    var localShareInterfaces: [UInt32] {
        current.compactMap { address, share in
            offer?.macAddress(inSubnetOf: address).map(share.carriers.contains) == true ? share.interfaceIndex : nil
        }
    }

    /// Polls the kernel, and corrects or forgets conflicts. Returns the addresses whose refusals are due, ascending.
    mutating func defendAndDrainDueRefusals(in turn: inout Turn) -> [IPAddress] {
        if kernelCheckAt ?? turn.now <= turn.now {
            kernelCheckAt = turn.now.advanced(by: Self.kernelCheckPeriod)
            turn.emit(.network(.checkKernel))
        }
        for (address, conflict) in conflicts.sorted(by: { $0.key < $1.key }) {
            if conflict.expiresAt <= turn.now {
                conflicts[address] = nil
                turn.markAddressToReconcile(address)
            } else if conflicts[address]?.popReannouncementIfDue(at: turn.now) == true, let share = current[address] {
                turn.emit(.network(.defend(ScopedAddress(address, on: share.interfaceIndex))))
            }
        }
        let due = refusalReportAt.filter { $0.value <= turn.now }.keys.sorted()
        for address in due { refusalReportAt[address] = nil }
        return due
    }

    var nextDeadlines: [Instant?] {
        isEmpty
            ? []
            : [kernelCheckAt, refusalReportAt.values.min()] + conflicts.values.map { $0.correctionDue ?? $0.expiresAt }
    }
}

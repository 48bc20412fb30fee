import ARP
import KubeWatch
import NetLink
import TestClock
import Wire

@testable import Allocation
@testable import Balancer

/// One Balancer in a fake environment: a clock that the test advances, and an API server that carries out writes to
/// Leases, Events and relists at once. Writes to a Service's status are left to the test unless `answersStatus` is set.
struct Rig: Clocked {
    /// On the heap: the compiler copies an inline Balancer field by field, which makes these tests slow to build.
    private var boxed: [LoadBalancer]
    var node: LoadBalancer {
        get { boxed[0] }
        set { boxed[0] = newValue }
    }
    var now = Instant.zero
    var answersStatus = true
    var answersLeases = true
    var answersEvents = true
    var answersLists = true
    /// The gateways in the routing tables. They reply at once if `gatewaysReply` is set.
    var gateways: [Gateway] = []
    /// Probe targets for the clients that were seen recently.
    var hosts: [ScopedAddress] = []
    var gatewaysReply = true
    /// Other hosts that use addresses. Probes for all other addresses end at once as free if `answersProbes` is set.
    var otherHosts: [IPAddress: MACAddress] = [:]
    var answersProbes = true
    /// All directives since the last `clear`.
    var directives: [Directive] = []
    /// What the events have changed in the view.
    var changes: Set<ViewPart> = []
    /// The status writes that the test has to answer.
    var unanswered: [(id: WriteID, base: ObjectMeta, ingress: [String], pool: String?, lease: String?)] = []
    var services: [ObjectKey: Service] = [:]
    var leases: [ObjectKey: Lease] = [:]
    /// The ServiceL2Statuses and ServiceBGPStatuses, and the statuses of IPAddressPools, by name.
    var announcements: [String: ServiceAnnouncement] = [:]
    var poolStatuses: [String: PoolStatus] = [:]
    private var rng = PRNG(seed: 1)
    var wakeAt: Instant?
    private var inbox: [Event] = []
    private(set) var revision = 100
    private(set) var history: UInt32 = 0

    static let pool = pools("192.168.1.240-192.168.1.250")

    /// The suffix of the gossiped node attributes of a node with `link()`.
    static let attributesSuffix = ",grace,*02:42:00:00:00:02"

    static func pools(_ ranges: String..., autoAssign: Bool = true) -> Pools {
        Pools(pools: [
            Pool(name: "home", ranges: ranges.compactMap(AddressRange.init(text:)), isAutoAssigned: autoAssign)
        ])
    }

    init(
        _ settings: Settings = Settings(nodeName: "pi1", installationID: "a"), saved: Saved? = nil,
        handover: RestartHandover? = nil, at now: Instant = .zero, links: [Link]? = [link()]
    ) {
        boxed = [LoadBalancer(settings)]
        self.now = now
        send(.started(saved: saved, handover: handover))
        if let links { send(.links(links)) }
    }

    /// A Balancer that leads, has `pools`, and is alone with the nodes pi1, pi2, pi3, of which only pi1 runs a daemon.
    static func leader(
        _ settings: Settings = Settings(nodeName: "pi1", installationID: "a"), pools: Pools? = pool,
        services: [Service] = [], saved: Saved? = nil, links: [Link] = [link()]
    ) -> Rig {
        var rig = Rig(settings, saved: saved, links: links)
        if let pools { rig.send(.pools(pools, from: .file)) }
        for service in services { rig.put(service) }
        rig.sync()
        rig.pass(.seconds(1))
        return rig
    }

    static func link(
        _ index: UInt32 = 2, _ name: String = "eth0", _ addresses: String = "192.168.1.11/24", isUp: Bool = true
    ) -> Link {
        Link(
            Interface(
                index: index, name: name, macAddress: MACAddress(rawValue: 0x0242_0000_0000 + UInt64(index)),
                isUp: isUp,
                addresses: addresses.split(separator: ",").compactMap { Prefix($0) }))
    }

    /// An interface that the settings name, so this node announces a pool's addresses whatever their network.
    static var namedLink: Link {
        var link = link()
        link.isNamed = true
        return link
    }

    // MARK: Time and events

    /// Sends an event, and then the events that its directives cause at once.
    mutating func send(_ event: Event) {
        inbox.append(event)
        guard inbox.count == 1 else { return }
        while let event = inbox.first {
            for directive in boxed[0].handle(event, at: now, using: &rng, changes: &changes) {
                directives.append(directive)
                switch directive {
                case .wake(let at): wakeAt = at
                case .write(let id, let write): carryOut(id, write)
                case .network(.findGateways): send(.gateways(gateways, hosts: hosts))
                case .network(.ask(let question)):
                    guard gatewaysReply, gateways.contains(where: { .v4($0.address) == question.address }) else {
                        break
                    }
                    send(.asked(.answered(question, by: MACAddress(rawValue: 0x0200_0000_0001))))
                case .network(.probe(let probe)):
                    if let station = otherHosts[probe.address] {
                        send(.probed([.used(probe, by: station)]))
                    } else if answersProbes {
                        send(.probed([.free(probe)]))
                    }
                default: break
                }
            }
            inbox.removeFirst()
        }
    }

    /// Lets time pass, with a timer event wherever one was asked for.
    mutating func pass(_ duration: Duration) { pass(duration) { $0.send(.timer) } }

    /// Completes all lists.
    mutating func sync(nodes: [String] = ["pi1", "pi2", "pi3"]) {
        for name in nodes { send(.change(.upserted(.node(Node(metadata: meta("", name)))))) }
        for kind in [Kind.pod, .service, .endpointSlice, .node, .lease, .configMap] {
            send(.change(.synced(kind)))
        }
    }

    // MARK: Objects

    mutating func meta(_ namespace: String, _ name: String) -> ObjectMeta {
        revision += 1
        return ObjectMeta(
            key: ObjectKey(namespace: namespace, name: name), uid: "uid-\(name)", resourceVersion: "\(revision)",
            history: history)
    }

    /// Simulates restoring etcd from a backup taken at the resourceVersion `revision`. Later versions count up from
    /// there.
    mutating func restore(to revision: Int) {
        self.revision = revision
        history += 1
    }

    /// Creates or changes a Service, and delivers the watch event at once.
    mutating func put(_ service: Service) {
        var service = service
        service.metadata = meta(service.metadata.key.namespace, service.metadata.key.name)
        services[service.metadata.key] = service
        send(.change(.upserted(.service(service))))
    }

    mutating func change(_ name: String, _ edit: (inout Service) -> Void) {
        guard var service = services[.named(name)] else { return }
        edit(&service)
        put(service)
    }

    mutating func delete(_ name: String) {
        services[.named(name)] = nil
        send(.change(.deleted(.service, .named(name))))
    }

    /// Gives the Service endpoints on `nodes`.
    mutating func putEndpoints(_ name: String, on nodes: [String?], areServing: Bool = true) {
        let slice = EndpointSlice(
            metadata: meta("default", name), serviceName: name,
            endpoints: nodes.map { EndpointSlice.Endpoint(nodeName: $0, isServing: areServing) })
        send(.change(.upserted(.endpointSlice(slice))))
    }

    mutating func putLease(_ name: String, notifiesWatch isTold: Bool = true, _ edit: (inout Lease) -> Void) {
        let key = ObjectKey(namespace: "lbd-system", name: name)
        var lease = leases[key] ?? Lease(metadata: ObjectMeta(key: key))
        edit(&lease)
        lease.metadata = meta("lbd-system", name)
        lease.renewTime = "\(now.nanoseconds)"
        leases[key] = lease
        if isTold { send(.change(.upserted(.lease(lease)))) }
    }

    /// Another node's daemon renews its Lease.
    mutating func renew(_ node: String, addresses: String = "192.168.1.12/24") {
        putLease("lbd-node-\(node)") { lease in
            lease.holderIdentity = node
            lease.durationSeconds = 40
            lease.addresses = addresses
        }
    }

    // MARK: The API server

    private mutating func carryOut(_ id: WriteID, _ write: Write) {
        switch write {
        case .serviceStatus(let base, let ingress, let pool, let lease):
            unanswered.append((id, base, ingress, pool, lease))
            if answersStatus { answerStatus() }
        case .createLease(let lease), .updateLease(let lease, _):
            guard answersLeases else { return }
            let key = lease.metadata.key
            putLease(key.name, notifiesWatch: false) { $0 = lease }
            send(.wrote(id, .done(leases[key]?.metadata)))
            if let lease = leases[key] { send(.change(.upserted(.lease(lease)))) }
        case .deleteLease(let metadata):
            guard answersLeases else { return }
            leases[metadata.key] = nil
            send(.wrote(id, .done(nil)))
            send(.change(.deleted(.lease, metadata.key)))
        case .createSecret, .readSecret:
            break
        case .createAnnouncement(let new):
            var there = new
            there.node = ""
            there.places = []
            announcements[new.metadata.key.name] = there
            send(.wrote(id, .done(nil)))
            send(.change(.upserted(.announcement(there))))
        case .announcementStatus(let new):
            announcements[new.metadata.key.name] = new
            send(.wrote(id, .done(nil)))
            send(.change(.upserted(.announcement(new))))
        case .deleteAnnouncement(let old):
            announcements[old.metadata.key.name] = nil
            send(.wrote(id, .done(nil)))
            send(.change(.deleted(old.kind, old.metadata.key)))
        case .poolStatus(let key, let status):
            poolStatuses[key.name] = status
            send(.wrote(id, .done(nil)))
        case .event:
            if answersEvents { send(.wrote(id, .done(nil))) }
        case .relist(let kind):
            guard answersLists else { return }
            if kind == .service {
                for service in services.values.sorted(by: { $0.metadata.key < $1.metadata.key }) {
                    send(.change(.upserted(.service(service))))
                }
            }
            for announcement in announcements.values.sorted(by: { $0.metadata.key < $1.metadata.key })
            where announcement.kind == kind {
                send(.change(.upserted(.announcement(announcement))))
            }
            if Kind.announcements.contains(kind) { send(.change(.synced(kind))) }
            send(.wrote(id, .done(nil)))
        }
    }

    /// Carries out the first status write that waits, if it is based on the newest version.
    mutating func answerStatus() {
        guard !unanswered.isEmpty else { return }
        let (id, base, ingress, pool, lease) = unanswered.removeFirst()
        guard var service = services[base.key], service.metadata == base else {
            return send(.wrote(id, .conflict))
        }
        service.ingress = ingress.map { .ip($0) }
        service.annotations[Service.poolAnnotation] = pool
        if let lease { service.annotations[Service.leaseAnnotation] = lease }
        service.metadata = meta(base.key.namespace, base.key.name)
        services[base.key] = service
        send(.wrote(id, .done(service.metadata)))
        send(.change(.upserted(.service(service))))
    }

    // MARK: Results

    mutating func clear() { directives = [] }

    func address(of name: String) -> String? {
        guard case .ip(let text) = services[.named(name)]?.ingress.first else { return nil }
        return text
    }

    var events: [EventRecord] {
        directives.compactMap { if case .write(_, .event(let event)) = $0 { event } else { nil } }
    }

    var messages: [String] { events.map(\.message) }

    /// The IDs of the writes that match the predicate.
    func writes(_ isSuch: (Write) -> Bool) -> [WriteID] {
        directives.compactMap { if case .write(let id, let write) = $0, isSuch(write) { id } else { nil } }
    }

    var networkDirectives: [NetworkDirective] {
        directives.compactMap { if case .network(let directive) = $0 { directive } else { nil } }
    }

    var claims: [ScopedAddress] {
        networkDirectives.compactMap { if case .take(let claim) = $0 { claim } else { nil } }
    }

    var releases: [ScopedAddress] {
        networkDirectives.compactMap { if case .release(let claim) = $0 { claim } else { nil } }
    }

    var records: [Record.MessageID] {
        directives.compactMap { if case .record(let record) = $0 { record.id } else { nil } }
    }

    var status: String? {
        directives.compactMap { if case .status(let text) = $0 { text } else { nil } }.last
    }

    func lease(_ name: String) -> Lease? { leases[ObjectKey(namespace: "lbd-system", name: name)] }

    // MARK: What the Balancer knows

    var isLeader: Bool { node.allocation.allocator.isLeader }
    /// The active pools.
    var pools: Pools? { node.hasPools ? node.allocation.allocator.pools : nil }
    /// The addresses that Services have.
    var occupied: Set<IPAddress> { Set(node.allocation.allocator.book.addresses) }
    /// How many Services wait for an address.
    var waitingCount: Int { node.allocation.allocator.assignments.waiting.count }
}

extension ObjectKey {
    /// The object `name` in the namespace `default`.
    static func named(_ name: String) -> ObjectKey { ObjectKey(namespace: "default", name: name) }
}

extension AddressRange {
    /// `FIRST-LAST`, or a prefix.
    init?(text: String) {
        if let prefix = Prefix(text) {
            self = prefix.range
            return
        }
        let ends = text.split(separator: "-").compactMap { IPAddress($0) }
        guard ends.count == 2 else { return nil }
        self.init(ends[0], ends[1])
    }
}

extension Service {
    /// A Service of type LoadBalancer in the namespace `default` with port 80.
    static func named(
        _ name: String, port: UInt16 = 80, address: String? = nil, ingress: [String] = [],
        annotations: [String: String] = [:]
    ) -> Service {
        Service(
            metadata: ObjectMeta(key: .named(name)), annotations: annotations, loadBalancerIP: address,
            ports: [Port(.tcp, port)], ingress: ingress.map { .ip($0) })
    }
}

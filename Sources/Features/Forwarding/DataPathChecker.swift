import KubeWatch
import Model
import Wire

/// Decides from periodic readings of the kernel whether this node forwards its clients' traffic to the pods.
///
/// That traffic proves nothing: a packet without a reply may be denied by a NetworkPolicy, be one-way UDP, or end at a
/// broken node. So it only starts the checks of `Rules`, `Paths` and `OwnPods`, or raises `Warnings`. Rules and routes
/// count as missing only if they were there before, because clusters differ in which they have.
struct DataPathChecker {
    enum Event {
        case targets(Targets)
        case read(Reading)
        case received(Message)
    }

    enum Directive: Hashable {
        /// The diagnosis has changed.
        case report(Diagnosis?)
        /// This node has lost the routes to its own pods or to those of all other nodes, or has them again.
        case reportLostRoutes(Bool)
        /// Tell the user of this new warning.
        case warn(Symptom)
        /// Try a TCP connection, and put its outcome into the next reading.
        case connect(SocketAddress)
        /// The same, and also whether it was translated.
        case trace(SocketAddress)
        case post(Message, to: String)
        /// Delete the conntrack entries to these addresses that have no translation and no reply.
        case deleteUntranslated(Set<IPAddress>)
    }

    /// A bug that the simulation plants, to show that it finds it.
    enum Mutation: CaseIterable { case blamesTraffic, asksNobody }

    /// The time between readings.
    static let period = Duration.seconds(2)
    /// How many readings must show a fault. Restarts of kube-proxy and of the pod network are over sooner.
    static let faultThreshold = 3
    /// How long a symptom is remembered, and how long it starts no further check after one that found nothing.
    static let pause = Duration.seconds(30)

    private let nodeName: String
    private let mutation: Mutation?
    private(set) var targets = Targets()
    private(set) var warnings = Warnings()
    private var rules = [Rules(family: .ipv4), Rules(family: .ipv6)]
    private var paths: Paths
    private var ownPods = OwnPods()
    private var diagnosis: Diagnosis?
    private var hadOwnPodRoute = false
    private var hasLostRoutes = false

    init(nodeName: String, mutation: Mutation? = nil) {
        (self.nodeName, self.mutation, paths) = (nodeName, mutation, Paths(nodeName: nodeName))
    }

    /// This node's pods that reply neither to clients nor to this node.
    var hungPods: Set<IPAddress> { ownPods.hung }

    /// The Services that the current warnings are about.
    var unansweredServices: Set<ObjectKey> {
        Set(warnings.current.flatMap { $0.services(in: targets, nodeName: nodeName) })
    }

    mutating func handle(_ event: Event, at now: Instant) -> [Directive] {
        switch event {
        case .targets(let fresh):
            targets = fresh
            warnings.pruneSymptoms(keeping: fresh)
            for index in rules.indices { rules[index].updateTarget(fresh, at: now) }
        case .received(let message): paths.handleMessage(message, targets)
        case .read(let reading): return evaluate(reading, at: now)
        }
        return []
    }

    private mutating func evaluate(_ reading: Reading, at now: Instant) -> [Directive] {
        var directives: [Directive] = reading.stuck.isEmpty ? [] : [.deleteUntranslated(reading.stuck)]
        directives += ownPods.evaluateAndProbe(reading, targets, at: now).map { .connect($0) }
        var (seen, refuted) = symptoms(in: reading)
        for index in rules.indices {
            let family = rules[index].family
            let isSuspected = seen.contains {
                if case .untranslated(let at) = $0 { at.family == family } else { false }
            }
            if let next = rules[index].evaluate(reading, isSuspected: isSuspected, at: now) {
                directives.append(.trace(next))
            }
        }
        directives += paths.evaluateAndProbe(reading, targets, at: now)
        if let areLost = updateLostRoutes(reading) { directives.append(.reportLostRoutes(areLost)) }
        seen.formUnion(paths.failing.map(Symptom.unreachable))

        // Those that also hit this node's own pods come first.
        let noPath = paths.diagnosis.map { reading.isProxyHealthy ? $0 : .kubernetesStopped }
        let causes = [reading.switchedOff.map(Diagnosis.forwardingOff)] + rules.map(\.diagnosis) + [noPath]
        var found = causes.first { $0 != nil && $0?.defect != .noRoute } ?? causes.compactMap { $0 }.first
        if mutation == .blamesTraffic, !warnings.current.isEmpty { found = found ?? .untranslated }
        if mutation == .asksNobody { found = found ?? paths.failing.min().map(Diagnosis.unreachable) }
        if found != diagnosis { directives.append(.report(found)) }
        diagnosis = found

        // A defect explains its symptoms better.
        if let defect = found?.defect {
            for symptom in seen {
                switch symptom {
                case .hung: break
                case .denied, .shielded: if defect != .noRoute { refuted.insert(symptom) }
                case .dropped, .untranslated, .unreachable: refuted.insert(symptom)
                }
            }
        }
        return directives + warnings.updateSymptoms(seen: seen, refuted: refuted, at: now).map { .warn($0) }
    }

    /// Returns the new value of `hasLostRoutes` if it has changed. That only starts probes, so one reading is enough.
    private mutating func updateLostRoutes(_ reading: Reading) -> Bool? {
        if reading.hasOwnPodRoute == true { hadOwnPodRoute = true }
        let areLost = hadOwnPodRoute && reading.hasOwnPodRoute == false || paths.hasLostAllRoutes(reading)
        defer { hasLostRoutes = areLost }
        return areLost == hasLostRoutes ? nil : areLost
    }

    /// What the clients' packets show in one reading, and what they rule out.
    private func symptoms(in reading: Reading) -> (seen: Set<Symptom>, refuted: Set<Symptom>) {
        var (seen, refuted) = (Set<Symptom>(), Set(targets.paths(to: reading.answered).map(Symptom.unreachable)))
        for address in reading.asked {
            guard let pod = targets.pods[address] else { continue }
            let isLocal = pod.path.node == nodeName
            let symptom: Symptom = isLocal ? .denied(pod.service) : .dropped(pod.service)
            if reading.passed.contains(address) { refuted.insert(symptom) } else { seen.insert(symptom) }
            if ownPods.shielded.contains(address) { seen.insert(.shielded(pod.service)) }
            if isLocal, reading.answered.contains(address) { refuted.insert(.shielded(pod.service)) }
        }
        if reading.answered.isEmpty {
            let untranslated = reading.asked.intersection(targets.addresses).subtracting(targets.restricted)
            seen.formUnion(untranslated.map(Symptom.untranslated))
        } else {
            for case .untranslated(let address) in warnings.current { refuted.insert(.untranslated(address)) }
        }
        // This node's own connections show these, with or without clients and kube-proxy.
        let hung = Set<ObjectKey>(ownPods.hung.compactMap { targets.pods[$0]?.service })
        for case .hung(let service) in warnings.current where !hung.contains(service) { refuted.insert(.hung(service)) }
        refuted.formUnion(hung.map(Symptom.shielded))
        return ((reading.isProxyHealthy ? seen : []).union(hung.map(Symptom.hung)), refuted)
    }
}

import Model
import Wire

/// Judges from periodic readings of the kernel whether this node forwards its clients' traffic to the pods.
///
/// Rules and routes count as missing only if they were there before, because clusters differ in which they have.
/// `Replies` covers the rest.
struct Instance {
    enum Event {
        case targets(Targets)
        case read(Reading)
    }

    enum Directive: Hashable {
        /// The diagnosis has changed.
        case report(Diagnosis?)
        /// Try a TCP connection, and put its outcome into the next reading.
        case connect(SocketAddress)
        /// Delete the conntrack entries to these addresses that have no translation and no reply.
        case deleteUntranslated(Set<IPAddress>)
    }

    /// The time between readings.
    static let period = Duration.seconds(2)
    /// How many readings must show a fault. Restarts of kube-proxy and of the pod network are over sooner.
    static let patience = 3

    private let nodeName: String
    private(set) var targets = Targets()
    private var replies: Replies
    private var diagnosis: Diagnosis?
    /// For the rules and routes that have been seen: in how many readings in a row they were missing.
    private var missingRules: [AddressFamily: Int] = [:]
    private var missingRoutes: [Targets.Path: Int] = [:]

    init(nodeName: String) {
        self.nodeName = nodeName
        replies = Replies(nodeName: nodeName)
    }

    mutating func handle(_ event: Event, at now: Instant) -> [Directive] {
        switch event {
        case .targets(let fresh):
            replies.note(fresh, after: targets, at: now)
            targets = fresh
            missingRoutes = missingRoutes.filter { fresh.liveNodes.contains($0.key.node) }
            return []
        case .read(let reading):
            var directives: [Directive] = reading.stuck.isEmpty ? [] : [.deleteUntranslated(reading.stuck)]
            let (rules, routes) = (judgeRules(reading, &directives), judgeRoutes(reading))
            let known = reading.switchedOff.map(Diagnosis.forwardingOff) ?? rules ?? routes
            // A known cause ends with its cure, whereas a lack of replies is held against the node for a while.
            if known == nil, reading.isProxyHealthy {
                directives += replies.judge(reading, targets, at: now).map { .connect($0) }
            } else {
                replies.forgetEvidence()
            }
            let found = known ?? replies.diagnosis(at: now)
            if found != diagnosis { directives.append(.report(found)) }
            diagnosis = found
            return directives
        }
    }

    private mutating func judgeRules(_ reading: Reading, _ directives: inout [Directive]) -> Diagnosis? {
        var isMissing = false
        for (family, hasRules) in reading.hasRules {
            if hasRules { missingRules[family] = 0 }
            guard !hasRules, var count = missingRules[family] else { continue }
            let clusterIP = targets.clusterIPs[family]
            if clusterIP.flatMap({ reading.outcomes[$0] }) == .accepted {
                // kube-proxy has changed to iptables-legacy, whose rules nftables does not show.
                missingRules[family] = nil
                continue
            }
            if count < Self.patience { count = reading.isProxyHealthy ? count + 1 : 0 }
            missingRules[family] = count
            if count >= Self.patience - 1, let clusterIP { directives.append(.connect(clusterIP)) }
            if count == Self.patience { isMissing = true }
        }
        return isMissing ? .noRules : nil
    }

    private mutating func judgeRoutes(_ reading: Reading) -> Diagnosis? {
        var lost: [Targets.Path] = []
        for path in targets.samples.keys where path.node != nodeName {
            let count = reading.routes[path] == nil ? missingRoutes[path].map { min($0 + 1, Self.patience) } : 0
            missingRoutes[path] = count
            if count == Self.patience { lost.append(path) }
        }
        return lost.min().map(Diagnosis.noRoute)
    }
}

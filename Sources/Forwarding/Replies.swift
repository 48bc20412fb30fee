import Model
import Wire

/// Judges by the clients' own traffic whether this node is the reason that they get no replies.
///
/// A node that has given way sees no more traffic, so its fault expires. It lasts longer each time, or the addresses
/// would circle when no node can deliver.
struct Replies {
    /// Where the clients' packets end.
    private enum Symptom: Hashable {
        /// kube-proxy's rules do not translate them.
        case untranslated
        /// This node's firewall drops them.
        case dropped(Targets.Path)
        /// They leave this node. That is no fault by itself: the pod may be dead, or never reply.
        case unanswered(Targets.Path)
    }

    private struct Evidence {
        /// The readings with the symptom.
        var count = 0
        var seenAt: Instant
        /// The connection attempt that is under way.
        var attempt: SocketAddress?
        var failedAttempts = 0
    }

    private struct Fault {
        var symptom: Symptom
        var diagnosis: Diagnosis
        /// The index into `holdTimes`.
        var level: Int
        var since: Instant
        var until: Instant
    }

    /// How long a fault lasts after its last evidence: the first time, the second time, and so on.
    static let holdTimes: [Duration] = [.seconds(60), .seconds(240), .seconds(960), .seconds(3_600)]
    /// After so long without a fault, the next one counts as the first.
    private static let probation = Duration.seconds(3_600)
    /// How long evidence is kept that does not recur.
    private static let memory = Duration.seconds(30)
    /// For how many readings a path that was found to work is not tried again.
    private static let pause = 15
    private static let attemptLimit = 2
    /// How long a node that is back may take to start its pod network, while Kubernetes still lists its old pods.
    private static let bootTime = Duration.seconds(120)
    /// How long kube-proxy may take to write the rules for a new address or port.
    private static let syncTime = Duration.seconds(10)

    private let nodeName: String
    private var evidence: [Symptom: Evidence] = [:]
    /// The latest fault, also after it has expired.
    private var fault: Fault?
    /// The families in which a default route has led to pods.
    private var routedByDefault: Set<AddressFamily> = []
    /// The nodes that have failed, and since when they are back.
    private var returns: [String: Instant] = [:]
    /// The addresses whose rules kube-proxy may still be writing, and until when.
    private var syncing: [IPAddress: Instant] = [:]

    init(nodeName: String) { self.nodeName = nodeName }

    func diagnosis(at now: Instant) -> Diagnosis? { fault.flatMap { now < $0.until ? $0.diagnosis : nil } }

    mutating func forgetEvidence() { evidence = [:] }

    mutating func note(_ fresh: Targets, after old: Targets, at now: Instant) {
        for node in old.liveNodes.subtracting(fresh.liveNodes) { returns[node] = now }
        for node in fresh.liveNodes.subtracting(old.liveNodes) where returns[node] != nil { returns[node] = now }
        returns = returns.filter { now < $0.value.advanced(by: Self.probation * 24) }
        for frontend in fresh.frontends.subtracting(old.frontends) {
            syncing[frontend.address.address] = now.advanced(by: Self.syncTime)
        }
    }

    /// Returns the addresses to connect to.
    mutating func judge(_ reading: Reading, _ targets: Targets, at now: Instant) -> [SocketAddress] {
        func paths(_ pods: Set<IPAddress>) -> Set<Targets.Path> { Set(pods.compactMap { targets.pods[$0] }) }
        let (asked, passed, answered) = (paths(reading.asked), paths(reading.passed), paths(reading.answered))
        evidence = evidence.filter { now < $0.value.seenAt.advanced(by: Self.memory) }
        for path in passed { refute(.dropped(path), at: now) }
        for path in answered {
            refute(.unanswered(path), at: now)
            if reading.routes[path] == nil { routedByDefault.insert(path.family) }
        }
        syncing = syncing.filter { now < $0.value }
        let untranslated = reading.asked.intersection(targets.addresses).subtracting(targets.restricted)
            .subtracting(syncing.keys)
        if !reading.answered.isEmpty {
            refute(.untranslated, at: now)
        } else if !untranslated.isEmpty, count(.untranslated, at: now) {
            blame(.untranslated, .untranslated, at: now)
        }
        var attempts: [SocketAddress] = []
        for path in asked.sorted() {
            if !passed.contains(path) {
                if count(.dropped(path), at: now) { blame(.dropped(path), .dropped, at: now) }
            } else if !answered.contains(path), let attempt = examine(path, reading, targets, at: now) {
                attempts.append(attempt)
            }
        }
        return attempts
    }

    /// Tells a dead pod from a broken path, by a connection to the far end of the path. Returns where to connect to.
    private mutating func examine(
        _ path: Targets.Path, _ reading: Reading, _ targets: Targets, at now: Instant
    ) -> SocketAddress? {
        let (symptom, route) = (Symptom.unanswered(path), reading.routes[path])
        // Without a route, only the pod itself can show whether the default route leads there.
        let end = route == nil && !routedByDefault.contains(path.family) ? targets.samples[path] : route?.gateway
        let isBooting = returns[path.node].map { now < $0.advanced(by: Self.bootTime) } ?? false
        guard let end, path.node != nodeName, !isBooting, count(symptom, at: now), var found = evidence[symptom] else {
            return nil
        }
        switch found.attempt.flatMap({ reading.outcomes[$0] }) {
        case .accepted, .refused:
            if route == nil { routedByDefault.insert(path.family) }
            refute(symptom, at: now)
            evidence[symptom] = Evidence(count: -Self.pause, seenAt: now)
            return nil
        case .failed: found.failedAttempts += 1
        case nil: break
        }
        found.attempt = SocketAddress(end, port: targets.gossipPort)
        evidence[symptom] = found
        if found.failedAttempts >= Self.attemptLimit {
            blame(symptom, route == nil ? .noRoute(path) : .unreachable(path), at: now)
        }
        return found.attempt
    }

    /// Counts a reading with the symptom, and returns whether there are enough.
    private mutating func count(_ symptom: Symptom, at now: Instant) -> Bool {
        var found = evidence[symptom] ?? Evidence(seenAt: now)
        (found.count, found.seenAt) = (min(found.count + 1, Instance.patience), now)
        evidence[symptom] = found
        return found.count == Instance.patience
    }

    private mutating func refute(_ symptom: Symptom, at now: Instant) {
        evidence[symptom] = nil
        guard let old = fault, old.symptom == symptom else { return }
        // A fault that recurs must not come and go with each client.
        fault?.until = min(old.until, max(now, old.since.advanced(by: old.level == 0 ? .zero : Self.holdTimes[0])))
    }

    private mutating func blame(_ symptom: Symptom, _ diagnosis: Diagnosis, at now: Instant) {
        var fresh = Fault(symptom: symptom, diagnosis: diagnosis, level: 0, since: now, until: now)
        if let old = fault, now < old.until {
            fresh = old
        } else if let old = fault, now < old.until.advanced(by: Self.probation) {
            fresh.level = min(old.level + 1, Self.holdTimes.count - 1)
        }
        fresh.until = now.advanced(by: Self.holdTimes[fresh.level])
        fault = fresh
    }
}

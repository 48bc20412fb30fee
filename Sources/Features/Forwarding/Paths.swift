import Model
import Wire

/// Checks the paths to other nodes' pods that are in doubt, by connections of this node's own.
///
/// A path that fails may be broken at either end, or for all nodes. So this node asks others to try it too, and has a
/// defect only if one of them does better. The defect lasts until its own connection succeeds, or its lost route
/// is back.
struct Paths {
    typealias Directive = DataPathChecker.Directive

    private struct Check {
        var suspectedAt: Instant
        /// This node's failed attempts.
        var failures = 0
        /// After how many of them another node did better.
        var confirmations = 0
        /// The other nodes' replies since the last reading.
        var replies: Set<Message.Body> = []
        var hasPeerReply = false

        /// One or two may be from before the far node failed, or from after it has recovered.
        var isConfirmed: Bool { confirmations >= DataPathChecker.faultThreshold }
        /// Whether the other nodes have had the time to confirm it.
        var isOverdue: Bool { failures > DataPathChecker.faultThreshold + 1 }
    }

    /// The most paths that are checked at a time for this node, and for others.
    private static let limit = 8
    /// How many nodes are asked after each failed attempt.
    private static let indirectProberCount = 3

    private let nodeName: String
    private var checks: [Targets.Path: Check] = [:]
    /// The paths that were found to work, and until when traffic casts no doubt on them.
    private var trusted: [Targets.Path: Instant] = [:]
    /// The paths that have had a route, and those of them that have none now.
    private var routed: Set<Targets.Path> = []
    private var lost: Set<Targets.Path> = []
    /// The nodes that have requested a check of a path since the last reading.
    private var askers: [Targets.Path: Set<String>] = [:]
    /// The connections that are under way, and who waits for the result.
    private var attempts: [Targets.Path: (ends: [SocketAddress], hasRoute: Bool, askers: Set<String>)] = [:]

    init(nodeName: String) { self.nodeName = nodeName }

    /// The paths whose check fails, on either end.
    var failing: [Targets.Path] { checks.filter(\.value.isOverdue).map(\.key) }

    /// Whether no route is left to the pods of other nodes, after there were some.
    func hasLostAllRoutes(_ reading: Reading) -> Bool {
        !lost.isEmpty && reading.routes.keys.allSatisfy { $0.node == nodeName }
    }

    /// A lost route is this node's own fault unless others have lost it too, so it also counts if nobody replies.
    var diagnosis: Diagnosis? {
        let own = checks.filter { $1.isConfirmed || ($1.isOverdue && !$1.hasPeerReply && lost.contains($0)) }
        return own.keys.min().map { lost.contains($0) ? .noRoute($0) : .unreachable($0) }
    }

    mutating func handleMessage(_ message: Message, _ targets: Targets) {
        guard targets.liveNodes.contains(message.sender) else { return }
        if message.body != .question {
            checks[message.path]?.replies.insert(message.body)
        } else if askers.count < Self.limit || askers[message.path] != nil {
            askers[message.path, default: []].insert(message.sender)
        }
    }

    /// Evaluates the last attempts and begins the next.
    mutating func evaluateAndProbe(_ reading: Reading, _ targets: Targets, at now: Instant) -> [Directive] {
        var directives: [Directive] = []
        for (path, attempt) in attempts.sorted(by: { $0.key < $1.key }) {
            let isReached = attempt.ends.contains { reading.outcomes[$0, default: .failed] != .failed }
            guard isReached || attempt.ends.allSatisfy({ reading.outcomes[$0] != nil }) else { continue }
            let body: Message.Body = isReached ? .reached : attempt.hasRoute ? .silent : .unrouted
            directives += attempt.askers.sorted().map { .post(Message(sender: nodeName, path: path, body), to: $0) }
            if isReached {
                // Then the default route leads there.
                if !attempt.hasRoute { routed.remove(path) }
                (checks[path], trusted[path]) = (nil, now.advanced(by: DataPathChecker.pause))
            } else {
                directives += recordFailureAndAskPeers(on: path, targets)
            }
        }
        routed = routed.union(reading.routes.keys).filter { $0.node != nodeName && targets.liveNodes.contains($0.node) }
        // A firewall may keep the attempts from ever showing that a route is back.
        for path in lost where reading.routes[path] != nil { checks[path] = nil }
        lost = routed.filter { targets.samples[$0] != nil && reading.routes[$0] == nil }
        trusted = trusted.filter { now < $0.value }
        checks = checks.filter {
            targets.samples[$0] != nil && ($1.isConfirmed || now < $1.suspectedAt.advanced(by: DataPathChecker.pause))
        }
        let answered = targets.paths(to: reading.answered)
        for path in answered { checks[path] = nil }
        let used = targets.paths(to: reading.asked.intersection(reading.passed)).filter { $0.node != nodeName }
        for path in used.subtracting(trusted.keys).union(lost).subtracting(answered).sorted() {
            guard targets.samples[path] != nil, checks.count < Self.limit || checks[path] != nil else { continue }
            checks[path, default: Check(suspectedAt: now)].suspectedAt = now
        }
        return directives + beginAttempts(reading, targets)
    }

    /// Returns the questions to other nodes.
    private mutating func recordFailureAndAskPeers(on path: Targets.Path, _ targets: Targets) -> [Directive] {
        guard var check = checks[path], !check.isConfirmed else { return [] }
        check.failures += 1
        if check.replies.contains(.reached) || (check.replies.contains(.silent) && lost.contains(path)) {
            check.confirmations += 1
        }
        (check.hasPeerReply, check.replies) = (check.hasPeerReply || !check.replies.isEmpty, [])
        checks[path] = check
        // They take turns, since some may be broken too.
        let others = targets.liveNodes.subtracting([nodeName, path.node]).sorted()
        return (0..<min(Self.indirectProberCount, others.count)).map {
            let prober = others[(check.failures * Self.indirectProberCount + $0) % others.count]
            return .post(Message(sender: nodeName, path: path, .question), to: prober)
        }
    }

    /// A reply from either the route's gateway or a pod will do: a firewall may guard the one, and a NetworkPolicy the
    /// other. The pod refuses that port, so its program notices nothing.
    private mutating func beginAttempts(_ reading: Reading, _ targets: Targets) -> [Directive] {
        attempts = [:]
        defer { askers = [:] }
        return Set(checks.keys).union(askers.keys).sorted().flatMap { path -> [Directive] in
            guard let pod = targets.samples[path] else { return [] }
            let route = reading.routes[path]
            let ends = [route?.gateway, pod].compactMap { $0.map { SocketAddress($0, port: targets.gossipPort) } }
            attempts[path] = (ends, route != nil, askers[path] ?? [])
            return ends.map { .connect($0) }
        }
    }
}

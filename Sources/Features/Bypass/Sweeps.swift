import KubeWatch
import Model
import Wire

/// When to look at the connections that have a `Redirect`: after each plan, and then until none waits for its end.
struct Sweeps {
    /// One look at those connections.
    struct Sweep: Sendable {
        /// The endpoints that are listed, on a node that has not failed.
        private let listed: Set<IPAddress>
        private let isOverdue: Bool

        init(slices: EndpointSlices, hosts: [String: HostState], isOverdue: Bool) {
            let endpoints = slices.byService.values.joined().flatMap(\.endpoints)
            listed = Set(
                endpoints.filter { hosts[$0.nodeName ?? ""]?.arePodsUnavailable != true }
                    .compactMap { IPAddress($0.address ?? "") })
            self.isOverdue = isOverdue
        }

        /// What to do about a connection to `pod` while the bypass has this `table`; nil unless that pod is back.
        func step(for redirect: Redirect, to pod: SocketAddress, _ table: Plan.Table) -> Redirect.Step? {
            let isBack = listed.contains(pod.address) && table.routes[Destination(transport: .tcp, address: pod)] == nil
            return isBack ? redirect.step(isOverdue: isOverdue) : nil
        }
    }

    /// How long a connection must lack data to count as idle.
    private static let period = Duration.seconds(1)
    /// After so many sweeps in a row, the remaining connections are `Redirect.overdue`.
    private static let patientCount = 4

    /// The first sweep finds what an earlier daemon has left.
    private var isWanted = true
    private var isRunning = false
    private var allowedAt = Instant.zero
    private var count = 0

    var nextDeadline: Instant? { isWanted && !isRunning ? allowedAt : nil }

    /// Whether the sweep that has begun is to set `Redirect.overdue`.
    var isOverdue: Bool { count >= Self.patientCount }

    /// The bypass has changed.
    mutating func request() { isWanted = true }

    /// Returns whether to sweep now.
    mutating func begin(at now: Instant) -> Bool {
        guard let due = nextDeadline, due <= now else { return false }
        (isWanted, isRunning) = (false, true)
        return true
    }

    /// The sweep has ended. It `hasMore` if it has found a connection whose pod is back.
    mutating func finish(hasMore: Bool, at now: Instant) {
        (isWanted, isRunning) = (isWanted || hasMore, false)
        (allowedAt, count) = (now.advanced(by: Self.period), hasMore ? count + 1 : 0)
    }
}

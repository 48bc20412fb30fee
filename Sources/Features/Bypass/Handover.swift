import FoundationEssentials
import Wire

/// What a daemon leaves to the next at a restart, so that the bypass continues even if the API server has failed too.
struct Handover: Hashable, Codable, Sendable {
    private struct Node: Hashable, Codable {
        var cause: Failure.Cause
        /// On the boot clock.
        var sinceNanoseconds: Int64
        var isOverdue: Bool
        var restored: Set<SocketAddress>
        /// A stored file may lack this and the following.
        var daemon: UInt64?
        var isLagging: Bool?
        var isPresumed: Bool?
        var isRouted: Bool?
    }

    /// An older one is from a daemon that was not followed at once.
    private static let lifetime = Duration.seconds(60)

    /// The internal addresses of all nodes.
    var nodes: [String: [IPAddress]]
    /// The ports of the Services with endpoints on the failed nodes.
    var ports: [ServicePort]
    /// A stored file may lack it.
    var history: History?
    private var failed: [String: Node]
    private var leftAtNanoseconds: Int64

    init(
        nodes: [String: [IPAddress]], ports: [ServicePort], history: History, failures: [String: Failure],
        at now: Instant
    ) {
        (self.nodes, self.ports, self.history, leftAtNanoseconds) = (nodes, ports, history, now.nanoseconds)
        failed = failures.mapValues {
            Node(
                cause: $0.cause, sinceNanoseconds: $0.since.nanoseconds, isOverdue: $0.isOverdue, restored: $0.restored,
                daemon: $0.daemon, isLagging: $0.isLagging, isPresumed: $0.isPresumed, isRouted: $0.isRouted)
        }
    }

    /// Reads `bytes`; nil if they are something else, or too old.
    init?(_ bytes: [UInt8], at now: Instant) {
        guard let read = try? JSONDecoder().decode(Handover.self, from: Data(bytes)),
            (now.nanoseconds - Self.lifetime.nanoseconds...now.nanoseconds).contains(read.leftAtNanoseconds),
            read.failed.values.allSatisfy({ (0...now.nanoseconds).contains($0.sinceNanoseconds) })
        else { return nil }
        self = read
    }

    var bytes: [UInt8] { (try? JSONEncoder().encode(self)).map { Array($0) } ?? [] }

    /// The addresses of the nodes that were unreachable.
    var unreachable: [String: [IPAddress]] { nodes.filter { failed[$0.key]?.cause == .unreachable } }

    var failures: [String: Failure] {
        failed.mapValues {
            Failure(
                cause: $0.cause, since: Instant(nanoseconds: $0.sinceNanoseconds), daemon: $0.daemon,
                isOverdue: $0.isOverdue,
                isLagging: $0.isLagging ?? false, isPresumed: $0.isPresumed ?? false, isRouted: $0.isRouted ?? false,
                restored: $0.restored)
        }
    }
}

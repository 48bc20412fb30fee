extension Overview {
    /// Why clients cannot reach a Service, and how to fix that.
    public struct Outage: Hashable, Sendable, Codable {
        /// The known values of `kind`.
        public enum Kind: String, Sendable {
            /// The Service has no address.
            case noAddress = "no-address"
            /// The Service has no address because it has no DHCP lease.
            case noLease = "no-lease"
            /// The Service has no address, and its loadBalancerClass is not lbd's.
            case otherClass = "other-class"
            /// lbd did not assign the address in the Service's status.
            case foreignStatus = "foreign-status"
            /// The Service has no ready endpoint.
            case noEndpoints = "no-endpoints"
            /// The nodes of the Service's endpoints are down.
            case nodeDown = "node-down"
            /// The Service has an address and endpoints, but no suitable node announces the address.
            case notAnnounced = "not-announced"
            /// A route names a Service or port that does not exist, or its controller rejects it.
            case badRoute = "bad-route"
        }

        /// The known values of `state`.
        public enum State: String, Sendable {
            /// The Service is unreachable.
            case down = "down"
            /// The Service is new and is waiting for its address.
            case pending = "pending"
            /// The Service may be unreachable: this node cannot tell.
            case suspected = "suspected"
        }

        /// A `Kind`. Stored as text, so that an older client can read the kinds of a newer daemon.
        public var kind: String
        /// A `State`, as text for the same reason.
        public var state: String
        /// What is wrong, without a full stop.
        public var cause: String
        /// What to do, in whole sentences.
        public var advice: String
        /// The shell command that `advice` leads up to; nil if there is none.
        public var command: String?
        /// The nodes that are down, ascending; nil if the cause is another.
        public var nodes: [String]?

        /// An outage with these fields.
        public init(_ kind: Kind, _ state: State = .down, cause: String, advice: String, command: String? = nil) {
            self.kind = kind.rawValue
            self.state = state.rawValue
            self.cause = cause
            self.advice = advice
            self.command = command
        }

        /// Whether clients certainly cannot reach the Service.
        package var isDown: Bool { state != State.pending.rawValue && state != State.suspected.rawValue }
    }
}

extension Set<String> {
    /// `node "a"`, or `nodes "a", "b", "c" and 2 more`.
    package var nodeListText: String {
        let names = sorted().prefix(3).map { "\"\($0)\"" }.joined(separator: ", ")
        return "\(count == 1 ? "node" : "nodes") \(names)\(count > 3 ? " and \(count - 3) more" : "")"
    }
}

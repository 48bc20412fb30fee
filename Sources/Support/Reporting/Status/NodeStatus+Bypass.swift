extension NodeStatus {
    /// A Service that has endpoints on a failed node, and what the daemon does about that.
    package struct Bypass: Codable, Hashable, Sendable {
        /// The known values of `cause`.
        package enum Cause: String, Codable, Sendable {
            /// The host does not reply.
            case unreachable = "unreachable"
            /// The host has announced its shutdown.
            case shuttingDown = "shutting-down"
            /// The host replies, but its pods accept no connections.
            case unresponsive = "unresponsive"
            /// The host is back, but the pods do not accept connections yet.
            case recovering = "recovering"

            /// The cause in a sentence.
            package var words: String {
                switch self {
                case .shuttingDown: "shutting down"
                case .unresponsive: "pods not responding"
                case .unreachable, .recovering: rawValue
                }
            }
        }

        /// The known values of `state`.
        package enum State: String, Sendable {
            /// New connections go to the other endpoints.
            case bypassed = "bypassed"
            /// Its traffic still goes to the failed node.
            case skipped = "skipped"
            /// The Service has no other endpoint.
            case down = "down"
        }

        /// `NAMESPACE/NAME`.
        package var service: String
        /// The failed node.
        package var node: String
        /// A `Cause`. Stored as text, so that an older client can read the causes of a newer daemon.
        package var cause: String
        /// A `State`, as text for the same reason.
        package var state: String
        /// Why it is skipped or down, or which of its traffic is not redirected; without a full stop.
        package var reason: String?
        /// How long ago the node failed, in whole seconds.
        package var seconds: Int

        /// An entry with these fields.
        package init(service: String, node: String, cause: Cause, state: State, reason: String?, seconds: Int) {
            (self.service, self.node, self.cause, self.state) = (service, node, cause.rawValue, state.rawValue)
            (self.reason, self.seconds) = (reason, seconds)
        }

        /// The entry as a sentence, without a full stop.
        package var sentence: String {
            let place = "node \"\(node)\" (\(Cause(rawValue: cause)?.words ?? cause))"
            let text =
                switch State(rawValue: state) {
                case .bypassed: "\(service) bypasses its pods on \(place)"
                case .down: "\(service) is down with \(place)"
                case .skipped, nil: "\(service) still sends traffic to \(place)"
                }
            return reason.map { "\(text): \($0)" } ?? text
        }
    }
}

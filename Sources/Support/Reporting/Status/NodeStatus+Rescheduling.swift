extension NodeStatus {
    /// What lbd does about an unreachable node, or about one of its pods.
    package struct Rescheduling: Codable, Hashable, Sendable {
        /// The known values of `state`.
        package enum State: String, Sendable {
            /// Of a node: it has no taint yet; it has one; it has one that should be gone.
            case waiting = "waiting", tainted = "tainted", leftover = "leftover"
            /// Of a pod.
            case evicted = "evicted", stays = "stays"
            /// Of a replacement that cannot get its image: lbd will evict it; lbd has given up.
            case failing = "failing", stuck = "stuck"
        }

        /// The node.
        package var node: String
        /// A `State`. Stored as text, so that an older client can read the states of a newer daemon.
        var state: String
        /// `NAMESPACE/NAME`; nil in the entry of the node itself.
        package var pod: String?
        /// Why lbd does not go on.
        var reason: String?
        /// The Services that select the pod, as `NAMESPACE/NAME`.
        package var services: [String]?
        /// True if the pod keeps data in a folder of the node.
        package var hasLocalData: Bool?

        /// An entry with these fields.
        package init(node: String, state: State, pod: String? = nil, reason: String? = nil) {
            (self.node, self.state, self.pod, self.reason) = (node, state.rawValue, pod, reason)
        }

        /// The state; nil for one of a newer daemon.
        package var knownState: State? { State(rawValue: state) }

        /// Whether it needs a person.
        package var isFailing: Bool { [.leftover, .failing, .stuck].contains(knownState) }

        /// The entry as a sentence.
        package var sentence: String {
            let (place, pod) = ("node \"\(node)\"", "pod \(pod ?? "")")
            let text =
                switch knownState {
                case .waiting: "\(place) is unreachable, but lbd does not evict its pods yet"
                case .tainted: "\(place) is unreachable, so lbd has added the taint lbd.io/unreachable"
                case .leftover: "\(place) still has the taint lbd.io/unreachable, so it gets no new pods"
                case .evicted: "\(pod) was evicted from \(place), so that Kubernetes replaces it"
                case .stays: "\(pod) stays on \(place)"
                case .failing, .stuck: "\(pod), which replaces one that lbd evicted from \(place), does not start"
                case nil: "\(place): \(state)"
                }
            return reason.map { "\(text): \($0)" } ?? text
        }
    }
}

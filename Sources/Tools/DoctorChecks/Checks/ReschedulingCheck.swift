import KubeWatch
import Reporting

/// Whether lbd evicts the pods of unreachable nodes, what it has done, and whether a taint is left.
enum ReschedulingCheck {
    /// `isEnabled` and the `tainted` nodes are according to the API server.
    static func findings(_ status: NodeStatus?, isEnabled: Bool, tainted: [String]) -> [Finding] {
        let entries = status?.rescheduling ?? tainted.map { .init(node: $0, state: .leftover) }
        return (isEnabled ? [.fine(.rescheduling, "switched on: lbd evicts lone pods from unreachable nodes")] : [])
            + entries.map { entry in
                switch entry.knownState {
                case .evicted: .fine(.rescheduling, entry.sentence)
                case .leftover:
                    .warning(
                        .rescheduling, entry.sentence, advice: "If the node is up, or rescheduling is off, remove it:",
                        command: "kubectl taint node \(entry.node) \(Taint.unreachable.key)-")
                case .failing, .stuck:
                    .error(
                        .rescheduling, entry.sentence, advice: "The pod's events show why the pull fails:",
                        command: entry.pod.flatMap { ObjectKey($0) }.map {
                            "kubectl -n \($0.namespace) describe pod \($0.name)"
                        })
                default:
                    .hint(.rescheduling, entry.sentence, advice: "Check the power and network of that node.")
                }
            }
    }
}

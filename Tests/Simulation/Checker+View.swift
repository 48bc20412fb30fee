import KubeWatch
import Wire

@testable import Balancer

extension Checker {
    /// Features act only on the parts of the view that an event reports, so none may change unreported.
    mutating func checkChanges(
        _ reported: Set<ClusterView.Part>, from old: ClusterView, to new: ClusterView, at now: Instant
    ) {
        func check<Value: Equatable>(_ part: ClusterView.Part, _ value: (ClusterView) -> Value) {
            guard !reported.contains(part) else { return }
            require(value(old) == value(new), "\(new.nodeName) does not report a change of \(part)", at: now)
        }
        check(.phase) { $0.phase }
        check(.leadership) { $0.isLeader }
        check(.services) { Set($0.services) }
        check(.nodes) { $0.nodes }
        check(.liveNodes) { $0.liveNodes }
        check(.networks) { $0.networks }
        check(.networks) { $0.gateways }
    }
}

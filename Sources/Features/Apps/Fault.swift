import KubeWatch
import Model
import Reporting

/// Why an app is down, or not known to be up.
struct Fault {
    var outage: Overview.Outage
    /// The cause in a few words, for the household.
    var words: String
    /// The incidents that it belongs to. There are several if its pods were on several nodes.
    var incidents: [String] = []
    /// The Service of the ingress controller, if the fault is that one's.
    var controller: ObjectKey?

    /// Another controller may be serving a Service whose status is not lbd's.
    var state: NodeStatus.Health {
        outage.isDown && outage.kind != Overview.Outage.Kind.foreignStatus.rawValue ? .down : .unknown
    }

    static func incident(ofNode name: String) -> String { "node/\(name)" }

    /// A fault that this node cannot confirm.
    static func doubt(
        _ kind: Overview.Outage.Kind, _ words: String = "may be down", cause: String, advice: String,
        command: String? = nil
    ) -> Fault {
        Fault(outage: .init(kind, .suspected, cause: cause, advice: advice, command: command), words: words)
    }
}

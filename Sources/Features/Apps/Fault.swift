import KubeWatch
import Model
import Reporting

/// Why an app is down, or not known to be up.
struct Fault {
    var outage: Overview.Outage
    /// The cause in a few words, for the household.
    var words: String
    /// The ids of the incidents that it would begin or join. There are several if its pods were on several nodes.
    var incidents: [String] = []
    /// The nodes that are back, and whose pods are not yet.
    var nodesBack: [String] = []
    /// The Service of the ingress controller, if the fault is that one's.
    var controller: ObjectKey?

    /// Another controller may be serving a Service whose status is not lbd's.
    var state: NodeStatus.Health {
        outage.isDown && outage.kind != Overview.Outage.Kind.foreignStatus.rawValue ? .down : .unknown
    }

    /// The kinds of outages in which an app has no address that clients can reach.
    static let addressKinds = Set<String>(
        [Overview.Outage.Kind.noAddress, .noLease, .otherClass, .notAnnounced].map(\.rawValue))

    /// Whether it is a doubt about the configuration, which no recovery would end.
    var isStanding: Bool {
        state == .unknown && [.badRoute, .foreignStatus].contains(Overview.Outage.Kind(rawValue: outage.kind))
    }

    var isOfAddress: Bool { Self.addressKinds.contains(outage.kind) }
    var isOfPods: Bool { outage.kind == Overview.Outage.Kind.noEndpoints.rawValue }

    static func incident(ofNode name: String) -> String { "node/\(name)" }

    /// The reverse of `incident(ofNode:)`.
    static func node(ofIncident id: String) -> String? {
        id.hasPrefix(incident(ofNode: "")) ? String(id.dropFirst(incident(ofNode: "").count)) : nil
    }

    /// A fault that this node cannot confirm.
    static func doubt(
        _ kind: Overview.Outage.Kind, _ words: String = "may be down", cause: String, advice: String,
        command: String? = nil
    ) -> Fault {
        Fault(outage: .init(kind, .suspected, cause: cause, advice: advice, command: command), words: words)
    }
}

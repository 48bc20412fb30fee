import Model
import Reporting
import Testing
import Wire

@testable import KubeWatch
@testable import Rescheduling

/// The leader `a`, the silent node `b` with the only pods of a Service, and an API server that answers at once.
struct Rig {
    static let key = ObjectKey(namespace: "home", name: "app")

    var instance = LostNodeDetector()
    var situation = Situation(nodeName: "a", nodes: [:], hosts: ["b": HostState(.silent, .unreachable)], leader: "a")
    var now = Instant(nanoseconds: 1_000_000_000_000)
    var wakeAt: Instant?
    var calls: [APICall] = []
    var (podCount, owner, spec, strategy, leaseSeconds) = (1, "ReplicaSet", "", "", 40)
    /// The images of each node, the pods on the other nodes, and the Pending pods; all as JSON.
    var (images, neighbours, pending): ([String: [String]], [String: [String]], [String]) = ([:], [:], [])
    /// The owners' template, if it differs from the pod's `spec`.
    var templateSpec: String?
    var nameServers = NameServers([])
    var isLeaseWritable = true
    /// The reasons of the Events about Services.
    var reasons: [String] = []
    /// The kind of the object that opts out.
    var optOut = ""
    /// Returns the status for a request, and may change the situation meanwhile.
    var intercept: (Step, inout Situation) -> Int = { _, _ in 200 }

    init() {
        for name in ["a", "b"] { add(name) }
        situation.routing.services[Self.key] = Service(metadata: ObjectMeta(key: Self.key), selector: ["app": "x"])
        situation.place(on: "b")
    }

    mutating func add(_ name: String) {
        let metadata = ObjectMeta(key: ObjectKey(namespace: "", name: name), resourceVersion: "7")
        situation.nodes[name] = Node(metadata: metadata, labels: ["host": name])
    }

    var evictionCount: UInt64? { instance.counts["evict"] }
    var status: String { instance.statuses(in: situation).map(\.sentence).joined(separator: "\n") }

    mutating func pass(seconds: Int) {
        let end = now.advanced(by: .seconds(seconds))
        handle(.changed)
        for _ in 0..<1_000 {
            guard let next = wakeAt, next <= end else {
                now = end
                return
            }
            (now, wakeAt) = (next, nil)
            handle(.changed)
        }
        Issue.record("the timer spins")
    }

    private mutating func handle(_ first: LostNodeDetector.Event) {
        var events = [first]
        while !events.isEmpty, calls.count < 10_000 {
            for directive in instance.handle(events.removeFirst(), in: situation, at: now) {
                switch directive {
                case .wake(at: let instant): wakeAt = instant
                case .call(let step): events.append(.answered(step, step.read(reply(to: step))))
                case .readNameServers: events.append(.read(nameServers))
                case .tell(.store(let text, let name)) where isLeaseWritable:
                    situation.stored[name] = text
                    events.append(.changed)
                case .tell(.warning(_, let reason, _)): reasons.append(reason)
                case .tell, .log: break
                }
            }
        }
    }

    private func metadata(_ kind: String, _ name: String, owner: String) -> String {
        #"""
        "metadata":{"namespace":"home","name":"\#(name)","uid":"u","labels":{"app":"x"},
        "annotations":{"lbd.io/reschedule":"\#(kind != optOut)"},
        "ownerReferences":[{"apiVersion":"apps/v1","kind":"\#(owner)","name":"o","uid":"u","controller":true}]}
        """#
    }

    private mutating func reply(to step: Step) -> Reply {
        calls.append(step.call)
        let status = intercept(step, &situation)
        var body = ""
        func list(_ items: [String]) -> String { #"{"items":[\#(items.joined(separator: ","))]}"# }
        switch step {
        case .lease: body = #"{"spec":{"renewTime":"then","leaseDurationSeconds":\#(leaseSeconds)}}"#
        case .taint(let node, let isSet) where status == 200:
            situation.nodes[node.name]?.taints = isSet ? [.unreachable] : []
        case .images:
            let nodes = images.map { #"{"metadata":{"name":"\#($0)"},"status":{"images":[{"names":\#($1)}]}}"# }
            body = list(nodes)
        case .neighbours(let node, _): body = list(neighbours[node] ?? [])
        case .pods(let node) where node != "b": body = list(neighbours[node] ?? [])
        case .pendingPods: body = list(pending)
        case .pods:
            let pods = (min(Int(evictionCount ?? 0), podCount)..<podCount).map {
                #"{\#(metadata("Pod", "p\($0)", owner: owner)),"spec":{\#(spec)}}"#
            }
            body = list(pods)
        case .owner(let owner, _):
            body =
                "{\(metadata(owner.kind, "o", owner: "Deployment")),"
                + #""spec":{"strategy":{\#(strategy)},"template":{"spec":{\#(templateSpec ?? spec)}}}}"#
        default: break
        }
        return Reply(status: status, body: Array(body.utf8), problem: "refused", dateSeconds: nil)
    }
}

extension Situation {
    mutating func place(on nodes: String...) {
        routing.slices.update(
            .init(metadata: ObjectMeta(key: Rig.key), serviceName: "app", endpoints: nodes.map { .init(nodeName: $0) }))
    }
}

/// Expects these words in the status of a changed rig, and an eviction only if they say so.
func expect(
    _ words: String, sourceLocation: SourceLocation = #_sourceLocation, _ change: (inout Rig) -> Void
) {
    var rig = Rig()
    change(&rig)
    rig.pass(seconds: 20)
    let (status, count) = (rig.status, rig.evictionCount)
    #expect(status.contains(words) && count == (words == "was evicted" ? 1 : 0), sourceLocation: sourceLocation)
}

import Model
import Reporting
import Testing
import Wire

@testable import KubeWatch
@testable import Rescheduling

/// The leader `a`, the silent node `b` with the only pods of a Service, and an API server that answers at once.
private struct Rig {
    static let key = ObjectKey(namespace: "home", name: "app")

    var instance = Instance()
    var situation = Situation(nodeName: "a", nodes: [:], hosts: ["b": HostState(.silent, .unreachable)], leader: "a")
    var now = Instant(nanoseconds: 1_000_000_000_000)
    var wakeAt: Instant?
    var calls: [APICall] = []
    var (podCount, owner, spec, strategy, leaseSeconds) = (1, "ReplicaSet", "", "", 40)
    /// The kind of the object that opts out.
    var optOut = ""
    /// Returns the status for a request, and may change the situation meanwhile.
    var intercept: (Step, inout Situation) -> Int = { _, _ in 200 }

    init() {
        for name in ["a", "b"] {
            let metadata = ObjectMeta(key: ObjectKey(namespace: "", name: name), resourceVersion: "7")
            situation.nodes[name] = Node(metadata: metadata, labels: ["host": name])
        }
        situation.routing.services[Self.key] = Service(metadata: ObjectMeta(key: Self.key), selector: ["app": "x"])
        situation.place(on: "b")
    }

    var evictionCount: UInt64? { instance.evictor.counts["evict"] }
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

    private mutating func handle(_ first: Instance.Event) {
        var events = [first]
        while !events.isEmpty, calls.count < 10_000 {
            for directive in instance.handle(events.removeFirst(), in: situation, at: now) {
                switch directive {
                case .wake(at: let instant): wakeAt = instant
                case .call(let step): events.append(.answered(step, step.read(reply(to: step))))
                case .tell(.store(let text, _)): situation.stored = text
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
        switch step {
        case .lease: body = #"{"spec":{"renewTime":"then","leaseDurationSeconds":\#(leaseSeconds)}}"#
        case .taint(_, let isSet) where status == 200: situation.nodes["b"]?.taints = isSet ? [.unreachable] : []
        case .pods:
            let pods = (Int(evictionCount ?? 0)..<podCount).map {
                #"{\#(metadata("Pod", "p\($0)", owner: owner)),"spec":{\#(spec)}}"#
            }
            body = #"{"items":[\#(pods.joined(separator: ","))]}"#
        case .owner(let owner, _):
            body =
                "{\(metadata(owner.kind, "o", owner: "Deployment")),"
                + #""spec":{"strategy":{\#(strategy)},"template":{"spec":{\#(spec)}}}}"#
        default: break
        }
        return Reply(status: status, body: Array(body.utf8), problem: "refused", dateSeconds: nil)
    }
}

extension Situation {
    fileprivate mutating func place(on nodes: String...) {
        routing.slices.update(
            .init(metadata: ObjectMeta(key: Rig.key), serviceName: "app", endpoints: nodes.map { .init(nodeName: $0) }))
    }
}

private let unreachable = #""key":"node.kubernetes.io/unreachable","operator":"Exists","effect":"NoExecute""#

private func affinity(_ comparison: String) -> String {
    #""affinity":{"nodeAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":{"nodeSelectorTerms":"#
        + #"[{"matchExpressions":[{"key":"host","operator":"\#(comparison)","values":["b"]}]}]}}}"#
}

@Suite struct InstanceTests {
    @Test func theTaintComesFirstAndBothWritesAreConditional() {
        var rig = Rig()
        rig.situation.nodes["b"]?.taints = [Taint(key: "k", value: "v", effect: "NoExecute", timeAdded: "t")]
        rig.pass(seconds: 11)
        #expect(rig.calls.allSatisfy { $0.method == .get })
        rig.pass(seconds: 2)
        let writes = rig.calls.filter { $0.method != .get }
        #expect(writes.map(\.path) == ["/api/v1/nodes/b", "/api/v1/namespaces/home/pods/p0/eviction"])
        let patch =
            #"{"metadata":{"resourceVersion":"7"},"spec":{"taints":[{"effect":"NoExecute","key":"k","timeAdded":"t","#
            + #""value":"v"},{"effect":"NoSchedule","key":"lbd.io/unreachable"}]}}"#
        let eviction =
            #"{"apiVersion":"policy/v1","deleteOptions":{"preconditions":{"uid":"u"}},"kind":"Eviction","#
            + #""metadata":{"name":"p0","namespace":"home"}}"#
        #expect(writes.map { String(decoding: $0.body?.bytes ?? [], as: UTF8.self) } == [patch, eviction])
        #expect(rig.situation.stored == #"[{"node":"b","pod":"home/p0","state":"evicted"}]"#)
        rig.situation.hosts["b"] = HostState(.alive, .reachable)
        rig.pass(seconds: 10)
        #expect(rig.status == "" && rig.situation.stored == "[]" && rig.wakeAt == nil)
    }

    @Test func nothingIsSentWhileAllIsWellAndOneQuestionIfItIsOff() {
        var rig = Rig()
        rig.intercept = { _, _ in 403 }
        rig.situation.hosts["b"] = HostState(.alive, .reachable)
        rig.pass(seconds: 50)
        #expect(rig.calls == [] && rig.wakeAt == nil)
        rig.situation.hosts["b"] = HostState(.silent, .unreachable)
        rig.pass(seconds: 50)
        #expect(rig.calls == [.rescheduling] && rig.status == "")
    }

    private static let specs: [(String, String)] = [
        (#""volumes":[{"name":"d","persistentVolumeClaim":{}}]"#, #"persistentVolumeClaim volume "d""#),
        (#""volumes":[{"name":"d","nfs":{}}]"#, "nfs volume"), (#""volumes":[{"hostPath":{}}]"#, "hostPath volume"),
        (#""volumes":[{"name":"d","future":{}}]"#, "future volume"), (#""nodeName":"b""#, "by nodeName"),
        (#""volumes":[{"name":"d","emptyDir":{}},{"name":"e","projected":{}}]"#, "was evicted"),
        (#""nodeSelector":{"host":"b"}"#, "no other node"), (#""nodeSelector":{"host":"a"}"#, "was evicted"),
        (affinity("In"), "no other node"), (affinity("NotIn"), "was evicted"), (#""hostNetwork":true"#, "hostNetwork"),
        (#""containers":[{"ports":[{"hostPort":53}]}]"#, "a hostPort"),
        (#""containers":[{"resources":{"limits":{"example.org/zigbee":"1"}}}]"#, "a device"),
        (#""tolerations":[{"operator":"Exists","effect":"NoSchedule"}]"#, "toleration of its own"),
        (#""tolerations":[{\#(unreachable)}]"#, "toleration of its own"),
        (#""tolerations":[{\#(unreachable),"tolerationSeconds":300}]"#, "toleration of its own"),
        (#""tolerations":[{\#(unreachable),"tolerationSeconds":10}]"#, "was evicted"),
        (#""tolerations":[{"key":"CriticalAddonsOnly","operator":"Exists"}]"#, "was evicted"),
    ]

    @Test(arguments: specs) func thePodsSpecDecides(spec: String, words: String) {
        expect(words) { $0.spec = spec }
    }

    @Test func soDoItsOwnersItsServiceAndTheOtherNodes() {
        expect("the StatefulSet o") { $0.owner = "StatefulSet" }
        expect("two pods at once") { $0.strategy = #""type":"Recreate""# }
        expect("two pods at once") { $0.strategy = #""rollingUpdate":{"maxSurge":0}"# }
        expect("it opts out") { $0.optOut = "Pod" }
        expect("its Deployment opts out") { $0.optOut = "Deployment" }
        expect("its Service opts out") {
            $0.situation.routing.services[Rig.key]?.annotations["lbd.io/reshedule"] = "no"
        }
        expect("no other node") { $0.situation.nodes["a"]?.taints = [Taint(key: "cordon", effect: "NoSchedule")] }
        expect("added the taint") { $0.situation.place(on: "a", "b") }
        expect("not evict its pods yet") { $0.leaseSeconds = 120 }
    }

    @Test func theEvidenceIsCheckedBeforeEachRequest() {
        let changes: [(inout Situation) -> Void] = [
            { $0.hosts["b"] = HostState(.alive, .reachable) }, { $0.place(on: "a", "b") }, { $0.isConnected = false },
        ]
        for change in changes {
            var rig = Rig()
            rig.intercept = { step, situation in
                if case .owner(let owner, _) = step, owner.kind == "Deployment" { change(&situation) }
                return 200
            }
            rig.pass(seconds: 20)
            #expect(rig.instance.evictor.counts["taint"] == 1 && rig.evictionCount == 0)
        }
    }

    @Test func refusalsAreReported() {
        expect("cannot read its kubelet") { $0.intercept = { step, _ in if case .lease = step { 404 } else { 200 } } }
        expect("cannot change its taints") { $0.intercept = { step, _ in step.call.method == .patch ? 403 : 200 } }
        expect(#""b": refused"#) { $0.intercept = { step, _ in step.call.method == .post ? 429 : 200 } }
        expect("was evicted") { $0.intercept = { step, _ in if case .evict(_, "v1") = step { 400 } else { 200 } } }
    }

    @Test func aStallOfThisProcessRestartsTheWait() {
        var rig = Rig()
        rig.pass(seconds: 2)
        rig.now = rig.now.advanced(by: .seconds(20))
        rig.pass(seconds: 10)
        #expect(rig.evictionCount == 0)
    }

    @Test func aTaintThatSomebodyRemovesReturnsOnlyAfterANewWait() {
        var rig = Rig()
        rig.pass(seconds: 13)
        rig.situation.nodes["b"]?.taints = []
        rig.pass(seconds: 10)
        #expect(rig.instance.evictor.counts["taint"] == 1)
        rig.pass(seconds: 10)
        #expect(rig.instance.evictor.counts["taint"] == 2)
    }

    @Test func theRateIsLimited() {
        var rig = Rig()
        rig.podCount = 25
        rig.pass(seconds: 70)
        #expect(rig.evictionCount == 20 && rig.status.contains("at most 20 pods a minute"))
        rig.pass(seconds: 40)
        #expect(rig.evictionCount == 25)
    }

    private func expect(
        _ words: String, sourceLocation: SourceLocation = #_sourceLocation, _ change: (inout Rig) -> Void
    ) {
        var rig = Rig()
        change(&rig)
        rig.pass(seconds: 20)
        let (status, count) = (rig.status, rig.evictionCount)
        #expect(status.contains(words) && count == (words == "was evicted" ? 1 : 0), sourceLocation: sourceLocation)
    }
}

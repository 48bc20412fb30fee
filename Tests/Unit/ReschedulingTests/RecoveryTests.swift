import Model
import Testing
import Wire

@testable import KubeWatch
@testable import Rescheduling

private func replacement(_ reason: String, on node: String = "a", owner: String = "u", extra: String = "") -> String {
    #"""
    {"metadata":{\#(extra)"namespace":"home","name":"new","uid":"v","resourceVersion":"9","ownerReferences":
    [{"apiVersion":"apps/v1","kind":"ReplicaSet","name":"o","uid":"\#(owner)","controller":true}]},
    "spec":{"nodeName":"\#(node)"},
    "status":{"phase":"Pending","containerStatuses":[{"image":"app:1","state":{"waiting":{"reason":"\#(reason)"}}}]}}
    """#
}

extension Rig {
    /// The pod has been evicted, and its node has been away for 30 s.
    fileprivate init(pending pod: String) {
        self.init()
        pass(seconds: 13)
        pending = [pod]
        pass(seconds: 17)
    }

    fileprivate mutating func bringBack(forSeconds seconds: Int) {
        situation.hosts["b"] = HostState(.alive, .reachable)
        pass(seconds: seconds)
    }
}

@Suite struct RecoveryTests {
    @Test func theRecordComesBeforeTheEviction() {
        var rig = Rig()
        rig.isLeaseWritable = false
        rig.pass(seconds: 20)
        #expect(rig.evictionCount == 0)
        rig.isLeaseWritable = true
        rig.pass(seconds: 5)
        let text = #"[{"evictions":0,"isGivenUp":false,"node":"b","owner":"u","pod":"home/p0","service":"home/app"}]"#
        #expect(rig.evictionCount == 1 && rig.situation.stored["lbd-replacements"] == text)
        (rig.pending, rig.isLeaseWritable) = ([replacement("ErrImagePull")], false)
        rig.bringBack(forSeconds: 20)
        #expect(rig.evictionCount == 1)
    }

    @Test(arguments: ["ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "RegistryUnavailable"])
    func aReplacementIsEvictedOnlyAfterTheReturnAndOnlyIfUnchanged(reason: String) {
        var rig = Rig(pending: replacement(reason))
        #expect(rig.evictionCount == 1 && rig.status.hasSuffix(#"app:1; lbd evicts it when node "b" is back"#))
        rig.bringBack(forSeconds: 4)
        let body = String(decoding: rig.calls.last { $0.method == .post }?.body?.bytes ?? [], as: UTF8.self)
        #expect(rig.evictionCount == 2 && body.contains(#""preconditions":{"resourceVersion":"9","uid":"v"}"#))
    }

    @Test(arguments: [
        replacement("ContainerCreating"), replacement("CreateContainerConfigError"),
        replacement("ErrImagePull", owner: "other"), replacement("ErrImagePull", extra: #""deletionTimestamp":"now","#),
    ])
    func otherPendingPodsStay(pod: String) {
        var rig = Rig(pending: pod)
        rig.bringBack(forSeconds: 30)
        #expect(rig.evictionCount == 1 && rig.status == "")
    }

    @Test func itWaitsUntilTheOldNodeIsReadyAndNoOtherIsUnreachable() {
        var rig = Rig(pending: replacement("ErrImagePull"))
        rig.situation.nodes["b"]?.taints = [Taint(key: "node.kubernetes.io/not-ready", effect: "NoSchedule")]
        rig.bringBack(forSeconds: 20)
        rig.situation.nodes["b"]?.taints = []
        rig.add("c")
        rig.situation.hosts["c"] = HostState(.alive, .unreachable)
        rig.pass(seconds: 20)
        #expect(rig.evictionCount == 1)
        rig.situation.hosts["c"] = HostState(.alive, .reachable)
        rig.pass(seconds: 5)
        #expect(rig.evictionCount == 2)
    }

    /// Its node cannot pull the pause image, which the pod's status does not show.
    @Test func aReplacementThatIsStuckIsReportedAndEvictedOnce() {
        var rig = Rig(pending: replacement("ContainerCreating"))
        rig.pass(seconds: 90)
        #expect(!rig.status.contains("does not start"))
        rig.pass(seconds: 90)
        #expect(rig.status.contains("may lack the pause image") && rig.reasons == ["PodEvicted", "ReplacementFailed"])
        rig.bringBack(forSeconds: 300)
        #expect(rig.evictionCount == 2 && rig.reasons.suffix(2) == ["PodEvicted", "ReplacementFailed"])
        #expect(rig.status.contains("given up after 1 attempt. See `kubectl -n home describe pod new`, or cordon"))
    }

    @Test(arguments: ["a", "b"]) func afterTenEvictionsItSaysWhatToDo(node: String) {
        let cure =
            node == "b"
            ? ""
            : ", or cordon the other nodes and delete the pod, since the scheduler prefers them: `kubectl cordon a && "
                + "kubectl -n home delete pod new`, and uncordon them once it runs"
        var rig = Rig(pending: replacement("ErrImagePull", on: node))
        rig.bringBack(forSeconds: 300)
        let sentence =
            #"pod home/new, which replaces one that lbd evicted from node "b", does not start: node "\#(node)" cannot "#
            + "get the image app:1; lbd has given up after 10 attempts. Make the image available there\(cure)"
        #expect(rig.evictionCount == 11 && rig.status == sentence && rig.instance.counts["taint"] == 1)
        #expect(rig.reasons == Array(repeating: "PodEvicted", count: 11) + ["ReplacementFailed"])
        rig.pending = []
        rig.pass(seconds: 15)
        #expect(rig.status == "")
    }

    @Test(arguments: [(403, 0), (500, 1)]) func theRecordsEndWithTheRightsButNotWithAnOutage(status: Int, count: Int) {
        var rig = Rig(pending: replacement("ErrImagePull"))
        rig.intercept = { step, _ in if case .pendingPods = step { status } else { 200 } }
        rig.bringBack(forSeconds: 90)
        #expect(rig.situation.replacements.records.count == count)
    }
}

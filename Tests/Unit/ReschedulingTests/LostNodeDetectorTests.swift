import FoundationEssentials
import Model
import Reporting
import Testing
import Wire

@testable import KubeWatch
@testable import Rescheduling

private let unreachable = #""key":"node.kubernetes.io/unreachable","operator":"Exists","effect":"NoExecute""#

private func affinity(_ comparison: String) -> String {
    #""affinity":{"nodeAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":{"nodeSelectorTerms":"#
        + #"[{"matchExpressions":[{"key":"host","operator":"\#(comparison)","values":["b"]}]}]}}}"#
}

@Suite struct LostNodeDetectorTests {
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
        #expect(
            rig.situation.stored[Ledger.leaseName]
                == #"[{"node":"b","pod":"home/p0","services":["home/app"],"state":"evicted"}]"#)
        rig.situation.hosts["b"] = HostState(.alive, .reachable)
        rig.pass(seconds: 10)
        #expect(rig.status == "" && rig.situation.stored[Ledger.leaseName] == "[]")
        rig.pass(seconds: 70)
        #expect(rig.situation.stored[Replacements.leaseName] == "[]" && rig.wakeAt == nil)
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

    @Test(arguments: [("/srv/photos", true), ("/etc/localtime", false), ("/dev", false), ("/etcetera", true)])
    func onlyAFolderOfTheUserIsLocalData(path: String, isData: Bool) throws {
        let metadata = #"{"namespace":"a","name":"b","uid":"1","resourceVersion":"1"}"#
        let json = #"{"metadata":\#(metadata),"spec":{"volumes":[{"hostPath":{"path":"\#(path)"}}]}}"#
        #expect(try JSONDecoder().decode(AppPod.self, from: Data(json.utf8)).hasLocalData == isData)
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
            #expect(rig.instance.counts["taint"] == 1 && rig.evictionCount == 0)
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
        #expect(rig.instance.counts["taint"] == 1)
        rig.pass(seconds: 10)
        #expect(rig.instance.counts["taint"] == 2)
    }

    @Test(arguments: 13..<19) func aNodeThatBecomesResponsibleWaitsForNoNewRound(seconds: Int) {
        var rig = Rig()
        rig.add("c")
        rig.situation.hosts["c"] = HostState(.alive, .reachable)
        rig.situation.leader = "c"
        rig.pass(seconds: seconds)
        #expect(rig.evictionCount == 0)
        rig.situation.leader = "a"
        rig.pass(seconds: 1)
        #expect(rig.evictionCount == 1)
    }

    @Test func theRateIsLimited() {
        var rig = Rig()
        rig.podCount = 25
        rig.pass(seconds: 70)
        #expect(rig.evictionCount == 20 && rig.status.contains("at most 20 pods a minute"))
        rig.pass(seconds: 40)
        #expect(rig.evictionCount == 25)
    }
}

import KubeWatch
import Testing
import Wire

@testable import Balancer
@testable import ClusterState

/// What is reported about an API server that refuses lbd while it starts.
@Suite struct APIServerStartupTests {
    private static let kinds: [Kind] = [.service, .endpointSlice, .node, .lease, .configMap]

    private func refuse(_ status: Int, in rig: inout Rig) {
        let reason = "it does not accept the credentials in the kubeconfig (Unauthorized)"
        for kind in Self.kinds {
            rig.send(.change(status == 401 ? .interrupted(kind, reason: reason) : .forbidden(kind, message: "no")))
        }
    }

    /// A leader whose API server was unreachable for `outage`, and now responds with `status`.
    private func rig(refusedWith status: Int, after outage: Duration = .seconds(10)) -> Rig {
        var rig = Rig.leader()
        for kind in Self.kinds { rig.send(.change(.interrupted(kind, reason: "apiserver not ready"))) }
        rig.pass(outage)
        refuse(status, in: &rig)
        return rig
    }

    private func advisesEnrolling(_ rig: Rig) -> Bool { rig.node.problems.contains { $0.contains("`lbd enroll`") } }

    @Test(arguments: [401, 403]) func aStartingServerGetsTime(status: Int) {
        var rig = rig(refusedWith: status)
        rig.pass(.seconds(90))
        #expect(!advisesEnrolling(rig) && rig.node.problems.first?.hasSuffix(Remedy.patience) == true)
        #expect(
            rig.node.api.isReadPersistentlyRefused(.configMap, at: rig.now) == (status == 403), "only the report waits")
        rig.sync()
        rig.pass(.seconds(60))
        #expect(rig.node.problems.isEmpty && !rig.records.contains(.readRefused))
    }

    @Test(arguments: [401, 403]) func aRefusalThatOutlastsTheStartIsReported(status: Int) {
        var rig = rig(refusedWith: status)
        rig.pass(.seconds(180))
        #expect(advisesEnrolling(rig) && rig.records.contains(.readRefused) == (status == 403))
    }

    @Test(arguments: [401, 403]) func aBriefWatchFailureDoesNotCountAsAServerStart(status: Int) {
        var rig = rig(refusedWith: status, after: .milliseconds(300))
        rig.pass(.seconds(6))
        #expect(advisesEnrolling(rig))
    }

    /// A server closes the connections of a client that it does not know.
    @Test func aConnectionResetDoesNotHideADeletedToken() {
        var rig = Rig.leader()
        refuse(401, in: &rig)
        rig.send(.change(.interrupted(.node, reason: "Connection reset by peer")))
        rig.pass(.seconds(8))
        refuse(401, in: &rig)
        #expect(advisesEnrolling(rig))
    }

    @Test func aRareWriteThatIsRefusedDuringTheStartIsForgotten() {
        var rig = rig(refusedWith: 401)
        rig.sync()
        rig.answersEvents = false
        rig.clear()
        rig.put(.named("web"))
        rig.pass(.seconds(20))
        let events = rig.writes { if case .event = $0 { true } else { false } }
        #expect(!events.isEmpty)
        for id in events { rig.send(.wrote(id, .forbidden(message: "Unauthorized"))) }
        rig.pass(.seconds(90))
        #expect(!advisesEnrolling(rig))
    }
}

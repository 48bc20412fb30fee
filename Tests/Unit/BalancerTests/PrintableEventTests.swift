import KubeWatch
import Testing
import Wire

@testable import Balancer
@testable import ClusterState

/// Text from users in Kubernetes Events and in the status line.
@Suite struct PrintableEventTests {
    private let long = String(repeating: "厨", count: 100_000)

    @Test func anEventIsEscapedAndTruncatedButKeepsItsRemedy() {
        var (queue, outbox) = (KubernetesEventQueue(), Outbox())
        var turn = Turn(at: Instant.zero.advanced(by: .seconds(100)), using: PRNG(seed: 1))
        let object = ObjectMeta(key: ObjectKey.named("web"))
        turn.recordEvent(
            EventRecord(kind: .service, object: object, level: .warning, reason: "Test", message: "\u{1b}\(long): cure")
        )
        queue.enqueueAndSendDueEvents(through: &outbox, in: &turn)
        guard case .write(_, .event(let event))? = turn.directives.first else {
            Issue.record("no Event was written")
            return
        }
        #expect(event.message.utf8.count <= 1_024)
        #expect(event.message.hasPrefix(#"\u{1b}厨"#) && event.message.hasSuffix(": cure"))
    }

    @Test func aLongPartLeavesRoomForTheOthers() {
        var line = StatusLine()
        line.problems = [long + ": cure"]
        line.pools = [StatusLine.PoolUse(name: long, used: 1, total: 2)]
        #expect(line.text.utf8.count < 2_500 && line.text.contains(": cure; announcing no services yet; pool "))
    }
}

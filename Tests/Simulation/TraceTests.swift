import KubeWatch
import Testing
import Wire

@testable import Balancer
@testable import Layer2

/// `scripts/same-runs` is only as good as the trace: it has to see each change of behaviour, and no rename.
@Suite struct TraceTests {
    private func digest<Directive>(_ directives: [Directive], of node: Int = 0, at now: Instant = .zero) -> UInt64 {
        let trace = Trace(seed: 0, file: "/dev/null")
        _ = trace.mixing(directives, of: node, at: now)
        return trace.digest
    }

    private func write(_ address: String, pool: String? = nil) -> Balancer.Directive {
        let service = ObjectMeta(key: ObjectKey(namespace: "default", name: "web"))
        return .write(WriteID(1), .serviceStatus(service, ingress: [address], pool: pool))
    }

    @Test func aChangedPayloadOrderNodeOrTimeIsSeen() {
        let (first, second) = (write("192.168.1.128"), write("192.168.1.129"))
        let digests = [
            digest([first]), digest([second]), digest([write("192.168.1.128", pool: "")]),
            digest([first, second]), digest([second, first]),
            digest([first], of: 1), digest([first], at: Instant(nanoseconds: 1)),
            digest([NetworkDirective.checkKernel]), digest([NetworkDirective.announceAll]),
            digest([NetworkDirective.watch(on: [2])]), digest([NetworkDirective.findGateways(on: [2])]),
            digest([["a": 1, "b": 2]]), digest([["a": 2, "b": 1]]),
        ]
        #expect(Set(digests).count == digests.count)
    }

    @Test func namesAreNotSeen() {
        struct Register { var owner: String }
        enum Old { case rest, take(Register, epoch: Int) }
        struct OwnerRecord { var node: String }
        enum New { case idle, acquire(OwnerRecord, term: Int) }
        let old = digest([Old.rest, .take(Register(owner: "pi1"), epoch: 7)])
        #expect(old == digest([New.idle, .acquire(OwnerRecord(node: "pi1"), term: 7)]))
    }

    @Test func theOrderWithinASetIsNotSeen() {
        var roomy = Set(0..<100)
        roomy.reserveCapacity(10_000)
        #expect(digest([roomy]) == digest([Set(0..<100)]))
    }
}

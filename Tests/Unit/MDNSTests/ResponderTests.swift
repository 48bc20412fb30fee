import TestClock
import Testing
import Wire

@testable import MDNS

let lan = Channel(interfaceIndex: 2, family: .ipv4)
let channels = [lan: Prefix("192.168.1.11/24").map { [$0] } ?? []]
let laptop = SocketAddress(address("192.168.1.50"), port: Channel.port)

private let own = ResourceRecord.set("web.local", [address("192.168.1.240")])
private let other = ResourceRecord.set("web.local", [address("192.168.1.241")])
private let probe = Responder.Directive.send(Message(questions: [.init(name: "web.local")]), to: lan.group, on: lan)

private func response(_ records: [ResourceRecord], to target: SocketAddress = lan.group) -> Responder.Directive {
    .send(Message(isResponse: true, answers: records), to: target, on: lan)
}

private func goodbye(_ records: [ResourceRecord]) -> [ResourceRecord] { records.map { $0.lasting(seconds: 0) } }

private struct Rig: Clocked {
    var now = Instant.zero
    var wakeAt: Instant?
    var responder = Responder()

    init(isStarted: Bool = true) {
        send(.channels(channels))
        send(.publish(["web.local": own.compactMap(\.address)], withdrawing: true))
        if isStarted { wait(.seconds(5)) }
    }

    @discardableResult mutating func send(_ event: Responder.Event) -> [Responder.Directive] {
        defer { wakeAt = responder.deadline }
        return responder.handle(event, at: now)
    }

    @discardableResult mutating func wait(_ time: Duration) -> [Responder.Directive] {
        var directives: [Responder.Directive] = []
        pass(time) { directives += $0.send(.timer) }
        return directives
    }

    mutating func ask(
        _ type: RecordType = .a, unicast: Bool = false, from source: SocketAddress = laptop,
        cached: [ResourceRecord] = [], proposing: [ResourceRecord] = []
    ) -> [Responder.Directive] {
        let question = Message.Question(name: "web.local", type: type, wantsUnicast: unicast)
        let query = Message(id: 7, questions: [question], answers: cached, authorities: proposing)
        return send(.received(query, from: source, on: lan))
    }

    @discardableResult mutating func hear(_ records: [ResourceRecord]) -> [Responder.Directive] {
        send(.received(Message(isResponse: true, answers: records), from: laptop, on: lan))
    }
}

@Suite struct ResponderTests {
    @Test func aNameIsProbedThreeTimesAndAnnouncedTwice() {
        var rig = Rig(isStarted: false)
        #expect(rig.wait(.milliseconds(700)) == [probe, probe, probe])
        #expect(rig.ask().isEmpty)
        #expect(rig.wait(.seconds(5)) == [response(own), response(own)])
        #expect(rig.wakeAt == nil)
    }

    @Test(arguments: [RecordType.a, .aaaa, .any, RecordType(number: 65)])
    func anyTypeGetsAllRecordsButNotTwiceAtOnce(type: RecordType) {
        var rig = Rig()
        #expect(rig.ask(type) == [response(own)])
        #expect(rig.ask(type).isEmpty)
        #expect(rig.ask(type, unicast: true) == [response(own, to: laptop)])
        rig.wait(.seconds(30))
        #expect(rig.ask(type, unicast: true) == [response(own)])
    }

    @Test func anotherNodesProbeIsAnsweredSoonAfterAMulticast() {
        var rig = Rig()
        #expect(rig.ask() == [response(own)])
        rig.wait(.milliseconds(250))
        #expect(rig.ask().isEmpty)
        let answers = Message.queries(["web.local"]).flatMap { rig.send(.received($0, from: laptop, on: lan)) }
        #expect(answers == [response(own)])
    }

    @Test func aCachedAnswerIsNotRepeatedUntilHalfItsTTL() {
        var rig = Rig()
        #expect(rig.ask(cached: [own[0]]).isEmpty)
        #expect(rig.ask(.aaaa, cached: [own[1]]).isEmpty)
        #expect(rig.ask(cached: [own[0].lasting(seconds: 59)]) == [response(own)])
    }

    @Test func aPlainResolverOnTheLinkGetsAPlainAnswer() {
        var rig = Rig()
        let source = SocketAddress(laptop.address, port: 40_000)
        let answer = Message(
            id: 7, isResponse: true, questions: [.init(name: "web.local", type: .aaaa)],
            additionals: own.map { $0.lasting(seconds: 10) })
        #expect(rig.ask(.aaaa, from: source) == [.send(answer, to: source, on: lan)])
        #expect(rig.ask(from: SocketAddress(address("203.0.113.1"), port: 40_000)).isEmpty)
    }

    @Test func aNewAddressReplacesTheOldOneWithoutProbes() {
        var rig = Rig()
        let names = ["web.local": other.compactMap(\.address)]
        #expect(rig.send(.publish(names, withdrawing: true)) == [response(goodbye(own))])
        #expect(rig.hear(goodbye(own)).isEmpty)
        #expect(rig.wait(.seconds(5)) == [response(other), response(other)])
        #expect(rig.send(.publish([:], withdrawing: false)).isEmpty)
    }

    @Test(arguments: [other, goodbye(own)]) func aContradictedNameWaitsForTheAPIServer(records: [ResourceRecord]) {
        var rig = Rig()
        rig.hear(records)
        rig.send(.confirmed(rig.now))
        #expect(rig.wait(.seconds(60)).isEmpty)
        #expect(rig.ask().isEmpty)
        #expect(rig.responder.conflicts(since: rig.now) == ["web.local"])
        rig.send(.confirmed(rig.now))
        #expect(rig.wait(.seconds(1)) == [probe, probe, probe, response(own)])
        #expect(rig.responder.conflicts(since: rig.now).isEmpty)
    }

    @Test func equalRecordsAreNoConflictAndAvahisGoodbyeIsCorrected() {
        var rig = Rig()
        #expect(rig.hear(own).isEmpty)
        #expect(rig.hear(goodbye([own[0]])) == [response(own)])
    }

    @Test func aDeviceThatProbesAtTheSameTimeWinsAndALaterOneLoses() {
        var rig = Rig(isStarted: false)
        rig.wait(.milliseconds(600))
        #expect(rig.ask(.any, proposing: other).isEmpty)
        #expect(rig.wait(.seconds(1)).isEmpty)
        #expect(rig.hear(other) == [.heard("web.local", address("192.168.1.241"))])
        rig = Rig()
        #expect(rig.ask(.any, unicast: true, proposing: other) == [response(own, to: laptop), response(own)])
    }

    @Test func aLinkThatComesBackIsProbedAgain() {
        var rig = Rig()
        rig.send(.channels([:]))
        rig.send(.channels(channels))
        #expect(rig.wait(.seconds(1)) == [probe, probe, probe, response(own)])
    }
}

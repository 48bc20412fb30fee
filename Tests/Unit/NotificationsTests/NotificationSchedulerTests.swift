import Reporting
import Testing
import Wire

@testable import Notifications

/// Nodes that see the same incidents, and the phone that they post to. Times are seconds from the beginning.
private struct Shelf {
    static let epoch = 1_000_000

    var nodes: [String: NotificationScheduler] = [:]
    var incidents: [Incident] = []
    var phone: [String] = []
    var senders: [String] = []
    /// The nodes that do not reach the server, and those that reach no other node.
    var offline: Set<String> = []
    var deaf: Set<String> = []
    var requestSeconds = 0
    private var tables: [String: [String: [String]]] = [:]
    private var wakes: [String: Instant] = [:]
    private var requests: [String: (endsAt: Int, isSent: Bool)] = [:]
    private var seconds = 0
    private var now: Instant { Instant(nanoseconds: Int64(seconds) * 1_000_000_000) }

    init() { for name in ["a", "b", "c"] { start(name) } }

    mutating func start(_ name: String) {
        nodes[name] = NotificationScheduler(nodeName: name, table: tables[name] ?? [:])
        handle(.incidents(incidents, nowSeconds: Self.epoch + seconds), on: name)
    }

    mutating func begin(_ id: String = "x", kind: String = "unreachable", apps: [String] = []) {
        incidents.append(Incident(id: id, kind: kind, title: "\(id) is down", start: Self.epoch + seconds))
        (incidents[incidents.count - 1].node, incidents[incidents.count - 1].notable) = (id, false)
        incidents[incidents.count - 1].alarm.summary = "Act."
        incidents[incidents.count - 1].apps = apps
        show()
    }

    mutating func end(_ id: String = "x") {
        guard let index = incidents.lastIndex(where: { $0.id == id }) else { return }
        (incidents[index].causeEnd, incidents[index].end) = (Self.epoch + seconds, Self.epoch + seconds)
        incidents[index].title = "\(id) was down"
        show()
    }

    mutating func outage(_ id: String = "x", seconds: Int, then pause: Int = 60, apps: [String] = []) {
        begin(id, apps: apps)
        pass(seconds)
        end(id)
        pass(pause)
    }

    mutating func pass(_ count: Int) {
        for _ in 0..<count {
            seconds += 1
            let due = incidents.indices.filter {
                incidents[$0].end == nil && incidents[$0].start + Incident.notableSeconds == Self.epoch + seconds
            }
            for index in due { incidents[index].notable = true }
            if !due.isEmpty { show() }
            for name in nodes.keys.sorted().reversed() {
                if let request = requests[name], request.endsAt <= seconds {
                    requests[name] = nil
                    handle(.finished(isSent: request.isSent), on: name)
                }
                if let wake = wakes[name], wake <= now {
                    wakes[name] = nil
                    handle(.timer, on: name)
                }
            }
        }
    }

    mutating func show() {
        for name in nodes.keys.sorted() { handle(.incidents(incidents, nowSeconds: Self.epoch + seconds), on: name) }
    }

    mutating func handle(_ event: NotificationScheduler.Event, on name: String) {
        let now = now
        for directive in nodes[name]?.handle(event, at: now) ?? [] {
            switch directive {
            case .send(let notices):
                requests[name] = (seconds + requestSeconds, !offline.contains(name))
                guard !offline.contains(name) else { continue }
                phone.append(Notification(notices, from: name) { "\($0 - Self.epoch)" }.message)
                senders.append(name)
            case .probe: requests[name] = (seconds + requestSeconds, !offline.contains(name))
            case .post(let message, to: let node):
                for other in node.map({ [$0] }) ?? nodes.keys.sorted()
                where other != name && deaf.isDisjoint(with: [name, other]) {
                    handle(.received(message), on: other)
                }
            case .save(let table): tables[name] = table
            case .wake(at: let instant): wakes[name] = instant
            case .lookUp: break
            }
        }
    }
}

@Suite struct NotificationSchedulerTests {
    private var shelf = Shelf()
    private let both = ["x is down since 0. Act.", "Resolved: x was down from 0 to 100."]

    @Test(arguments: [0, 9]) mutating func oneNodeSendsTheStartAndTheEnd(requestSeconds: Int) {
        shelf.requestSeconds = requestSeconds
        shelf.begin()
        shelf.pass(30)
        #expect(shelf.phone == [])
        shelf.pass(2)
        #expect(shelf.phone == [both[0]])
        shelf.pass(68)
        shelf.end()
        shelf.pass(4_000)
        #expect(shelf.phone == both)
    }

    /// Whenever the next attempt is due, the other nodes' reports come first.
    @Test(arguments: 25...60, [true, false])
    mutating func whatANodeBelievedWhileCutOffIsNotSentOnItsReturn(seconds: Int, noticesReturn: Bool) {
        (shelf.nodes["b"], shelf.nodes["c"], shelf.offline) = (nil, nil, ["a"])
        shelf.handle(.connected(false), on: "a")
        shelf.begin()
        shelf.pass(seconds)
        shelf.offline = []
        if noticesReturn { shelf.handle(.connected(true), on: "a") }
        shelf.pass(9)
        #expect(shelf.phone == [])
        // Nobody has disproved it, as after an outage of the router.
        shelf.pass(90)
        #expect(shelf.phone == [both[0]])
    }

    @Test mutating func doubtAboutTheOwnNetworkDelaysNoAlarm() {
        shelf.begin()
        for second in 0..<32 {
            for name in ["a", "b", "c"] { shelf.handle(.connected(second % 4 == 0), on: name) }
            shelf.pass(1)
        }
        #expect(shelf.phone == [both[0]])
    }

    @Test mutating func hiccupsSendNothing() {
        for _ in 0..<20 { shelf.outage(seconds: 29, then: 5) }
        #expect(shelf.phone == [])
    }

    @Test mutating func anAppThatKeepsFailingBrieflyIsOneAlarmAndOneEnd() {
        for _ in 0..<4 { shelf.outage(seconds: 10, then: 50, apps: ["Wiki"]) }
        #expect(shelf.phone == [])
        for _ in 0..<20 { shelf.outage(seconds: 10, then: 50, apps: ["Wiki"]) }
        #expect(shelf.phone.count == 1 && shelf.phone[0].contains("It keeps failing"))
        shelf.pass(Ledger.flapHoldSeconds)
        #expect(shelf.phone.dropFirst() == ["Resolved: x was down from 0 to 1390. It failed 24 times."])
    }

    @Test mutating func anAppThatFailsAfterTheAlarmIsNews() {
        shelf.begin(kind: "silent")
        shelf.pass(100)
        (shelf.incidents[0].apps, shelf.incidents[0].alarm.worsenedAt) = (["Wiki"], Shelf.epoch + 100)
        shelf.incidents[0].alarm.newFailures = ["Wiki"]
        shelf.show()
        shelf.pass(29)
        #expect(shelf.phone.count == 1)
        shelf.pass(500)
        #expect(shelf.phone.count == 2)
    }

    @Test mutating func restartsRepeatNothing() {
        shelf.nodes["c"] = nil
        shelf.begin()
        shelf.pass(50)
        for name in ["a", "b", "c"] { shelf.start(name) }
        shelf.pass(50)
        shelf.nodes["b"] = nil
        shelf.end()
        shelf.pass(50)
        for name in ["a", "b", "c"] { shelf.start(name) }
        shelf.pass(500)
        #expect(shelf.phone == both)
    }

    @Test mutating func anotherNodeSendsTheEndIfTheSenderHasDied() {
        shelf.begin()
        shelf.pass(100)
        shelf.nodes[shelf.senders[0]] = nil
        shelf.end()
        shelf.pass(10)
        #expect(shelf.phone == both)
    }

    @Test(arguments: ["a", "b", "c"]) mutating func theOnlyNodeThatReachesTheServerGetsItsTurn(name: String) {
        shelf.offline = Set(shelf.nodes.keys).subtracting([name])
        shelf.outage(seconds: 100, then: 100)
        #expect(shelf.phone == both && shelf.senders == [name, name])
    }

    @Test mutating func whatCannotBeSentIsSentLaterWithItsTrueTime() {
        shelf.offline = ["a", "b", "c"]
        shelf.outage(seconds: 100, then: 7_200)
        shelf.start("a")
        shelf.offline = []
        shelf.pass(500)
        #expect(shelf.phone == [both[1]])
    }

    @Test mutating func aPartitionGivesADuplicateAndNoSilence() {
        shelf.deaf = ["a"]
        shelf.outage(seconds: 100)
        #expect(shelf.phone.sorted() == (both + both).sorted())
    }

    @Test mutating func aFlappingNodeSendsFiveMessagesAndThenItsEnd() {
        for _ in 0..<120 { shelf.outage(seconds: 40, then: 20) }
        #expect(shelf.phone.count == 5 && shelf.phone[4].contains("It keeps failing"))
        shelf.pass(Ledger.flapHoldSeconds)
        #expect(shelf.phone.dropFirst(5) == ["Resolved: x was down from 120 to 7180. It failed 118 times."])
    }

    @Test mutating func manyCausesAreCollected() {
        for number in 0..<50 { shelf.begin("x\(number)") }
        shelf.pass(60)
        #expect(shelf.phone.count == 1 && shelf.phone[0].hasSuffix("And 47 other incidents."))
        for number in 0..<60 { shelf.outage("y\(number)", seconds: 40, then: 20) }
        #expect(shelf.phone.count <= 24)
    }

    @Test mutating func whatWasOverBeforeTheSettingIsNoNews() {
        shelf.nodes = [:]
        shelf.outage(seconds: 100)
        shelf.start("d")
        shelf.pass(100)
        #expect(shelf.phone == [])
    }

    @Test func aMessageHasTheseBytes() throws {
        let entry = Message.Entry(key: 0x0102_0304_0506_0708, isOpen: true, toldAgeSeconds: 9, startAgeSeconds: 256)
        let bytes: [UInt8] = [14, 1, 3, 1, 0x61, 1, 2, 3, 4, 5, 6, 7, 8, 1, 0, 0, 0, 9, 0, 0, 1, 0]
        #expect(Message(.sent, from: "a", entries: [entry]).bytes == bytes)
        #expect(try Message(bytes) == Message(.sent, from: "a", entries: [entry]))
        #expect(try Message([14, 1, 1, 1, 0x61]) == Message(.claim, from: "a"))
        #expect(throws: WireError.self) { try Message(Array(bytes.dropLast())) }
    }

    @Test func textFromTheClusterStaysInOneLineOfTheBody() {
        var incident = Incident(id: "x", kind: "", title: "a\r\nClick: http://evil\u{1b} is down", start: 0)
        incident.effects = String(repeating: "é", count: 9_000)
        let notification = Notification(Array(repeating: .init(incident: incident), count: 12), from: "a") { _ in "" }
        #expect(notification.message.utf8.count <= 4_096 && notification.message.split(separator: "\n").count == 4)
        #expect(!notification.headers(in: .text).joined().utf8.contains(0x0a))
    }
}

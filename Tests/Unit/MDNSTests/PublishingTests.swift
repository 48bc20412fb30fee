import Balancer
import KubeWatch
import NetLink
import TestClock
import Testing
import Wire

@testable import MDNS

/// `Names` behind a real Balancer, wired as the daemon wires them.
private struct Rig: Clocked {
    var now = Instant.zero
    var wakeAt: Instant?
    var directives: [Names.Directive] = []
    var isWorkerBusy = false
    private(set) var names: Names
    private var balancer = LoadBalancer(Settings(nodeName: "pi1", installationID: "a"))
    private var rng = PRNG(seed: 1)

    init(saved: [String: [String]] = [:]) {
        names = Names(saved: saved, leaseNamespace: "lbd-system")
        let interface = Interface(
            index: 2, name: "eth0", macAddress: MACAddress(rawValue: 0x0242_0000_0002), isUp: true,
            addresses: Prefix("192.168.1.11/24").map { [$0] } ?? [])
        send(.started(saved: nil, handover: nil))
        send(.links([Link(interface)]))
        handle(.listening(channels))
    }

    mutating func send(_ event: Event) {
        var changes: Set<ViewPart> = []
        _ = balancer.handle(event, at: now, using: &rng, changes: &changes)
        if !changes.isEmpty { handle(.changed(changes)) }
    }

    mutating func handle(_ event: Names.Event) {
        for directive in names.handle(event, at: now) {
            switch directive {
            case .wake(let instant): wakeAt = instant
            case .send: break
            case .assign(let assignment) where !isWorkerBusy: finish(assignment)
            default: directives.append(directive)
            }
        }
    }

    mutating func finish(_ assignment: Assignment) { handle(.assigned(assignment.run(), balancer.view)) }

    /// Puts the Service "web" at `address`.
    mutating func put(_ address: String) {
        var service = Service(metadata: ObjectMeta(key: ObjectKey(namespace: "default", name: "web")), ports: [])
        service.ingress = [.ip(address)]
        service.webPort = WebPort(8080)
        send(.change(.upserted(.service(service))))
    }

    /// The watch delivers a Lease.
    mutating func putLease(_ name: String, _ text: String? = nil) {
        let metadata = ObjectMeta(key: ObjectKey(namespace: "lbd-system", name: name))
        send(.change(.upserted(.lease(Lease(metadata: metadata, addresses: text)))))
    }

    /// Another host answers for web.local.
    mutating func hear(_ text: String) {
        let message = Message(isResponse: true, answers: ResourceRecord.set("web.local", [address(text)]))
        handle(.received(message, from: laptop, on: lan))
    }

    /// Completes the lists that the Balancer needs.
    mutating func sync() {
        for kind in [Kind.service, .endpointSlice, .node, .lease, .configMap] { send(.change(.synced(kind))) }
    }

    /// The directives of the next `seconds`, except for packets.
    mutating func settle(seconds: Int = 2) -> [Names.Directive] {
        pass(.seconds(seconds)) { $0.handle(.timer($0.balancer.view, today: 100)) }
        defer { directives = [] }
        return directives
    }

    var url: String? {
        guard var service = balancer.overview(at: now).services.first else { return nil }
        names.describe(&service)
        return service.links?.first?.url
    }
}

@Suite struct PublishingTests {
    /// A rig in which web.local is published at 192.168.1.240.
    private func served(isStored: Bool = true) -> Rig {
        var rig = Rig()
        rig.put("192.168.1.240")
        if isStored { rig.putLease("lbd-names", "web.local default/web") }
        rig.sync()
        for kind in Kind.routes { rig.send(.change(.synced(kind))) }
        #expect(rig.settle() == [.save(["web.local": ["192.168.1.240"]])])
        return rig
    }

    @Test func aLinkHasTheNameOnceThatIsAnsweredFor() {
        var rig = Rig()
        rig.put("192.168.1.240")
        rig.sync()
        #expect(rig.settle() == [.watchRoutes])
        for kind in Kind.routes { rig.send(.change(.forbidden(kind, message: "no"))) }
        #expect(rig.settle(seconds: 1) == [.save(["web.local": ["192.168.1.240"]])])
        #expect(rig.url == "http://192.168.1.240:8080/")
        _ = rig.settle()
        #expect(rig.url == "http://web.local:8080/")
        #expect(rig.names.notes(at: rig.now).isEmpty, "routes are not needed")
        rig.handle(.listening([:]))
        #expect(rig.url == "http://192.168.1.240:8080/")
    }

    @Test func aSavedNameIsNotPublishedUnlessItsAddressIsAnnounced() {
        var rig = Rig(saved: ["web.local": ["192.168.1.240", "x"], "not a name": ["192.168.1.241"], "a.local": []])
        #expect(rig.settle().isEmpty && !rig.names.responder.answers("web.local"))
        rig.sync()
        #expect(rig.settle() == [.watchRoutes])
        for kind in Kind.routes { rig.send(.change(.synced(kind))) }
        #expect(rig.settle() == [.save([:])])
    }

    @Test func aBurstOfChangesIsPublishedOnce() {
        var rig = served()
        for last in 241...245 { rig.put("192.168.1.\(last)") }
        #expect(rig.settle() == [.save(["web.local": ["192.168.1.245"]])])
    }

    @Test func aLargeTableIsRebuiltLessOften() {
        var rig = served()
        for number in 0..<1_500 {
            let metadata = ObjectMeta(key: ObjectKey(namespace: "crowded", name: "app-\(number)"))
            rig.send(.change(.upserted(.service(Service(metadata: metadata)))))
        }
        _ = rig.settle(seconds: 1)
        rig.put("192.168.1.241")
        #expect(rig.settle(seconds: 3).isEmpty)
        #expect(rig.settle(seconds: 1) == [.save(["web.local": ["192.168.1.241"]])])
    }

    @Test func aChangeDuringAnAssignmentIsNotLost() {
        var rig = served()
        rig.isWorkerBusy = true
        rig.put("192.168.1.241")
        let started = rig.settle()
        rig.put("192.168.1.242")
        #expect(rig.settle().isEmpty)
        rig.isWorkerBusy = false
        for case .assign(let assignment) in started { rig.finish(assignment) }
        #expect(rig.settle() == [241, 242].map { .save(["web.local": ["192.168.1.\($0)"]]) })
    }

    @Test func aTakenNameIsLoggedOnceAndTheServiceGetsItsLongName() {
        var rig = served()
        rig.hear("192.168.1.50")
        #expect(rig.settle().isEmpty, "it may be a node that knows more")
        rig.putLease("lbd-controller")
        let directives = rig.settle()
        let note = rig.names.notes(at: rig.now).joined()
        #expect(directives == [.logTaken(note), .save(["web-default.local": ["192.168.1.240"]])])
        rig.hear("192.168.1.50")
        let text = "web.local 192.168.1.50 100,web-default.local default/web,web.local default/web"
        #expect(rig.settle(seconds: 5) == [.store(text)])
    }

    @Test func aNodeThatKnowsTheNewAddressFirstIsNoDevice() {
        var rig = served()
        rig.hear("192.168.1.241")
        #expect(rig.settle().isEmpty && !rig.names.responder.answers("web.local"))
        rig.put("192.168.1.241")
        rig.putLease("lbd-controller")
        #expect(rig.settle() == [.save(["web.local": ["192.168.1.241"]])])
        #expect(rig.names.responder.answers("web.local") && rig.names.notes(at: rig.now).isEmpty)
    }

    @Test func aWriteIsRetriedUntilTheWatchShowsItAndThenNothingWakesForAnHour() {
        var rig = served(isStored: false)
        #expect(rig.settle(seconds: 30) == Array(repeating: .store("web.local default/web"), count: 3))
        rig.putLease("lbd-names", "web.local default/web")
        #expect(rig.settle().isEmpty && rig.wakeAt.map { rig.now.duration(to: $0) > .seconds(3_500) } == true)
    }

    @Test func aDaemonThatStopsChangesNoName() {
        var rig = served()
        rig.put("192.168.1.241")
        rig.send(.stop)
        #expect(rig.settle().isEmpty)
    }
}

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
    private(set) var names: Names
    private var balancer = Instance(Settings(nodeName: "pi1", installationID: "a"))
    private var rng = PRNG(seed: 1)

    init(saved: [String: [String]] = [:]) {
        names = Names(saved: saved)
        let interface = Interface(
            index: 2, name: "eth0", macAddress: MACAddress(rawValue: 0x0242_0000_0002), isUp: true,
            addresses: Prefix("192.168.1.11/24").map { [$0] } ?? [])
        send(.started(saved: nil, handover: nil))
        send(.links([Link(interface)]))
    }

    mutating func send(_ event: Event) {
        var changes: Set<ClusterView.Part> = []
        _ = balancer.handle(event, at: now, using: &rng, noting: &changes)
        if !changes.isEmpty { handle(.changed(changes)) }
    }

    mutating func handle(_ event: Names.Event) {
        for directive in names.handle(event, at: now) {
            if case .wake(let instant) = directive { wakeAt = instant } else { directives.append(directive) }
        }
    }

    /// Puts the Service "web" at `address`.
    mutating func put(_ address: String) {
        var service = Service(metadata: ObjectMeta(key: ObjectKey(namespace: "default", name: "web")), ports: [])
        service.ingress = [.ip(address)]
        service.webPort = WebPort(8080)
        send(.change(.upserted(.service(service))))
    }

    /// Completes the lists that the Balancer needs.
    mutating func sync() {
        for kind in [Kind.service, .endpointSlice, .node, .lease, .configMap] { send(.change(.synced(kind))) }
    }

    /// The directives until a second from now.
    mutating func settle() -> [Names.Directive] {
        pass(.seconds(1)) { $0.handle(.timer(ClusterView($0.balancer))) }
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
    private func publish(_ address: String) -> Names.Directive {
        .publish(["web.local": NameRecord(addresses: IPAddress(address).map { [$0] } ?? [], interfaceIndex: 2)])
    }

    /// A rig in which web.local is to be published at 192.168.1.240.
    private func served() -> Rig {
        var rig = Rig()
        rig.put("192.168.1.240")
        rig.sync()
        rig.handle(.responder(.available))
        rig.send(.change(.synced(.ingress)))
        #expect(rig.settle().last == publish("192.168.1.240"))
        return rig
    }

    @Test func aLinkHasTheNameOnceThatIsAnsweredFor() {
        var rig = Rig()
        rig.put("192.168.1.240")
        rig.sync()
        #expect(rig.wakeAt == nil && rig.settle().isEmpty, "without a responder nothing is asked for")
        rig.handle(.responder(.available))
        #expect(rig.settle() == [.watchIngresses])
        rig.send(.change(.forbidden(.ingress, message: "no")))
        #expect(rig.settle() == [.save(["web.local": ["192.168.1.240"]]), publish("192.168.1.240")])
        #expect(rig.url == "http://192.168.1.240:8080/")
        rig.handle(.responder(.published("web.local")))
        #expect(rig.url == "http://web.local:8080/")
        #expect(rig.names.notes.count == 1, "Ingresses are not needed")
        rig.handle(.responder(.unavailable("it has stopped")))
        #expect(rig.url == "http://192.168.1.240:8080/")
    }

    @Test func savedNamesArePublishedUntilTheListsAreComplete() {
        var rig = Rig(saved: ["web.local": ["192.168.1.240", "x"], "not a name": ["192.168.1.241"], "a.local": []])
        rig.handle(.responder(.available))
        #expect(rig.settle() == [publish("192.168.1.240")])
        rig.sync()
        #expect(rig.settle() == [.watchIngresses])
        rig.send(.change(.synced(.ingress)))
        #expect(rig.settle() == [.save([:]), .publish([:])])
    }

    @Test func aBurstOfChangesIsPublishedOnce() {
        var rig = served()
        for last in 241...245 { rig.put("192.168.1.\(last)") }
        #expect(rig.settle() == [.save(["web.local": ["192.168.1.245"]]), publish("192.168.1.245")])
    }

    @Test func aTakenNameIsLoggedOnceAndTheServiceGetsItsLongName() {
        var rig = served()
        rig.handle(.responder(.taken("web.local")))
        rig.handle(.responder(.taken("web.local")))
        #expect(
            rig.settle().dropLast() == [
                .logTaken("not published, since another host has the name: web.local"),
                .save(["web.local": ["192.168.1.240"], "web-default.local": ["192.168.1.240"]]),
            ])
    }

    @Test func aDaemonThatStopsChangesNoName() {
        var rig = served()
        rig.put("192.168.1.241")
        rig.send(.stop)
        #expect(rig.settle().isEmpty)
    }
}

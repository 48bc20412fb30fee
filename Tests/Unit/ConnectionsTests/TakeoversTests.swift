import KubeWatch
import Testing
import Wire

@testable import Connections
@testable import Model

/// This node takes an address from `old`, which is unreachable. The kernel does as it is told, at once.
private struct Rig {
    static let address = IPAddress.v4(IPv4Address(rawValue: 0xC0A8_0282))
    static let port = SocketAddress(address, port: 80)

    var now = Instant.zero
    /// The ports whose only pods are on silent nodes.
    var ports: [SocketAddress: Set<String>] = [:]
    private(set) var held = Takeovers.Held()
    private(set) var directives: [Connections.HandoverController.Directive] = []
    private(set) var wakeAt: Instant?
    private var instance = Connections.HandoverController(nodeName: "new", number: 1)

    /// The nodes that were asked for their connections. None replies.
    var queriedNodes: Set<String> {
        var donors: Set<String> = []
        for case .send(let message, to: let node) in directives { if case .list = message.body { donors.insert(node) } }
        return donors
    }

    mutating func takeOver(absent: Set<String> = ["old"]) {
        let request = HandoverRequest(
            addresses: [Self.address], donor: "old", isOptional: false, participants: [], absent: absent)
        send(.fetch(request))
        send(.surroundings(.init(owned: [Self.address], unreachable: absent)))
    }

    mutating func pass(_ duration: Duration) {
        let end = now.advanced(by: duration)
        while let due = wakeAt, due <= end {
            (now, wakeAt) = (max(now, due), nil)
            send(.timer)
        }
        now = end
    }

    mutating func send(_ event: Connections.HandoverController.Event) {
        let new = instance.handle(event, at: now)
        directives += new
        for case .wake(at: let instant) in new { wakeAt = instant }
        for directive in new {
            switch directive {
            case .holdUnknown(let wanted):
                held = wanted
                send(.held)
            case .findPods: send(.foundPods(ports))
            default: break
            }
        }
    }
}

@Suite struct TakeoversTests {
    @Test func theAddressMovesOnceTheRulesAreThereAndTheyGoAfterTheGraceTime() {
        var rig = Rig()
        rig.takeOver()
        #expect(rig.directives.first == .holdUnknown(.init(addresses: [Rig.address])))
        #expect(rig.directives.contains(.report(.held([Rig.address]))))
        rig.pass(.milliseconds(4_999))
        #expect(rig.held.addresses == [Rig.address])
        rig.pass(.seconds(1))
        #expect(rig.held == Takeovers.Held() && rig.queriedNodes.isEmpty)
    }

    @Test(arguments: [(6, true), (898, true), (901, false)])
    func anOwnerIsAskedHoweverLateWithin15MinutesItReturns(seconds: Int, isAsked: Bool) {
        var rig = Rig()
        rig.takeOver()
        rig.pass(.seconds(seconds))
        #expect(rig.directives.count < 30, "it does not poll")
        rig.send(.surroundings(.init(participants: ["old"], owned: [Rig.address])))
        #expect(rig.queriedNodes.isEmpty && rig.held.addresses.isEmpty != isAsked, "the bypass gets a moment to end")
        rig.pass(.seconds(1))
        #expect(rig.queriedNodes == (isAsked ? ["old"] : []))
    }

    @Test func anAddressThatMovesOnTakesTheAbsentOwnerAlong() {
        var rig = Rig()
        rig.send(
            .fetch(
                HandoverRequest(
                    addresses: [Rig.address], donor: "second", isOptional: false, participants: ["second"],
                    absent: ["old"])))
        rig.pass(.seconds(60))
        #expect(rig.held == Takeovers.Held())
        rig.send(.surroundings(.init(participants: ["second", "old"], owned: [Rig.address])))
        rig.pass(.seconds(1))
        #expect(rig.queriedNodes == ["second", "old"])
    }

    @Test func clientsWaitWhileNoPodIsReachable() {
        var rig = Rig()
        rig.ports = [Rig.port: ["old"]]
        rig.takeOver()
        rig.pass(.seconds(60))
        #expect(rig.held == Takeovers.Held(ports: [Rig.port]), "other Services on the address do not wait")
        rig.send(.surroundings(.init(owned: [Rig.address])))
        rig.pass(.seconds(4))
        #expect(rig.held.ports == [Rig.port], "its daemon gets the grace time")
        rig.pass(.seconds(2))
        #expect(rig.held == Takeovers.Held())
    }

    @Test func theWaitEndsWhenNoClientWouldStillRetransmit() {
        var rig = Rig()
        rig.ports = [Rig.port: ["old"]]
        rig.takeOver()
        rig.pass(.seconds(902))
        #expect(rig.held == Takeovers.Held() && rig.wakeAt == nil)
    }

    @Test(arguments: [true, false]) func eachNodeThatReturnsIsAskedIfThisOneHasTheAddress(isOwner: Bool) {
        var rig = Rig()
        rig.takeOver(absent: ["old", "older"])
        rig.send(.surroundings(.init(participants: ["older", "third"], owned: isOwner ? [Rig.address] : [])))
        #expect(rig.queriedNodes == (isOwner ? ["older"] : []))
    }

    @Test(arguments: [true, false]) func aFetchWithoutAThirdNodeIsRepeatedWhenThatIsBack(isOwnerBack: Bool) {
        var rig = Rig()
        rig.takeOver()
        rig.send(.surroundings(.init(participants: ["third"], owned: [Rig.address], unreachable: ["old"])))
        rig.pass(.seconds(7))
        let owner: Set<String> = isOwnerBack ? ["old"] : []
        rig.send(.surroundings(.init(participants: owner, owned: [Rig.address])))
        rig.pass(.seconds(2))
        #expect(rig.queriedNodes == owner)
        rig.send(.surroundings(.init(participants: owner.union(["third"]), owned: [Rig.address])))
        rig.pass(.seconds(2))
        #expect(rig.queriedNodes == (isOwnerBack ? ["old", "third"] : []))
    }

    @Test func aNodeThatReachesNobodyProtectsItsOwnAddresses() {
        var rig = Rig()
        rig.send(.surroundings(.init(owned: [Rig.address], isInDoubt: true)))
        rig.pass(.seconds(60))
        rig.send(.surroundings(.init(owned: [Rig.address])))
        rig.pass(.seconds(3))
        #expect(rig.held.addresses == [Rig.address])
        rig.pass(.seconds(3))
        #expect(rig.held == Takeovers.Held())
    }

    @Test(arguments: [(["old"], true), (["old", "new"], false), ([], false)])
    func aPortWaitsOnlyForPodsOnSilentNodes(nodes: [String], isWaiting: Bool) {
        let metadata = ObjectMeta(key: ObjectKey(namespace: "default", name: "web"))
        var service = Service(metadata: metadata, ports: [.init(.tcp, 80), .init(.udp, 53)])
        service.ingress = [.ip(Rig.address.description)]
        let slice = EndpointSlice(
            metadata: metadata, serviceName: "web", endpoints: nodes.map { EndpointSlice.Endpoint(nodeName: $0) })
        let routing = Routing(services: [metadata.key: service], slices: EndpointSlices([slice]))
        #expect(routing.ports(of: [Rig.address], onlyOn: ["old"]) == (isWaiting ? [Rig.port: ["old"]] : [:]))
    }
}

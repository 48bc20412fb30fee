import NetLink
import Testing
import Wire

@testable import Connections
@testable import KubeWatch
@testable import Model

/// Three daemons on a network without delay, each with a kernel that does as it is told. `new` takes 192.168.2.130 from
/// `old`. Each node has one pod.
private struct Group {
    static let pods = ["old": "10.244.1.5", "new": "10.244.2.5", "third": "10.244.3.5"]
    static let address = end("192.168.2.130", 0).address
    static let source = end("10.244.2.0", 1)

    var now = Instant.zero
    /// The old owner's connections.
    var connections: [TrackedConnection]
    var isLost: (Connections.Message, _ to: String) -> Bool = { _, _ in false }
    /// Whether the old owner's kernel takes until `finishListing` to list them.
    var isSlow = false
    /// The node whose conntrack has no entries.
    var blind: String?
    private(set) var done: [(node: String, directive: Connections.HandoverController.Directive)] = []
    private var instances = Dictionary(
        uniqueKeysWithValues: pods.keys.map { ($0, Connections.HandoverController(nodeName: $0, number: .max - 1)) })
    private var wakes: [String: Instant] = [:]

    init(_ connections: [TrackedConnection]) { self.connections = connections }

    mutating func fetch(isOptional: Bool = false, participants: Set<String> = ["old", "third"]) {
        let request = HandoverRequest(
            addresses: [Self.address], donor: "old", isOptional: isOptional, participants: participants)
        send(.fetch(request), to: "new")
    }

    mutating func finishListing() {
        isSlow = false
        send(.listed(Listing(connections), for: "new"), to: "old")
    }

    mutating func pass(_ duration: Duration) {
        let end = now.advanced(by: duration)
        while let (node, due) = wakes.min(by: { ($0.value, $0.key) < ($1.value, $1.key) }), due <= end {
            (now, wakes[node]) = (max(now, due), nil)
            send(.timer, to: node)
        }
        now = end
    }

    private mutating func send(_ first: Connections.HandoverController.Event, to node: String) {
        var queue = [(node, first)]
        while !queue.isEmpty {
            let (node, event) = queue.removeFirst()
            for directive in instances[node]?.handle(event, at: now) ?? [] {
                done.append((node, directive))
                switch directive {
                case .send(let message, to: let other):
                    if !isLost(message, other) { queue.append((other, .received(message))) }
                case .list(_, for: let other):
                    if !isSlow { queue.append((node, .listed(Listing(connections), for: other))) }
                case .redirect(_, for: let other), .expire(_, for: let other):
                    queue.append((node, .changed(for: other)))
                case .examine(let all, _, _):
                    let checks = ["old", "third"].map { Installation.Check(node: $0, entries: Array(all.prefix(1))) }
                    let problem = node == blind ? Installation.untracked(on: node) : nil
                    queue.append((node, .installed(Installation(checks: checks, problem: problem))))
                case .check(_, for: let other): queue.append((node, .checked(areKnown: node != blind, for: other)))
                case .install(let all, let participants, let mode):
                    queue.append((node, .installed(Self.install(all, participants, isOptional: mode == .optional))))
                case .wake(at: let instant): wakes[node] = instant
                case .hold, .release, .holdUnknown, .findPods, .connect, .report, .log: break
                }
            }
        }
    }

    static func install(_ all: [TrackedConnection], _ participants: Set<String>, isOptional: Bool)
        -> Installation
    {
        let slice = EndpointSlice(
            metadata: ObjectMeta(key: ObjectKey(namespace: "default", name: "web")), serviceName: "web",
            endpoints: pods.map { EndpointSlice.Endpoint(nodeName: $0.key, address: $0.value) })
        let plan = Plan(all, slices: EndpointSlices([slice]), participants: participants, hosts: [:])
        var result = Installation(strandedCount: plan.strandedCount)
        guard !isOptional || plan.strandedCount == 0 else { return result }
        for (node, connections) in plan.connections {
            result.moved += connections.map { .init(connection: $0, node: node, source: node == "new" ? nil : source) }
        }
        return result
    }

    func directives(of node: String) -> [Connections.HandoverController.Directive] {
        done.filter { $0.node == node }.map(\.directive)
    }

    func reports(of node: String) -> [HandoverReport] {
        directives(of: node).compactMap { if case .report(let report) = $0 { report } else { nil } }
    }

    func redirected(on node: String) -> [TrackedConnection] {
        var found: [TrackedConnection] = []
        for case .redirect(let all, _) in directives(of: node) { found += all }
        return found
    }

    var expired: [TrackedConnection] {
        var found: [TrackedConnection] = []
        for case .expire(let all, _) in directives(of: "old") { found += all }
        return found
    }

    var installed: [TrackedConnection] {
        var found: [TrackedConnection] = []
        for case .install(let all, _, _) in directives(of: "new") { found += all }
        return found
    }

    /// The nodes that drop unknown segments now.
    var holding: Set<String> {
        Set(Self.pods.keys.filter { directives(of: $0).last { $0 == .hold || $0 == .release } == .hold })
    }

    var journal: [String] { done.compactMap { if case .log(let text, _) = $0.directive { text } else { nil } } }
    var isFetched: Bool { reports(of: "new") == [.fetched([Self.address], from: "old")] }
}

@Suite struct HandoverControllerTests {
    private static let everywhere = [
        connection(1_000, to: "10.244.1.5"), connection(2_000, to: "10.244.2.5"), connection(3_000, to: "10.244.3.5"),
    ]

    @Test func theNodeOfEachPodRedirectsItsConnectionsBeforeTheAddressMoves() {
        var group = Group(Self.everywhere)
        group.fetch()
        #expect(group.isFetched && group.installed == Self.everywhere)
        let redirects = ["old", "new", "third"].map { node in
            group.redirected(on: node).map { "\($0.client) \($0.destination) \($0.server) \($0.peer)" }
        }
        #expect(redirects[0] == ["192.168.2.50:1000 192.168.2.130:80 10.244.1.5:8080 10.244.2.0:1"])
        #expect(redirects[1].isEmpty)
        #expect(redirects[2] == ["10.244.1.0:1500 10.244.3.5:8080 10.244.3.5:8080 10.244.2.0:1"])
        #expect(Set(group.expired) == Set(Self.everywhere.dropFirst()))
    }

    @Test func connectionsOpenedDuringTheMoveFollowAndTheOldOwnerWaitsForThat() {
        var group = Group(Self.everywhere)
        group.fetch()
        group.connections[0].timeoutSeconds -= 1
        group.connections.append(connection(4_000))
        group.pass(.milliseconds(100))
        group.connections.append(connection(5_000))
        #expect(group.reports(of: "old") == [.donatingTo(["new"])])
        group.pass(.milliseconds(200))
        #expect(group.installed.map(\.client.port) == [1_000, 2_000, 3_000, 4_000, 5_000])
        #expect(group.isFetched && group.reports(of: "old") == [.donatingTo(["new"]), .donatingTo([])])
        #expect(group.journal == ["took over 5 open connections to 192.168.2.130 from \"old\""])
        #expect(!group.directives(of: "new").contains(.release))
        group.pass(.seconds(1))
        #expect(Set(group.done.filter { $0.directive == .release }.map(\.node)) == ["old", "new", "third"])
    }

    @Test func connectionsToOtherAddressesStay() {
        var other = connection(7)
        other.destination = end("192.168.2.131", 80)
        var group = Group([other])
        group.fetch()
        #expect(group.isFetched && group.installed.isEmpty && group.expired.isEmpty)
    }

    @Test func lostMessagesAreRepeatedAndCarriedOutOnce() {
        var group = Group((1...100).map { connection($0, to: "10.244.3.5") })
        var seen: Set<Connections.Message> = []
        group.isLost = { message, _ in seen.insert(message).inserted }
        group.fetch()
        group.pass(.seconds(5))
        #expect(group.isFetched && group.installed == group.connections && group.redirected(on: "third").count == 100)
        #expect(group.reports(of: "old").last == .donatingTo([]))
    }

    @Test func aSilentNodeOfAPodHoldsUpOnlyItsOwnConnections() {
        var group = Group(Self.everywhere)
        group.isLost = { _, node in node == "third" }
        group.fetch()
        group.pass(.milliseconds(500))
        #expect(group.isFetched && group.redirected(on: "old").count == 1)
    }

    @Test(arguments: [false, true])
    func aSilentOwnerIsGivenUp(isOptional: Bool) {
        var group = Group(Self.everywhere)
        group.isLost = { _, _ in true }
        group.fetch(isOptional: isOptional)
        group.pass(.seconds(60))
        #expect(group.reports(of: "new").isEmpty)
        #expect(
            group.done.count { if case .send(let sent, _) = $0.directive { sent.body != .hold } else { false } } == 11)
        #expect(group.holding.isEmpty)
    }

    @Test func allNodesDropUnknownSegmentsUntilASlowOwnerHasListedItsConnections() {
        var group = Group(Self.everywhere)
        group.isSlow = true
        group.fetch()
        #expect(group.directives(of: "old").first == .hold, "before the slow job")
        group.pass(.seconds(5))
        #expect(group.holding.count == 3 && !group.done.contains { $0.directive == .release })
        #expect(group.directives(of: "old").count { if case .list = $0 { true } else { false } } == 1)
        #expect(group.reports(of: "old") == [.donatingTo(["new"])])
        group.finishListing()
        #expect(group.isFetched && group.installed == Self.everywhere)
        group.pass(.seconds(1))
        #expect(group.holding.isEmpty)
    }

    @Test func anOptionalMoveDropsNothingUntilItsConnectionsAreInstalled() {
        var group = Group(Self.everywhere)
        group.isSlow = true
        group.fetch(isOptional: true)
        group.pass(.seconds(5))
        #expect(group.holding.isEmpty)
        group.finishListing()
        group.isSlow = true
        group.pass(.seconds(5))
        #expect(group.isFetched && group.holding.count == 3, "the second round is slow too")
    }

    @Test func anOwnerThatStaysBusyIsGivenUp() {
        var group = Group(Self.everywhere)
        group.isSlow = true
        group.fetch()
        group.pass(.seconds(11))
        #expect(group.reports(of: "new").isEmpty && group.holding.isEmpty)
        #expect(group.reports(of: "old").last == .donatingTo([]))
    }

    @Test func anOptionalMoveWaitsUntilAllConnectionsCanGoAlong() {
        var group = Group(Self.everywhere)
        for _ in 0..<3 {
            group.fetch(isOptional: true, participants: ["old"])
            group.pass(.seconds(10))
        }
        #expect(group.reports(of: "new").isEmpty && group.expired.isEmpty && group.redirected(on: "old").isEmpty)
        #expect(group.journal.count == 1 && group.journal[0].contains("once its open connections can go along"))
        // CLOSE_WAIT.
        group.connections[2].state = 5
        group.fetch(isOptional: true, participants: ["old"])
        #expect(group.isFetched)
    }

    @Test(arguments: ["old", "new", "third"])
    func aNodeWithoutEntriesBlocksOnlyAnOptionalMove(node: String) {
        var group = Group(Self.everywhere)
        group.blind = node
        group.fetch(isOptional: true)
        group.pass(.seconds(10))
        #expect(group.reports(of: "new").isEmpty && group.installed.isEmpty && group.expired.isEmpty)
        #expect(group.journal.count == 1 && group.journal[0].hasSuffix(Installation.untracked(on: node)))
        #expect(!group.done.contains { $0.directive == .hold })
        group.fetch()
        #expect(group.isFetched)
    }

    @Test func aNodeThatIgnoresTheCheckBlocksAnOptionalMove() {
        var group = Group(Self.everywhere)
        group.isLost = { message, node in if case .check = message.body { node == "third" } else { false } }
        group.fetch(isOptional: true)
        group.pass(.seconds(10))
        #expect(group.reports(of: "new").isEmpty && group.installed.isEmpty)
        #expect(group.reports(of: "old").last == .donatingTo([]))
    }

    @Test func anOpenConnectionOfAClientBehindAnotherInterfaceCutsTheList() {
        func origin(_ index: UInt32, _ kind: String?, via gateway: IPAddress? = nil) -> Listing.Origin {
            Listing.Origin(NextHop(interfaceIndex: index, gateway: gateway), kind: kind, uplinks: [2])
        }
        #expect(origin(2, "bridge") == .outside)
        #expect([origin(1, nil), origin(3, "veth"), origin(3, "bridge")].allSatisfy { $0 == .local })
        let others = [origin(3, nil), origin(3, "wireguard"), origin(3, "bridge", via: Group.address)]
        #expect(others.allSatisfy { $0 == .unknown })
        #expect(Listing([connection()]) { $0 == Group.address ? .outside : .unknown } == Listing(isCut: true))
        #expect(Listing([connection()]) { _ in .local } == Listing(isCut: false))
    }

    @Test(arguments: [nil, Listing.Origin.unknown])
    func aNodeThatLacksTheRoutesOfTheClientsNetworkListsItsConnections(route: Listing.Origin?) {
        let listing = Listing([connection()]) { _ in route }
        #expect(listing.connections == [connection()] && !listing.isCut)
    }

    @Test(arguments: [ConnectOutcome.accepted, .refused, .failed])
    func theEntriesOfAnUnlistedPodAreLeftOutOnceItIsKnownToBeGone(outcome: ConnectOutcome) {
        var (leftovers, directives) = (Leftovers(), [Connections.HandoverController.Directive]())
        let (listing, pod) = (Listing([connection()]), connection().server)
        #expect(leftovers.remove(from: listing, at: .zero, &directives) == listing && directives == [.connect(pod)])
        leftovers.recordProbeResult(outcome, of: pod, at: .zero)
        let (soon, late) = (Instant.zero.advanced(by: .seconds(10)), Instant.zero.advanced(by: .seconds(60)))
        #expect(leftovers.remove(from: listing, at: soon, &directives).connections.isEmpty == (outcome != .accepted))
        #expect(leftovers.remove(from: listing, at: late, &directives) == listing, "another pod may have the address")
    }

    @Test func aNecessaryMoveTakesWhatItCanAndReportsTheRest() {
        var group = Group(Self.everywhere)
        group.fetch(participants: ["old"])
        group.pass(.seconds(1))
        #expect(group.isFetched && group.redirected(on: "third").isEmpty)
        #expect(group.journal.first?.hasSuffix("; 1 could not be moved and will break") == true)
    }

    @Test(arguments: [false, true])
    func onlyANecessaryMoveLeavesConnectionsBeyondTheLimit(isOptional: Bool) {
        var group = Group((0...Listing.limit).map { connection(UInt16($0)) })
        group.fetch(isOptional: isOptional)
        #expect(group.isFetched == !isOptional && group.installed.count == (isOptional ? 0 : Listing.limit))
    }

    @Test func queriesOverUDPDoNotCountAgainstTheLimitAndSCTPCannotMove() {
        var queries = (0...Listing.limit).map { connection(UInt16($0), transport: 17) }
        for index in queries.indices { queries[index].isAssured = false }
        let listing = Listing(queries + [connection()])
        #expect(!listing.isCut && listing.connections.count == Listing.limit && listing.connections[0] == connection())
        #expect(Listing([connection(transport: 132)]).isCut)
    }

    @Test func finishedQueriesStayAndYoungStreamsMove() {
        var flows = [53, 123, 443, 53].map { (port: UInt16) in
            var flow = connection(transport: 17)
            (flow.destination.port, flow.isAssured) = (port, false)
            return flow
        }
        flows[3].isAssured = true
        #expect(Listing(flows).connections == [flows[3], flows[2]])
    }

    @Test func theOldPathOfAUDPFlowEndsBeforeTheEntriesThatItDependsOn() {
        var flow = connection(transport: 17)
        flow.timeoutSeconds = 1
        #expect(flow.overlap.timeoutSeconds < min(flow.retired.timeoutSeconds, flow.settled.timeoutSeconds))
        #expect(connection().overlap == connection().retired)
    }

    @Test func aSupersededConnectionOnlyExpiresOnThePreviousOwner() {
        let requests = Installation(superseded: [connection()]).requests(donor: "old")
        #expect(requests.map(\.node) == ["old"] && requests.map(\.body) == [.expire([connection()])])
    }
}

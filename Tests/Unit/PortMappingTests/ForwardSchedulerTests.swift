import KubeWatch
import Testing
import Wire

@testable import PortMapping

@Suite final class ForwardSchedulerTests {
    var instance = ForwardScheduler(node: "a")
    var situation = Situation(
        node: "a", liveNodes: ["a", "b"], sources: [source("8443:443")], announced: [four], receives: { _ in true })
    /// Whether the watches are alive, and lists succeed at once.
    var (isOnline, lists) = (true, true)
    let intent = Entry(forward: forward(), node: "a", asked: [.pcp], problem: Entry.unasked)
    let open = Entry(forward: forward(), node: "a", asked: [.pcp], method: .pcp, externalAddress: external)
    let others = Entry(forward: forward(), node: "b", method: .pcp, externalAddress: external)

    var states: [String] { situation.status(instance.ledger).map(\.state) }

    func time(_ seconds: Int) -> Instant { Instant.zero.advanced(by: .seconds(seconds)) }

    @discardableResult func handle(_ event: ForwardScheduler.Event = .look, at seconds: Int = 0) -> [ForwardScheduler
        .Directive]
    {
        situation.confirmedAt = isOnline ? time(seconds) : nil
        if isOnline, lists { situation.listedAt = time(seconds) }
        return instance.handle(event, in: situation, at: time(seconds))
    }

    func round(at seconds: Int = 0) -> Round? {
        for case .run(let round) in handle(at: seconds) { return round }
        return nil
    }

    func store(_ entries: Entry...) {
        let key = ObjectKey(namespace: "lbd-system", name: "lbd-forwards")
        situation.lease = Lease(metadata: ObjectMeta(key: key), addresses: Entry.encode(entries))
    }

    @discardableResult func grant() -> [ForwardScheduler.Directive] {
        store(intent)
        handle()
        defer { store(open) }
        return handle(.finished(.init(wanted: [open])))
    }

    /// Runs the round that is due with a silent router, and has its result stored.
    func fail(at seconds: Int) throws {
        let result = try #require(round(at: seconds)).run(over: Script())
        for case .store(let text) in handle(.finished(result), at: seconds) { situation.lease?.addresses = text }
    }

    @Test func withoutAnnotationsThereIsNoTimer() {
        situation.sources = []
        #expect(handle() == [])
    }

    @Test func withTheSettingOffNoAnnotationIsAProblem() {
        (situation.sources, situation.isAllowed) = ([source("443, 22")], false)
        #expect(states == ["off", "off"] && handle() == [])
    }

    @Test func aRequestWaitsForItsRecordAndThenForAListOfTheServices() {
        lists = false
        #expect(round()?.recorded == [:])
        #expect(handle(.finished(.init(wanted: [intent]))).contains(.store(Entry.encode([intent]))))
        situation.listedAt = time(0)
        #expect(round(at: 1) == nil)
        store(intent)
        #expect(handle(at: 2) == [.listServices, .wake(at: time(17))] && states == ["pending"])
        situation.listedAt = time(2)
        #expect(round(at: 3)?.recorded == [forward(): intent.scope])
    }

    @Test func aFirstRequestIsNeverSentWithoutThatList() {
        lists = false
        store(intent)
        #expect(round() == nil && round(at: 15)?.recorded == [:])
    }

    @Test func aFirstRequestWaitsUntilKubeProxyHasForgottenTheFormerService() {
        store(intent)
        situation.sources?[0].exclusiveSince = nil
        #expect(round()?.recorded == [:])
        handle(.finished(.init(wanted: [intent])))
        situation.sources?[0].exclusiveSince = time(10)
        #expect(round(at: 39)?.recorded == [:])
        #expect(handle(.finished(.init(wanted: [intent])), at: 39) == [.wake(at: time(40))])
        #expect(round(at: 40)?.recorded == [forward(): intent.scope])
    }

    @Test func aProtocolThatHasNotBeenUsedForALifetimeIsForgotten() {
        var switched = open
        switched.asked = [.pcp, .upnp]
        store(switched)
        for (seconds, methods) in [(0, switched.asked), (660, switched.asked), (720, open.asked)] {
            handle(at: seconds)
            handle(.finished(.init(wanted: [switched])), at: seconds)
            #expect(instance.ledger.entries.map(\.asked) == [methods])
        }
    }

    @Test func aGrantIsToldAndStoredOnceAndRenewedEachMinute() {
        let text = """
            [{"asked":["PCP"],"externalAddress":"203.0.113.7","forward":{"externalPort":8443,"service":"default/web",\
            "target":"192.168.2.128:443","transport":"tcp","uid":"uid"},"isPermanent":false,"method":"PCP","node":"a"}]
            """
        let told = ForwardScheduler.Directive.tell(.opened, service: "default/web", open.status.sentence)
        #expect(grant() == [told, .store(text), .save(SavedForwards(open: [open])), .wake(at: time(1))])
        lists = false
        #expect(Entry.decode(text) == [open] && round(at: 59) == nil && round(at: 60)?.previous == [open])
        #expect(handle(.finished(.init(wanted: [open])), at: 60) == [.wake(at: time(120))])
    }

    @Test func announcementsOfTheRouterAreRateLimited() {
        grant()
        #expect(handle(.routerChanged, at: 1) == [.wake(at: time(5))])
    }

    @Test func aForwardOutlastsAShortLossOfAllPods() {
        grant()
        situation.announced = []
        #expect(round(at: 50) == nil && round(at: 109) == nil)
        #expect(round(at: 110) == Round(node: "a", address: four, isAnnounced: false, wanted: [], previous: [open]))
        handle(.finished(.init(removed: [forward()])), at: 110)
        #expect(instance.ledger.entries == [.blank(forward(), node: "a")] && states == ["pending"])
    }

    @Test func aChangeDuringARoundGetsTheNextOne() {
        store(intent)
        handle()
        situation.sources = []
        #expect(round() == nil)
        let removal = Round(node: "a", address: four, wanted: [], previous: [open])
        #expect(handle(.finished(.init(wanted: [open]))).contains(.run(removal)))
    }

    @Test func silenceAfterAFailoverIsNoRefusal() throws {
        let result = try #require(round()).run(over: Script())
        situation.receives = { _ in false }
        #expect(handle(.finished(result)) == [])
    }

    @Test func aRequestThatHasOutlivedItsRecordIsRecordedAgain() {
        store(intent)
        handle()
        (situation.sources, situation.announced) = ([], [])
        store()
        handle(.finished(.init(wanted: [open], requested: [forward()])))
        #expect(states == ["closing"])
    }

    @Test func theLeaderRemovesWhatADeadNodeHasLeftAndGivesUpOnceItHasExpired() throws {
        store(others)
        (situation.sources, situation.announced, situation.isLeader) = ([], [], true)
        #expect(round() == nil)
        situation.liveNodes = ["a"]
        try fail(at: 0)
        try fail(at: 659)
        #expect(states == ["closing"] && Entry.forwardedPorts(in: situation.lease).map(\.isStuck) == [true])
        #expect(handle(at: 660).contains(.store("[]")) && instance.isIdle)
    }

    @Test func expiryIsCountedAnewAfterAnOutageOfTheAPIServer() {
        store(others)
        (situation.sources, situation.announced, situation.isLeader) = ([], [], true)
        for (seconds, isOnline) in [(0, true), (100, false), (200, true), (859, true)] {
            self.isOnline = isOnline
            #expect(!handle(at: seconds).contains(.store("[]")))
        }
        #expect(handle(at: 860).contains(.store("[]")))
    }

    @Test func aPermanentForwardStaysUntilTheLeaseIsDeleted() throws {
        store(Entry(forward: forward(), node: "a", method: .upnp, isPermanent: true, externalAddress: external))
        (situation.sources, situation.announced) = ([], [])
        try fail(at: 0)
        try fail(at: 100_000)
        let command = "kubectl -n lbd-system delete lease lbd-forwards"
        #expect(Entry.forwardedPorts(in: situation.lease).map { $0.cure.hasSuffix(command) } == [true])
        situation.lease = nil
        handle(at: 100_001)
        #expect(instance.ledger.isEmpty)
    }

    /// Stores a permanent forward, and returns the round that renews it, or removes it if its Service is gone.
    func beginRoundForPermanentForward(isWanted: Bool) throws -> Round {
        store(Entry(forward: forward(), node: "a", method: .upnp, isPermanent: true, externalAddress: external))
        if !isWanted { (situation.sources, situation.announced) = ([], []) }
        defer { (situation.sources, situation.announced) = ([], []) }
        return try #require(round())
    }

    func writes(_ directives: [ForwardScheduler.Directive]) -> [String] {
        directives.compactMap { if case .store(let text) = $0 { text } else { nil } }
    }

    @Test(arguments: [false, true]) func aDeletionDuringAnUnansweredRoundIsNotUndone(isRenewal: Bool) throws {
        let result = try beginRoundForPermanentForward(isWanted: isRenewal).run(over: Script())
        #expect(states == ["closing"])
        situation.lease = nil
        #expect(writes(handle(at: 1) + handle(.finished(result), at: 2)) == [] && instance.ledger.isEmpty)
    }

    @Test func aGrantAfterTheDeletionIsRecordedAgain() throws {
        _ = try beginRoundForPermanentForward(isWanted: true)
        situation.lease = nil
        handle(at: 1)
        #expect(writes(handle(.finished(.init(wanted: [open], requested: [forward()])), at: 2)).count == 1)
        #expect(states == ["closing"])
    }

    @Test func aForwardThatLosesItsServiceAndItsRecordAtOnceGetsOneAttemptAtRemoval() throws {
        grant()
        handle(at: 1)
        (situation.sources, situation.announced, situation.lease) = ([], [], nil)
        let removal = try #require(round(at: 2))
        #expect(removal.previous == [open] && removal.wanted == [])
        store(open)
        #expect(writes(handle(.finished(removal.run(over: Script())), at: 3)) == ["[]"])
    }

    @Test func anOpenForwardIsWrittenAgainAfterTheLeaseIsDeleted() {
        grant()
        handle(at: 1)
        situation.lease = nil
        #expect(handle(at: 2).contains(.store(Entry.encode([open]))))
    }

    @Test func withTheSettingOffAForwardIsClosingUntilItIsRemoved() throws {
        store(others)
        situation.isAllowed = false
        #expect(states == ["closing"])
        try fail(at: 0)
        #expect(states == ["closing"] && round(at: 5)?.wanted == [])
        #expect(handle(.finished(.init(removed: [forward()])), at: 5).contains(.store("[]")))
        #expect(states == ["off"])
    }

    @Test(arguments: [false, true]) func savedForwardsAreRenewedWithoutTheAPIServerUnless(isOutdated: Bool) {
        instance = ForwardScheduler(node: "a", saved: SavedForwards(open: [others]))
        (situation.sources, situation.isOutdated, isOnline) = (nil, isOutdated, false)
        #expect(round() == nil && round(at: 15)?.recorded == (isOutdated ? [:] : [forward(): others.scope]))
        #expect(handle(.finished(.init(wanted: [open])), at: 15) == [.wake(at: time(75))])
    }

    @Test func anUnwrittenResultYieldsToTheNextOwners() {
        grant()
        store(others)
        situation.receives = { _ in false }
        #expect(handle(at: 10) == [.save(SavedForwards(open: [others]))])
    }
}

import KubeWatch
import Testing
import Wire

/// The look for MetalLB's custom resources.
@Suite struct SurveyTests {
    private static let group =
        #"{"kind":"APIGroup","apiVersion":"v1","name":"metallb.io","versions":[{"groupVersion":"metallb.io/v1beta1","#
        + #""version":"v1beta1"}],"preferredVersion":{"groupVersion":"metallb.io/v1beta1","version":"v1beta1"}}"#

    private static func talk() -> (Conversation, Request) {
        var talk = Conversation([], surveysMetalLB: true)
        let requests = talk.handle(.start).requests
        #expect(requests.map(\.path) == ["/apis/metallb.io"])
        return (talk, requests[0])
    }

    @Test func nobodyAsksUnlessTold() {
        var talk = Conversation([])
        #expect(talk.handle(.start).requests.isEmpty)
    }

    private static let lists = [
        "/apis/metallb.io/v1beta1/namespaces/metallb-system/bfdprofiles?limit=500",
        "/apis/metallb.io/v1beta1/namespaces/metallb-system/bgpadvertisements?limit=500",
        "/apis/metallb.io/v1beta2/namespaces/metallb-system/bgppeers?limit=500",
        "/apis/metallb.io/v1beta1/namespaces/metallb-system/communities?limit=500",
        "/apis/metallb.io/v1beta1/namespaces/metallb-system/ipaddresspools?limit=500",
        "/apis/metallb.io/v1beta1/namespaces/metallb-system/l2advertisements?limit=500",
        "/api/v1/namespaces?limit=500",
    ]

    @Test func theyAreListedAsSoonAsTheServerHasThem() {
        var (talk, request) = Self.talk()
        #expect(talk.answer(request, 404, "404 page not found").paths.isEmpty)
        #expect(talk.pass(.seconds(10)).isEmpty)
        request = talk.pass(.seconds(1)).requests[0]
        #expect(talk.answer(request, 200, Self.group).paths == Self.lists)
        #expect(talk.pass(.seconds(11)).paths.contains("/apis/metallb.io"))
    }

    /// The process then wakes only once for both.
    @Test func theQuestionGoesOutWithTheRenewalOfALease() throws {
        var (talk, request) = Self.talk()
        talk.answer(request, 404)
        let lease = Lease(metadata: ObjectMeta(key: ObjectKey(namespace: "lbd-system", name: "lbd-node-a")))
        for (number, (seconds, asks)) in [(8.0, false), (1.5, true), (10.5, true)].enumerated() {
            #expect(talk.pass(.seconds(seconds)).isEmpty)
            let sent = talk.handle(.write(UInt64(number), .updateLease(lease, acquiring: false), wallTime: ""))
            #expect(sent.paths.contains("/apis/metallb.io") == asks)
            for request in sent.requests { talk.answer(request, 404) }
        }
    }

    /// Whatever was known of them is gone with the definitions.
    @Test func theyAreGoneWithTheirDefinitions() throws {
        var (talk, request) = Self.talk()
        let pools = try #require(talk.answer(request, 200, Self.group).requests.first { $0.path == Self.lists[4] })
        let pool =
            #"{"metadata":{"name":"home","namespace":"metallb-system","uid":"u","resourceVersion":"7"},"#
            + #""spec":{"addresses":["10.0.0.0/24"],"autoAssign":true,"avoidBuggyIPs":false}}"#
        #expect(
            talk.answer(pools, 200, JSON.page("IPAddressPoolList", "100", [pool])).changes.map(\.short) == [
                "+home@7", "synced",
            ])
        request = try #require(talk.pass(.seconds(11)).requests.first { $0.path == "/apis/metallb.io" })
        let changes = talk.answer(request, 404).changes
        #expect(changes.map(\.short) == Array(repeating: "synced", count: 4) + ["-home", "synced", "synced"])
        #expect(!talk.pass(.seconds(9)).paths.contains { $0.hasPrefix("/apis/metallb.io") })
    }

    /// The leader alone needs to know who announces what.
    @Test func announcementsAreWatchedOnRequest() throws {
        var (talk, request) = Self.talk()
        talk.answer(request, 200, Self.group)
        let list = talk.handle(.write(1, .relist(.serviceL2Status), wallTime: "")).requests[0]
        #expect(
            list.path == "/apis/metallb.io/v1beta1/namespaces/metallb-system/servicel2statuses"
                + "?labelSelector=app.kubernetes.io%2Fmanaged-by%3Dlbd&limit=500")
        let one =
            #"{"metadata":{"name":"l2-1","namespace":"metallb-system","uid":"u","resourceVersion":"7","labels":"#
            + #"{"metallb.io/service-name":"web","metallb.io/service-namespace":"shop"}},"#
            + #""status":{"node":"pi1","interfaces":[{"name":"eth1"},{"name":"eth0"}]}}"#
        let answer = talk.answer(list, 200, JSON.page("ServiceL2StatusList", "100", [one]))
        let metadata = ObjectMeta(
            key: ObjectKey(namespace: "metallb-system", name: "l2-1"), uid: "u", resourceVersion: "7")
        let announcement = ServiceAnnouncement(
            kind: .serviceL2Status, metadata: metadata, service: ObjectKey(namespace: "shop", name: "web"), node: "pi1",
            places: ["eth0", "eth1"])
        #expect(answer.changes == [.upserted(.announcement(announcement)), .synced(.serviceL2Status)])
        #expect(answer.outcomes == [1: .done(nil)])
        // From now on, they are watched as long as the server has them.
        #expect(answer.paths.contains { $0.contains("servicel2statuses?") && $0.contains("watch=1") })
        request = try #require(talk.pass(.seconds(11)).requests.first { $0.path == "/apis/metallb.io" })
        #expect(talk.answer(request, 404).changes.contains(.deleted(.serviceL2Status, metadata.key)))
    }

    /// An older MetalLB lacks some of the kinds: there are none of those.
    @Test func aKindThatTheServerLacksIsEmpty() {
        var (talk, request) = Self.talk()
        let lists = talk.answer(request, 200, Self.group).requests
        var changes: [Change] = []
        for list in lists.dropLast() { changes += talk.answer(list, 404).changes }
        #expect(changes.map(\.short) == Array(repeating: "synced", count: 6))
        #expect(talk.pass(.seconds(11)).paths.contains("/apis/metallb.io"))
    }

    @Test(arguments: [(200, "hello"), (403, JSON.status(403, "Forbidden")), (503, "not yet")])
    func anUnclearAnswerChangesNothing(status: Int, body: String) {
        var (talk, request) = Self.talk()
        let directives = talk.answer(request, status, body)
        #expect(directives.paths.isEmpty && directives.changes.isEmpty)
        request = talk.pass(.seconds(11)).requests[0]
        #expect(talk.answer(request, 200, Self.group).paths == Self.lists)
    }

    @Test func aRequestThatIsNotAnsweredIsGivenUp() {
        var (talk, request) = Self.talk()
        #expect(talk.pass(.seconds(30)).contains(.cancel(request.id)))
        request = talk.pass(.seconds(11)).requests[0]
        #expect(talk.handle(.dropConnections(reason: "late")).closesConnections)
        #expect(talk.answer(request, 200, Self.group).isEmpty, "it was asked on a connection that is closed")
        #expect(talk.pass(.seconds(11)).paths == ["/apis/metallb.io"])
    }
}

import KubeWatch
import Testing
import Wire

/// etcd is restored from a backup: the server's resourceVersions go back.
@Suite struct RestoreTests {
    private static func histories(_ directives: [Client.Directive]) -> [UInt32] {
        directives.changes.compactMap { if case .upserted(let object) = $0 { object.metadata.history } else { nil } }
    }

    /// Breaks the watches of Leases and Services, which had come to version 105, and gives the requests after that.
    private func talkThatLostItsConnection() -> (talk: Conversation, requests: [Request]) {
        var talk = Conversation([.lease, .service])
        let lists = talk.handle(.start).requests
        var watches: [Request] = []
        for (list, kind) in zip(lists, ["LeaseList", "ServiceList"]) {
            watches += talk.answer(list, 200, JSON.page(kind, "100", [JSON.service("a", "90")])).requests
        }
        for watch in watches {
            talk.handle(.head(watch.id, status: 200, retryAfter: nil))
            talk.line(watch, JSON.event("MODIFIED", JSON.service("a", "105")))
        }
        let requests = talk.handle(.dropConnections(reason: "gone")).requests
        return (talk, requests)
    }

    @Test func aWatchThatBrokeGoesOnButLeasesAreListed() {
        var (talk, requests) = talkThatLostItsConnection()
        #expect(requests[0].path.hasSuffix("/leases?limit=500"))
        #expect(requests[1].path.contains("watch=1"))
        let told = talk.answer(requests[0], 200, JSON.page("LeaseList", "107", [JSON.service("a", "106")]))
        #expect(told.paths.count == 1 && told.paths[0].contains("/leases?watch=1"))
        #expect(Self.histories(told) == [0])
    }

    /// What they tell is of another history, in which a lower version is not an older one.
    @Test(arguments: [("50", "40"), ("2000", "90")])
    func leasesThatAreBehindHaveEverythingListed(list: String, lease: String) {
        var (talk, requests) = talkThatLostItsConnection()
        let told = talk.answer(requests[0], 200, JSON.page("LeaseList", list, [JSON.service("a", lease)]))
        #expect(Self.histories(told) == [1])
        #expect(told.contains(.cancel(requests[1].id)))
        let services = told.requests.filter { $0.path == "/api/v1/services?limit=500" }
        #expect(services.count == 1)
        let listed = talk.answer(services[0], 200, JSON.page("ServiceList", list, [JSON.service("a", "30")]))
        #expect(Self.histories(listed) == [1])
        #expect(listed.changes.map(\.short) == ["+a@30", "synced"])
    }

    @Test func aWriteInTheNewHistoryIsNewerThanAllBefore() {
        var (talk, requests) = talkThatLostItsConnection()
        talk.answer(requests[0], 200, JSON.page("LeaseList", "50"))
        let write = talk.handle(.write(1, ClientTests.status, wallTime: ClientTests.wallTime)).requests[0]
        let outcomes = talk.answer(write, 200, JSON.service("web", "51")).outcomes
        guard case .done(let metadata?) = outcomes[1] else { return #expect(Bool(false), "\(outcomes)") }
        #expect(metadata.history == 1)
        let old = ObjectMeta(key: metadata.key, uid: metadata.uid, resourceVersion: "105")
        #expect(old.isOlder(than: metadata) && !metadata.isOlder(than: old))
    }

    /// A server that has not caught up with its past tells nothing, and says nothing of that.
    @Test func aWatchThatBroughtNothingInItsWholeTimeIsFollowedByAList() {
        var talk = Conversation([.service])
        let watch = talk.openEmptyWatch()
        for _ in 0..<10 {
            for probe in talk.pass(.seconds(30)).requests { talk.answer(probe, 200, "{}") }
        }
        #expect(talk.handle(.finished(watch.id, failure: nil)).paths == ["/api/v1/services?limit=500"])
    }

    @Test func anyKindIsListedWhereItIsDoubted() {
        var (talk, _) = talkThatLostItsConnection()
        let begun = talk.handle(.write(9, .relist(.lease), wallTime: ""))
        #expect(begun.paths == ["/apis/coordination.k8s.io/v1/namespaces/lbd-system/leases?limit=500"])
        #expect(talk.answer(begun.requests[0], 200, JSON.page("LeaseList", "107")).outcomes == [9: .done(nil)])
    }
}

import KubeWatch
import Testing

/// A permission is taken away while its watch is open.
@Suite struct AccessCheckTests {
    private static let check = "/api/v1/nodes?limit=1&resourceVersion=0&labelSelector=lbd.io%2Fnone"

    /// A client that watches the Nodes, and its first check.
    private func begin() throws -> (Conversation, Request) {
        var talk = Conversation([.node], surveysMetalLB: true)
        let first = talk.handle(.start).requests
        let watch = try #require(talk.answer(first[0], 200, JSON.page("NodeList")).requests.first)
        talk.handle(.head(watch.id, status: 200, retryAfter: nil))
        talk.answer(first[1], 404)
        let requests = talk.pass(.seconds(11)).requests
        return (talk, try #require(requests.first { $0.path == Self.check }))
    }

    @Test func aRefusalIsReportedWithinElevenSeconds() throws {
        var (talk, check) = try begin()
        let list = try #require(talk.answer(check, 403).requests.first)
        #expect(talk.answer(list, 403, JSON.status(403, "Forbidden")).changes == [.forbidden(.node, message: "no")])
    }

    @Test(arguments: [200, 401, 429, 503]) func otherAnswersChangeNothing(status: Int) throws {
        var (talk, check) = try begin()
        #expect(talk.answer(check, status, JSON.page("NodeList")).isEmpty)
    }
}

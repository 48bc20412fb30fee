import TestStatus
import Testing

@testable import Model
@testable import Reporting
@testable import Web

@Suite struct TileTests {
    private func status(_ urls: [String], in namespace: (Int) -> String = { _ in "home" }) throws -> NodeStatus {
        var status = try NodeStatus(json: NodeStatus.busyJSON)
        status.services[0].names = ["a.local"]
        status.apps = urls.enumerated().map { number, url in
            var app = NodeStatus.App(name: "App \(number)", object: "Ingress \(namespace(number))/a")
            app.url = url
            return app
        }
        return status
    }

    @Test func aNameThatMayNotResolveIsNoted() throws {
        let status = try status(["http://a.local:81/", "http://b.local/", "http://c.lan/"])
        #expect(Tile.all(in: status, usesNames: true).map(\.caveat) == [nil, "Its name may not resolve", nil])
        #expect(Tile.all(in: status, usesNames: false).first?.caveat == "Only in the home network")
    }

    @Test func aRedirectToHTTPSHasNoTile() throws {
        let status = try status(["http://a.lan/", "https://a.lan/", "", ""])
        #expect(Tile.all(in: status, usesNames: true).map(\.url) == ["https://a.lan/", "#problems", "#problems"])
    }

    @Test func aLargeNamespaceComesLast() throws {
        let status = try status((0..<42).map { "http://\($0).lan/" }) { $0 < 40 ? "lab" : "home" }
        let html = FrontDoor(status: status, tiles: Tile.all(in: status, usesNames: true), problemCount: 0).sections
            .html
        #expect(html.split(separator: "<details")[0].contains("http://41.lan/") && html.contains("12 more"))
    }
}

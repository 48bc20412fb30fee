import Foundation
import TestStatus
import Testing

@testable import Balancer
@testable import Reporting
@testable import Web

/// The page that shows the home network, as the browser gets it.
@Suite struct PageTests {
    private static func page(_ change: (inout NodeStatus) -> Void = { _ in }) throws -> Page {
        var status = try NodeStatus(json: NodeStatus.busyJSON)
        change(&status)
        return Page(status: status, history: [], port: 7472, now: 1_000_000)
    }

    @Test func whatNeedsAPersonComesFirst() throws {
        let html = try Self.page().html
        #expect(html.contains("<title>3 problems – lbd on gooseberry</title>"))
        let trouble = try #require(html.range(of: "Node raspberry is unreachable"))
        let nodes = try #require(html.range(of: "Nodes and their addresses"))
        #expect(trouble.lowerBound < nodes.lowerBound)
        let calm = try Self.page { status in
            status.problems = []
            status.services.removeAll { $0.problem != nil }
            status.members.removeAll { !$0.isAlive }
        }
        #expect(calm.html.contains("<title>All is well – lbd on gooseberry</title>"))
    }

    @Test func eachNodeHasWhatItAnswersFor() throws {
        let html = try Self.page().html
        #expect(html.contains("<li><b>192.168.2.129</b> default/db</li>"))
        #expect(html.contains("<a href=\"http://192.168.2.12:7472/\">blackberry</a>"))
        #expect(html.contains("<a href=\"http://[fd00::13]:7472/\">raspberry</a>"))
    }

    @Test func eachAddressOfAPoolHasItsCell() throws {
        let html = try Self.page { status in
            status.pools[0].reserved = [Overview.Reserved(address: "192.168.2.255", reason: "the broadcast address")]
        }.html
        #expect(html.ranges(of: "<li class=\"free\"").count == 124)
        #expect(html.contains("192.168.2.128 kube-verify/web</span>"))
        #expect(html.contains("192.168.2.131 used by another host, b8:27:eb:12:34:56"))
        #expect(html.contains("192.168.2.255 the broadcast address"))
    }

    /// Names come from the cluster and from the network, and may hold anything.
    @Test func namesStayText() throws {
        let evil = #"<script>alert('1')</script>"&"#
        let safe = "&lt;script&gt;alert(&#39;1&#39;)&lt;/script&gt;&quot;&amp;"
        var page = try Self.page { status in
            status.node = evil
            status.leader = evil
            status.problems = [evil]
            status.services[0].name = evil
            status.services[1].problem = evil
            status.pools[0].name = evil
            status.pools[0].conflicts[0].station = evil
            status.members[0].name = evil
            status.members[0].problem = evil
            status.gossip[0].name = evil
            status.peers[1].lastError = evil
        }
        page.history = [HistoryEntry(.warning, evil, time: 999_999)]
        #expect(!page.html.contains("<script>alert"))
        #expect(page.html.ranges(of: safe).count >= 11)
        #expect(page.html.ranges(of: "<script>").count == 1)
    }

    @Test func theLastDayIsTheNewestFirst() throws {
        var page = try Self.page()
        page.history = [
            HistoryEntry(.warning, "long ago", time: 1), HistoryEntry(.notice, "first", time: 990_000),
            HistoryEntry(.error, "second", time: 999_000),
        ]
        #expect(!page.html.contains("long ago"))
        let first = try #require(page.html.range(of: "first</span>"))
        let second = try #require(page.html.range(of: "! second</span>"))
        #expect(second.lowerBound < first.lowerBound)
        #expect(page.html.contains("datetime=\"1970-01-12T13:30:00Z\""))
    }

    /// So that a browser that asks each second gets the same answer until something happens.
    @Test func timeAloneChangesNothing() throws {
        let before = try Self.page().html
        let after = try Self.page { status in
            for service in status.services.indices {
                for address in status.services[service].addresses.indices {
                    status.services[service].addresses[address].announcedSeconds? += 1
                }
            }
            status.gossip[0].seconds += 1
            status.peers[0].seconds += 1
            status.lastError?.secondsAgo += 1
        }.html
        #expect(before == after)
    }

    @Test func aHostWithoutKubernetesHasAPageToo() throws {
        let html = try Self.page { status in
            status.cluster = false
            (status.services, status.pools, status.members, status.peers) = ([], [], [], [])
            status.leader = nil
        }.html
        #expect(html.contains("<b>192.168.2.10</b> host address"))
        #expect(!html.contains("Address pools"))
    }

    @Test func aProblemSaysFirstWhatItMeansAndAlikeOnesAreOneLine() throws {
        let html = try Self.page { status in
            let address = Overview.Address(address: "192.168.2.140", interfaces: [])
            status.services = (0..<176).map {
                .init(
                    namespace: "a", name: "app\($0)", addresses: [], readyEndpoints: 1,
                    problem: "10.0.0.\($0) is in no pool")
            }
            status.services.append(
                .init(
                    namespace: "home", name: "photos", addresses: [address], readyEndpoints: 0,
                    problem: "it has no ready endpoint", links: [.init(title: "photos", url: "http://photos.local/")]))
        }.html
        #expect(html.contains("<ul><li><b>Photos is down: it has no ready pods.</b> <small>home/photos:"))
        #expect(html.contains("App0, App1, App2 and 173 others cannot be reached: they have no address."))
        #expect(html.contains("<a href=\"http://photos.local/\"><b>Open photos</b> <span>currently down</span>"))
    }

    @Test func theCountOfWaitingServicesIsNotListedBesideThem() throws {
        var page = try Self.page { $0.problems = ["the count", "another problem"] }
        #expect(page.html.contains("<li>the count</li>"))
        page.shortage = "the count"
        #expect(!page.html.contains("the count") && page.html.contains("<li>another problem</li>"))
    }

    @Test func aBurstDoesNotBuryThePast() throws {
        var page = try Self.page()
        page.history = ["a", "b"].map { HistoryEntry(.warning, "node \"\($0)\" is dead", time: 990_000) }
        page.history += (0..<300).map { HistoryEntry(.warning, "no address for \"app\($0)\"", time: 990_001 + $0) }
        #expect(page.html.ranges(of: "is dead").count == 2 && page.html.ranges(of: "no address for").count == 1)
        #expect(page.html.contains("(and 299 more like it)"))
    }
}

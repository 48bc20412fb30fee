import Foundation
import TestStatus
import Testing

@testable import Model
@testable import Reporting
@testable import Web

/// The page that shows the home network, as the browser gets it.
@Suite struct PageTests {
    private static func page(_ change: (inout NodeStatus) -> Void = { _ in }) throws -> Page {
        var status = try NodeStatus(json: NodeStatus.busyJSON)
        status.nodes = [
            .init(name: "blackberry", state: .up, reason: nil), .init(name: "gooseberry", state: .up, reason: nil),
            .init(name: "raspberry", state: .down, reason: "unreachable"),
        ]
        status.incidents = [Incident(id: "node/raspberry", kind: "", title: "raspberry is unreachable", start: 999_000)]
        change(&status)
        return Page(status: status, history: [], port: 7472, now: 1_000_000)
    }

    @Test func whatNeedsAPersonComesFirst() throws {
        let html = try Self.page().html
        #expect(html.contains("<title>The cluster needs attention – lbd on gooseberry</title>"))
        #expect(html.contains("3 problems for the admin"))
        let trouble = try #require(html.range(of: "raspberry is unreachable since"))
        let nodes = try #require(html.range(of: "Nodes and their addresses"))
        #expect(trouble.lowerBound < nodes.lowerBound)
        let calm = try Self.page { status in
            status.problems = []
            status.services.removeAll { $0.problem != nil }
            status.incidents = nil
        }
        #expect(calm.html.contains("<title>No apps yet – lbd on gooseberry</title>"))
    }

    @Test func eachNodeListsTheAddressesItAnnounces() throws {
        let html = try Self.page().html
        #expect(html.contains("<li><b>192.168.2.129</b> default/db</li>"))
        #expect(html.contains("<a href=\"http://192.168.2.12:7472/\">blackberry</a>"))
        #expect(html.contains("<a href=\"http://[fd00::13]:7472/\">raspberry</a>"))
    }

    @Test(arguments: [NodeStatus.Health.up, .unknown])
    func onlyAKnownNodeIsSaidToAnnounceNothing(state: NodeStatus.Health) throws {
        let html = try Self.page { $0.nodes = [.init(name: "pi", state: state, reason: nil)] }.html
        #expect(html.contains("Announces no addresses.") == (state == .up))
    }

    @Test func aPoolIsOneBarThatUnfolds() throws {
        let html = try Self.page { status in
            status.pools[0].reserved = [Overview.Reserved(address: "192.168.2.255", reason: "the broadcast address")]
        }.html
        #expect(try html.ranges(of: "<progress").count == Self.page().status.pools.count)
        #expect(html.contains("192.168.2.128</b> kube-verify/web"))
        #expect(html.contains("192.168.2.131</b> used by another host, b8:27:eb:12:34:56"))
        #expect(html.contains("192.168.2.255</b> the broadcast address"))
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
            status.nodes?[0].name = evil
            (status.incidents![0].title, status.incidents![0].effects) = (evil, evil)
            (status.incidents![0].command, status.incidents![0].details) = (evil, [evil])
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
            HistoryEntry(.warning, "long ago", time: 1), HistoryEntry(.error, "second", time: 999_000),
            HistoryEntry(.notice, "first", time: 990_000),
        ]
        #expect(!page.html.contains("long ago"))
        let first = try #require(page.html.range(of: "First.</span>"))
        let second = try #require(page.html.range(of: "Second.</span>"))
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

    @Test func alikeWarningsAreOneLine() throws {
        let html = try Self.page { status in
            status.services = (0..<176).map {
                .init(
                    namespace: "a", name: "app\($0)", addresses: [], readyEndpoints: 1, problem: "10.0.0.\($0) is old")
            }
            status.apps = (0..<176).map { .init(name: "App\($0)", object: "Service a/app\($0)") }
        }.html
        #expect(html.ranges(of: " is old").count == 1 && html.contains("App0, App1, App2 and 173 more."))
    }

    @Test func onlyACommandIsStyledAsOne() throws {
        let html = try Self.page { status in
            status.problems = ["its Service x`; sudo reboot; ` does not exist"]
            status.incidents![0].effects = status.problems[0]
            (status.incidents![0].advice, status.incidents![0].command) = ("See:", "kubectl get pods")
        }.html
        #expect(html.ranges(of: "<code>").count == 1 && html.contains("<code>kubectl get pods</code>"))
    }

    @Test func aMarkLinksToItsIncident() throws {
        var page = try Self.page()
        let anchor = try #require(page.status.incidents?.first?.anchor)
        page.availability.record(
            [("node/raspberry", .init(time: 999_000, state: .down, incident: anchor))], at: 999_000)
        #expect(page.html.contains("<a href=\"#\(anchor)\"><rect") && page.html.contains("<li id=\"\(anchor)\""))
    }

    @Test func theCountOfWaitingServicesIsNotListedBesideThem() throws {
        var page = try Self.page { $0.problems = ["the count", "another problem"] }
        #expect(page.html.contains("<li>The count.</li>"))
        page.shortage = "the count"
        #expect(!page.html.contains("The count") && page.html.contains("<li>Another problem.</li>"))
    }

    @Test(arguments: [
        (#"gossip: member "pi3" has left"#, "Node pi3 has left."),
        (#"fd00:: of "a/b" failed over from "pi1" to "pi2": "pi1" is unreachable"#, "a/b failed over from pi1 to pi2."),
        (#""pi" announces 2 addresses (10.0.0.1, 10.0.0.2)"#, "pi announces 2 addresses."),
        (#"started on node "pi1""#, "lbd started on pi1."),
        ("cannot read Services; run `lbd enroll`", "Cannot read Services."),
    ])
    func anEventIsAShortSentence(text: String, expected: String) {
        #expect(Timeline.sentence(HistoryEntry(.move, text, time: 0)) == expected)
    }

    @Test func aBurstDoesNotBuryThePast() throws {
        var page = try Self.page()
        page.history = ["a", "b"].map { HistoryEntry(.warning, "node \"\($0)\" is dead", time: 990_000) }
        page.history += (0..<300).map { HistoryEntry(.warning, "no address for \"app\($0)\"", time: 990_001 + $0) }
        #expect(page.html.ranges(of: "is dead.").count == 2 && page.html.ranges(of: "no address for").count == 1)
        #expect(page.html.contains("And 299 more like it."))
    }

    @Test(arguments: [(2, "has left. 2 times."), (5, "has left. And 4 more like it.")])
    func aNodeThatLeavesTwiceCountsOnce(nodes: Int, expected: String) throws {
        var page = try Self.page()
        page.history = (0..<2 * nodes).map {
            HistoryEntry(.notice, "gossip: member \"pi\($0 % nodes)\" has left", time: 990_000 + $0)
        }
        #expect(page.html.contains(expected))
    }
}

import FoundationEssentials
import Model
import TestStatus
import Testing
import Varlink

@testable import Reporting

@Suite struct StatusTableTests {
    @Test func everythingHasItsPlace() throws {
        #expect(
            StatusTable.text(of: try NodeStatus(json: NodeStatus.busyJSON)) == """
                lbd 1.2 on gooseberry; leader blackberry; 1 of 2 nodes alive

                Problem: new pools refused: ConfigMap metallb-system/config:4:5: error: the range
                  192.168.2.128-192.168.2.255 overlaps with another one

                HOST ADDRESS  OWNER                      CHECK
                192.168.2.10  gooseberry (eth0, 12 min)  blackberry: fails
                                                         gooseberry: passes

                SERVICE          ADDRESS        OWNER                         ENDPOINTS
                default/db       192.168.2.129  blackberry                            1
                default/new      none                                                12
                  no free IPv4 address in any pool with auto-assign
                kube-verify/web  192.168.2.128  gooseberry (eth0, eth1, 2 h)          3
                                 fd00::128      2 nodes

                1 address placed (dummy)

                POOL  PROTOCOL  USED    FREE  ADDRESSES
                home  layer2       2     125  192.168.2.128-192.168.2.255
                  other hosts use 192.168.2.131 (b8:27:eb:12:34:56)
                six   bgp          0  > 10^9  fd00::1-fd00::ffff
                                              fd01::1-fd02::1
                  only for Services that request it

                NODE        STATE  GOSSIP         KUBE-PROXY  ADDRESSES
                blackberry  alive  alive for 2 h  healthy     10.77.0.12/24
                                                              192.168.2.12/24
                  slow, or its link loses packets: its timeout is 3 times the default
                raspberry   dead   dead for 4 s   -
                  there is no Node of this name

                ROUTER               AS  BGP          BFD  AGE  ROUTES
                192.168.2.1       64513  Established  Up   2 h     3/4
                  IPv4 unicast, route refresh
                fd00::1      4200000000  Active            5 s     0/4
                  cannot connect: Connection refused

                Last error, 2 min ago: node "raspberry" is dead: its Lease was not renewed for 40 s
                """)
    }

    @Test(arguments: [5, 63]) func tenHealthyServicesFitATerminal(nameLength: Int) throws {
        var status = try NodeStatus(json: NodeStatus.busyJSON)
        (status.problems, status.hostAddresses, status.peers) = ([], nil, [status.peers[0]])
        status.page = "http://192.168.2.11:7472/"
        let names = (0..<10).map { String(repeating: "a", count: nameLength - 1) + "\($0)" }
        status.services = names.map {
            .init(namespace: "home", name: $0, addresses: status.services[2].addresses, readyEndpoints: 1)
        }
        status.apps = names.map { .init(name: $0, object: "Service home/\($0)") }
        status.apps! += (0..<30).map { .init(name: "Route \($0)", object: "Ingress home/\($0)", service: "home/a") }
        let lines = StatusSummary.text(of: status).split(separator: "\n", omittingEmptySubsequences: false)
        // One more line is for the prompt.
        #expect(lines.count <= 23 && lines.allSatisfy { $0.count <= 80 }, "\(lines.joined(separator: "\n"))")
        #expect(lines.contains("All apps are up.") && lines.count { $0.contains("192.168.2.128") } == 10)
    }

    @Test(arguments: Record.nodeWarnings, [Record.MessageID.peerAlive, .memberAlive, .nodeHeard])
    func aWarningAboutANodeEndsWithItsReturn(warning: Record.MessageID, notice: Record.MessageID) {
        let lost = Record(.warning, warning, "lost", node: "pi2")
        #expect(Record(.notice, notice, "back", node: "pi2").resolves(lost))
        #expect(!Record(.notice, notice, "back", node: "pi3").resolves(lost))
    }

    /// Where the machine knows who has made a host that is in the way.
    @Test func makersAreNamed() throws {
        let text = StatusTable.text(of: try NodeStatus(json: NodeStatus.busyJSON)) { "\($0), Raspberry Pi Foundation" }
        #expect(text.contains("other hosts use 192.168.2.131 (b8:27:eb:12:34:56, Raspberry Pi Foundation)"))
    }

    @Test func aFreshNodeSaysWhatIsMissingOnce() throws {
        let json = #"""
            {"node":"pi","version":"1","problems":["no pools"],"lastError":{"message":"no pools","secondsAgo":1},
            "services":[],"pools":[],"members":[],"gossip":[],"peers":[]}
            """#
        #expect(
            StatusTable.text(of: try NodeStatus(json: json)) == """
                lbd 1 on pi; no leader; 0 of 0 nodes alive

                Problem: no pools

                No LoadBalancer Services.
                """)
    }

    /// Names of pools are free text, and an API server's messages are anybody's.
    /// A long name widens no other row.
    @Test func aLongNameHasALineOfItsOwn() {
        let name = "monitoring/" + String(repeating: "prometheus-", count: 8) + "web"
        var table = TextTable(titles: ["SERVICE", "ADDRESS", "READY"], rightAligned: ["READY"])
        table.rows = [("default/web", "192.168.2.128"), (name, "192.168.2.129")].map { name, address in
            TextTable.Row(cells: [[name], [address], ["2"]])
        }
        #expect(
            table.lines == [
                "SERVICE      ADDRESS        READY", "default/web  192.168.2.128      2", name,
                "             192.168.2.129      2",
            ])
    }

    @Test func nothingSteersTheTerminal() throws {
        let json = #"""
            {"node":"pi","version":"1","problems":["a\u001b[2Jb"],"services":[],"members":[],"gossip":[],"peers":[],
            "pools":[{"name":"x\u0007\ny","protocol":"bgp","autoAssign":true,"addresses":[],"used":0,"free":0,"conflicts":[]}]}
            """#
        let text = StatusTable.text(of: try NodeStatus(json: json))
        #expect(text.contains(#"a\u{1b}[2Jb"#) && text.contains(#"x\u{7}\u{a}y"#))
    }

    @Test(arguments: [
        (0, "0 s"), (119, "119 s"), (120, "2 min"), (7_199, "119 min"), (7_200, "2 h"), (172_799, "47 h"),
        (172_800, "2 d"),
    ])
    func agesAreInTheLargestUnitThatSaysEnough(seconds: Int, text: String) {
        #expect(StatusTable.age(seconds) == text)
    }

    @Test func theShareNodesOfAnAddressAreListed() throws {
        let carriers = #""carriers": [{"node": "pi1", "clients": 12}, {"node": "pi2", "clients": 7}], "advertisers""#
        let json = NodeStatus.busyJSON.replacing(#""advertisers""#, with: carriers)
        let table = """
            SHARED ADDRESS  NODE  CLIENTS
            192.168.2.129   pi1        12
                            pi2         7
            """
        #expect(StatusTable.text(of: try NodeStatus(json: json)).contains(table))
    }

    /// The reply bears what the interface's description says, and nothing else.
    @Test func theReplyIsAsDescribed() throws {
        let description = try #require(StatusInterface.info.interfaces.first?.description)
        let types = Described.types(in: description)
        #expect(
            types.keys.sorted() == [
                "Address", "App", "Bypass", "Carrier", "Check", "Conflict", "Entry", "Forward", "GetHistory",
                "GetStatus",
                "GossipMember", "GossipTraffic",
                "HostAddress", "Incident", "LastError", "Link", "Member", "NodeHealth", "Other", "Outage", "Peer",
                "Placement", "Pool",
                "Rescheduling", "Reserved", "Risk", "Route", "Service",
            ])
        var status = try NodeStatus(json: NodeStatus.busyJSON)
        status.bypasses = [
            .init(service: "default/db", node: "pi2", cause: .unreachable, state: .down, reason: "why", seconds: 3)
        ]
        (status.bypassProblem, status.trafficWarnings) = ("what", ["what"])
        var forward = NodeStatus.Forward(service: "default/web", state: .open, reason: "why")
        (forward.port, forward.target, forward.externalAddress, forward.via) = ("80/tcp", "[::1]:80", "::1", "PCP")
        status.forwards = [forward]
        let outage = Overview.Outage(.badRoute, cause: "why", advice: "how")
        status.routes = [.init(kind: "Ingress", name: "default/web", backends: ["default/web:80"], outage: outage)]
        (status.forbiddenRoutes, status.risks) = (["Gateway"], [.init(node: "pi1")])
        status.rescheduling = [.init(node: "pi2", state: .stays, pod: "default/db", reason: "why")]
        (status.rescheduling![0].services, status.rescheduling![0].hasLocalData) = (["default/db"], true)
        (status.risks![0].advice, status.moreAppsDown) = ("how", 1)
        var app = NodeStatus.App(name: "Db", object: "Service default/db", service: "default/db")
        (app.reason, app.incident, app.url, app.urlByAddress, app.mark) = ("why", "node/pi2", "a", "b", "Db")
        var incident = Incident(id: "node/pi2", kind: "unreachable", title: "pi2 was unreachable", start: 1)
        (incident.node, incident.causeEnd, incident.end, incident.endedUnseen) = ("pi2", 2, 3, true)
        (incident.advice, incident.command) = ("how", "what")
        (status.apps, status.incidents) = ([app], [incident])
        status.nodes = [.init(name: "pi2", state: .down, reason: "unreachable")]
        guard
            case .success(let bytes) = StatusInterface.reply(
                to: Call("io.lbd.GetStatus"), status: { status }, history: { [] })
        else {
            Issue.record("no reply")
            return
        }
        let json = try JSONDecoder().decode(Described.JSON.self, from: Data(bytes))
        #expect(Described.mismatches(of: json, with: "GetStatus", in: types) == [])
        // The comparison finds what it is for.
        #expect(Described.mismatches(of: .object([:]), with: "LastError", in: types).count == 2)
        #expect(
            Described.mismatches(
                of: .object(["message": .integer(1), "secondsAgo": .integer(1), "more": .text("")]), with: "LastError",
                in: types
            ).count == 2)
    }

    @Test func theHistoryIsAsDescribed() throws {
        let interface = StatusInterface.info.interfaces[0]
        let types = Described.types(in: interface.description)
        var entry = HistoryEntry(.move, "pi1 answers for 192.168.2.128", time: 1_700_000_000)
        (entry.times, entry.from, entry.to, entry.reason) = (2, "pi2", "pi1", "silent")
        let status = try NodeStatus(json: NodeStatus.busyJSON)
        let reply = StatusInterface.reply(to: Call("io.lbd.GetHistory"), status: { status }, history: { [entry] })
        guard case .success(let bytes) = reply else {
            Issue.record("no reply")
            return
        }
        let json = try JSONDecoder().decode(Described.JSON.self, from: Data(bytes))
        #expect(Described.mismatches(of: json, with: "GetHistory", in: types) == [])
    }

    @Test func parametersAndOtherMethodsAreRefused() throws {
        var call = try Call(message: Array(#"{"method":"io.lbd.GetStatus","parameters":{"x":1}}"#.utf8))
        let status = try NodeStatus(json: NodeStatus.busyJSON)
        #expect(
            StatusInterface.reply(to: call, status: { status }, history: { [] }) == .failure(.invalidParameter("x")))
        call = Call("io.lbd.Other")
        #expect(
            StatusInterface.reply(to: call, status: { status }, history: { [] })
                == .failure(.methodNotImplemented("io.lbd.Other")))
    }
}

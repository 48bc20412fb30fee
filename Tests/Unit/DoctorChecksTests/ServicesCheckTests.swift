import DHCP
import KubeWatch
import Model
import TestStatus
import Testing

@testable import DoctorChecks
@testable import Reporting

@Suite struct ServicesCheckTests {
    private static let owned = #"{"address":"10.0.0.1","owner":"pi2","advertisers":[],"interfaces":[]}"#
    private static let routed = #"{"address":"10.0.1.1","advertisers":["pi2"],"interfaces":[]}"#

    private func service(_ name: String, at address: String = "", _ more: String = "") -> String {
        #"{"namespace":"a","name":"\#(name)","addresses":[\#(address)],"readyEndpoints":1\#(more)}"#
    }

    private func outage(_ kind: String, _ state: String, _ more: String = "") -> String {
        #","outage":{"kind":"\#(kind)","state":"\#(state)","cause":"why","advice":"Do:","command":"it"\#(more)}"#
    }

    private func findings(
        _ services: [String], _ more: String = #","servicesCurrent":true"#, seen: ServicesCheck.Observations = .init()
    ) throws -> [Finding] {
        let json = #"{"node":"pi1","version":"1","problems":[],"pools":[],"members":[],"gossip":[],"peers":[],"#
        let list = services.joined(separator: ",")
        return ServicesCheck.findings(try NodeStatus(json: json + #""services":[\#(list)]\#(more)}"#), seen)
    }

    @Test func unreachableServicesComeFirstWithTheirCommandOnItsOwnLine() throws {
        let found = try findings([service("up", at: Self.owned), service("down", at: "", outage("new-kind", "down"))])
        let diagnosis = Diagnosis(node: "pi1", findings: [.fine(.daemon, "runs")] + found)
        #expect(diagnosis.isWrong)
        #expect(
            diagnosis.text.split(separator: "\n")[1...5] == [
                "LoadBalancer Services", "!!   a/down is unreachable: why", "         Do:", "           it",
                "ok   1 Service has an address that a node announces",
            ])
    }

    @Test func healthyNewAndDegradedServicesRaiseNoAlarm() throws {
        let found = try findings([
            service("l2", at: Self.owned), service("bgp", at: Self.routed),
            service("new", at: "", outage("no-lease", "pending")),
            service("old", at: Self.owned, #","problem":"10.9.9.9 is in no pool""#),
        ])
        #expect(found.map(\.level) == [.hint, .hint, .fine] && found[2].what.hasPrefix("3 Services"))
    }

    @Test func theDoctorsOwnObservationsDecideWhatTheDaemonCannot() throws {
        let suspected = [service("web", at: Self.owned, outage("node-down", "suspected", #","nodes":["pi3"]"#))]
        #expect(try findings(suspected).map(\.level) == [.unknown])
        let new = [service("new", at: "", outage("no-lease", "pending"))]
        #expect(try findings(new, seen: .init(lacksDHCPServer: true)).map(\.level) == [.error])
        let silent = try findings([service("web", at: Self.owned)], seen: .init(unanswered: ["10.0.0.1"]))
        #expect(silent.map(\.level) == [.error])
    }

    @Test func theListIsBounded() throws {
        let found = try findings((1...3_000).map { service("s\($0)", at: "", outage("no-address", "down")) })
        #expect(found.count == 21 && found[20].what == "and 2980 more unreachable" && found[20].level == .error)
    }

    @Test func aStaleViewIsNotCalledHealthy() throws {
        #expect(try findings([service("web", at: Self.owned)], #","servicesCurrent":false"#).map(\.level) == [.unknown])
        #expect(ServicesCheck.findings(nil, .init()).map(\.level) == [.unknown])
    }

    @Test func withoutADaemonTheAPIServerAndARPAreEnough() throws {
        func item(_ name: String, ip: String? = nil, created: String = "1970-01-01T00:00:00Z") throws -> JSONValue {
            let ingress = ip.map { #"{"ip":"\#($0)"}"# } ?? ""
            let text = """
                {"metadata":{"namespace":"a","name":"\(name)","creationTimestamp":"\(created)"},
                "spec":{"type":"LoadBalancer","selector":{"a":"b"}},"status":{"loadBalancer":{"ingress":[\(ingress)]}}}
                """
            return try #require(JSONValue(parsing: Array(text.utf8)))
        }
        let slices = ["up", "silent"].map { name in
            EndpointSlice(
                metadata: ObjectMeta(key: ObjectKey(namespace: "a", name: name)), serviceName: name,
                endpoints: [.init(nodeName: nil)])
        }
        let items = [
            try item("up", ip: "10.0.0.1"), try item("silent", ip: "10.0.0.2"), try item("idle", ip: "10.0.0.3"),
            try item("old"), try item("new", created: "1970-01-01T00:01:35Z"),
        ]
        let listed = ServiceList.read(items, slices: EndpointSlices(slices), nowSeconds: 100)
        #expect(
            ServicesCheck.findings(listed, .init(unanswered: ["10.0.0.2"])).dropLast().map(\.what) == [
                "a/silent is unreachable: no node answers ARP or NDP for 10.0.0.2",
                "a/idle is unreachable: it has no ready endpoint", "a/old is unreachable: it has no address",
                "a/new is waiting for its address: it is only seconds old",
            ])
    }

    @Test(arguments: [(false, Finding.Level.error), (true, .unknown)])
    func aDHCPPoolNeedsAServer(hasLeases: Bool, level: Finding.Level) {
        let found = DHCPCheck.findings(
            SurveyTransport.Result(offers: [], unasked: []), names: [2: "eth0"], pooled: [], pools: [],
            leasing: .init(pool: "lan", hasLeases: hasLeases), naming: { "\($0)" })
        #expect(found.map(\.level) == [level] && found[0].what.hasPrefix("no DHCP server answered on eth0"))
    }

    @Test func theStatusDoesNotDenyAServiceThatItLists() throws {
        let json = #"""
            {"node":"pi","version":"1","problems":[],"services":[],"pools":[],"members":[],"gossip":[],"peers":[],
            "others":[{"namespace":"a","name":"b","addresses":[],"reason":"why"}]}
            """#
        let text = StatusTable.text(of: try NodeStatus(json: json))
        #expect(text.contains("a/b") && !text.contains("No LoadBalancer Service"))
    }
}

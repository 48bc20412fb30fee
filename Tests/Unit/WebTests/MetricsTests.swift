import KubeWatch
import TestStatus
import Testing
import Wire

@testable import ARP
@testable import Model
@testable import Reporting
@testable import Web

/// What Prometheus is told.
@Suite struct MetricsTests {
    private static func figures() throws -> Figures {
        var figures = Figures(status: try NodeStatus(json: NodeStatus.busyJSON))
        var tally = Tally()
        (tally.requests, tally.replies, tally.gratuitous) = (7, 6, 10)
        if let address = IPAddress("192.168.2.128") { figures.tallies = [address: tally] }
        figures.pools = [
            ("home", PoolStatus(assignedIPv4: 2, assignedIPv6: 0, availableIPv4: 126, availableIPv6: 0)),
            ("six \"a\\b\"", PoolStatus(assignedIPv4: 0, assignedIPv6: 1, availableIPv4: 0, availableIPv6: .max)),
        ]
        figures.isConfigured = true
        return figures
    }

    private func lines(_ figures: Figures) -> [String] { figures.text.split(separator: "\n").map(String.init) }

    /// MetalLB's dashboards and alerts ask for these names and labels.
    @Test(arguments: [
        #"metallb_allocator_addresses_total{pool="home"} 128"#,
        #"metallb_allocator_addresses_in_use_total{pool="home"} 2"#,
        #"metallb_allocator_ipv6_addresses_in_use_total{pool="six \"a\\b\""} 1"#,
        #"metallb_allocator_ipv6_addresses_total{pool="six \"a\\b\""} 9.223372036854776e+18"#,
        #"metallb_k8s_client_config_loaded_bool 1"#,
        #"metallb_k8s_client_config_stale_bool 0"#,
        #"metallb_speaker_announced{service="kube-verify/web",protocol="layer2",node="gooseberry",ip="192.168.2.128"} 1"#,
        #"metallb_layer2_requests_received{ip="192.168.2.128"} 7"#,
        #"metallb_layer2_responses_sent{ip="192.168.2.128"} 6"#,
        #"metallb_layer2_gratuitous_sent{ip="192.168.2.128"} 10"#,
        #"metallb_bgp_session_up{peer="192.168.2.1:179"} 1"#,
        #"metallb_bgp_session_up{peer="[fd00::1]:179"} 0"#,
        #"metallb_bgp_announced_prefixes_total{peer="192.168.2.1:179"} 3"#,
        #"metallb_bgp_pending_prefixes_total{peer="192.168.2.1:179"} 4"#,
    ])
    func whatMetalLBTellsIsTold(line: String) throws {
        #expect(lines(try Self.figures()).contains(line))
    }

    @Test func takeoversAreCountedWithTheirSilence() throws {
        var figures = try Self.figures()
        let address = try #require(IPAddress("192.168.2.128"))
        let move = Move(
            addresses: [address], services: [], from: "raspberry", to: "gooseberry", reason: .silent, at: .zero,
            silence: .milliseconds(214))
        figures.counts.countTakeover(move, at: "gooseberry")
        figures.counts.countTakeover(move, at: "blackberry")
        let lines = lines(figures)
        #expect(lines.contains(#"lbd_takeovers_total{reason="silent"} 1"#))
        #expect(lines.contains(#"lbd_takeovers_total{reason="stopped"} 0"#))
        #expect(lines.contains(#"lbd_takeover_duration_seconds_bucket{le="0.2"} 0"#))
        #expect(lines.contains(#"lbd_takeover_duration_seconds_bucket{le="0.25"} 1"#))
        #expect(lines.contains(#"lbd_takeover_duration_seconds_bucket{le="+Inf"} 1"#))
        #expect(lines.contains("lbd_takeover_duration_seconds_sum 0.214"))
        #expect(lines.contains("lbd_takeover_duration_seconds_count 1"))
    }

    /// Sums over all nodes are right only if one of them tells a pool's figures.
    @Test func poolsAreToldByTheLeaderAlone() throws {
        var figures = try Self.figures()
        figures.pools = []
        #expect(!figures.text.contains("metallb_allocator"))
        #expect(!figures.text.contains("lbd_services "))
        figures.status.leader = figures.status.node
        #expect(lines(figures).contains("lbd_services 3"))
        #expect(lines(figures).contains("lbd_services_without_address 1"))
    }

    @Test func aSuppressedAppOrNodeIsStillDown() throws {
        var figures = try Self.figures()
        var (app, node) = (
            NodeStatus.App(name: "A", object: ""), NodeStatus.NodeHealth(name: "pi", state: .down, reason: nil)
        )
        (app.state, app.suppression, node.suppression) = (.down, .starting, .maintenance)
        (figures.status.apps, figures.status.nodes) = ([app, .init(name: "B", object: "")], [node])
        #expect(
            lines(figures).filter { $0.hasPrefix("lbd_app_") || $0.hasPrefix("lbd_node_") } == [
                #"lbd_app_up{app="A"} 0"#, #"lbd_app_up{app="B"} 1"#,
                #"lbd_app_suppressed{app="A",reason="starting"} 1"#, #"lbd_node_up{node="pi"} 0"#,
                #"lbd_node_suppressed{node="pi",reason="maintenance"} 1"#, #"lbd_node_info{node="gooseberry"} 1"#,
            ])
    }

    @Test func whatIsDroppedIsCounted() throws {
        var figures = try Self.figures()
        figures.dropped = ["arp": 3]
        #expect(lines(figures).contains(#"lbd_dropped_total{protocol="arp"} 3"#))
    }

    @Test func theNumberOfTimeSeriesIsBounded() throws {
        var figures = try Self.figures()
        for number in 0..<5_000 {
            figures.tallies[.v4(IPv4Address(rawValue: 0x0A00_0000 + UInt32(number)))] = Tally()
        }
        #expect(lines(figures).count { $0.hasPrefix("metallb_layer2_responses_sent{") } == Figures.addressLimit)
        #expect(lines(figures).contains("lbd_answered_addresses 5001"))
    }
}

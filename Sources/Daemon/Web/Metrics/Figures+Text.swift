import ARP
import KubeWatch
import Model
import Reporting
import Wire

/// The figures for Prometheus. Those that MetalLB has too have its names and labels, so that its dashboards and alerts
/// go on working; those of lbd alone begin with `lbd_`.
extension Figures {
    private typealias Sample = (labels: [MetricsText.Label], value: Double)

    /// The text that `/metrics` answers with.
    var text: String {
        var metrics = MetricsText()
        addHealth(to: &metrics)
        addPools(to: &metrics)
        addCluster(to: &metrics)
        addAddresses(to: &metrics)
        addShares(to: &metrics)
        addBypasses(to: &metrics)
        addRouters(to: &metrics)
        addOwnership(to: &metrics)
        addProcess(to: &metrics)
        return metrics.text
    }

    private func addHealth(to metrics: inout MetricsText) {
        func samples(_ label: String, _ all: [(name: String, state: NodeStatus.Health)]) -> [Sample] {
            all.filter { $0.state != .unknown }.map { ([(label, $0.name)], $0.state == .up ? 1 : 0) }
        }
        func reasons(_ label: String, _ all: [(name: String, reason: NodeStatus.Suppression?)]) -> [Sample] {
            all.compactMap { name, reason in reason.map { ([(label, name), ("reason", $0.rawValue)], 1) } }
        }
        let apps: [NodeStatus.App] = status.distinctApps
        metrics.add(
            "lbd_app_up", .gauge, "1 if the app is up and 0 if it is down; absent while that is not known.",
            samples("app", apps.map { ($0.name, $0.state) }))
        metrics.add(
            "lbd_app_suppressed", .gauge, "1 for each app that raises no alarm: starting, maintenance or unmonitored.",
            reasons("app", apps.map { ($0.name, $0.suppression) }))
        metrics.add(
            "lbd_node_up", .gauge, "1 if the node is up and 0 if it is down; absent while that is not known.",
            samples("node", (status.nodes ?? []).map { ($0.name, $0.state) }))
        metrics.add(
            "lbd_node_suppressed", .gauge, "1 for each node that raises no alarm: starting or maintenance.",
            reasons("node", (status.nodes ?? []).map { ($0.name, $0.suppression) }))
        metrics.add("lbd_node_info", .gauge, "The name of this node, as a label.", [([("node", status.node)], 1)])
        metrics.add("lbd_incidents", .gauge, "Incidents that are not over.", Double(status.incidents?.count ?? 0))
    }

    private func addPools(to metrics: inout MetricsText) {
        // Summed as Doubles: the number of free IPv6 addresses may be `Int.max`.
        func add(_ part: String, _ help: String, _ parts: (PoolStatus) -> [Int]) {
            metrics.add(
                "metallb_allocator_\(part)_total", .untyped, help,
                pools.map { ([("pool", $0.name)], parts($0.status).reduce(0.0) { $0 + Double($1) }) })
        }
        add("addresses", "Usable addresses in the pool.") {
            [$0.assignedIPv4, $0.assignedIPv6, $0.availableIPv4, $0.availableIPv6]
        }
        add("ipv4_addresses", "Usable IPv4 addresses in the pool.") { [$0.assignedIPv4, $0.availableIPv4] }
        add("ipv6_addresses", "Usable IPv6 addresses in the pool.") { [$0.assignedIPv6, $0.availableIPv6] }
        add("addresses_in_use", "Addresses assigned to Services.") { [$0.assignedIPv4, $0.assignedIPv6] }
        add("ipv4_addresses_in_use", "IPv4 addresses assigned to Services.") { [$0.assignedIPv4] }
        add("ipv6_addresses_in_use", "IPv6 addresses assigned to Services.") { [$0.assignedIPv6] }
    }

    private func addCluster(to metrics: inout MetricsText) {
        guard status.cluster ?? true else { return }
        metrics.add(
            "metallb_k8s_client_updates_total", .counter, "Kubernetes object updates processed.",
            Double(counts.updates))
        metrics.add(
            "metallb_k8s_client_update_errors_total", .counter, "Writes that the API server refused or did not answer.",
            Double(counts.failedWrites))
        metrics.add(
            "metallb_k8s_client_config_loaded_bool", .gauge, "1 if a pool configuration is loaded.",
            isConfigured ? 1 : 0)
        metrics.add(
            "metallb_k8s_client_config_stale_bool", .gauge, "1 if the latest pool configuration was rejected.",
            isStale ? 1 : 0)
        metrics.add("lbd_api_write_duration_seconds", "Latency of writes to the API server.", counts.writes)
        metrics.add(
            "lbd_reschedule_actions_total", .counter, "Taints added, taints removed and pods evicted by this node.",
            rescheduling.sorted { $0.key < $1.key }.map { ([("action", $0.key)], Double($0.value)) })
    }

    private func addAddresses(to metrics: inout MetricsText) {
        var announced: [Sample] = []
        for service in status.services {
            for address in service.addresses where address.announcedSeconds != nil {
                let isRouted = address.advertisers.contains(status.node)
                let labels: [MetricsText.Label] = [
                    ("service", "\(service.namespace)/\(service.name)"), ("protocol", isRouted ? "bgp" : "layer2"),
                    ("node", status.node), ("ip", address.address),
                ]
                announced.append((labels, 1))
            }
        }
        metrics.add(
            "metallb_speaker_announced", .gauge, "1 for each address of a Service that this node announces.",
            Array(announced.prefix(Self.addressLimit)))
        let counted = tallies.sorted { $0.key < $1.key }.prefix(Self.addressLimit)
        func add(_ part: String, _ help: String, _ value: (Tally) -> UInt64) {
            metrics.add(
                "metallb_layer2_\(part)", .untyped, help,
                counted.map { ([("ip", $0.key.description)], Double(value($0.value))) })
        }
        add("requests_received", "ARP and NDP requests received for the address.") { $0.requests }
        add("responses_sent", "ARP and NDP replies sent for the address.") { $0.replies }
        add("gratuitous_sent", "Gratuitous ARP and unsolicited NDP packets sent for the address.") { $0.gratuitous }
    }

    private func addShares(to metrics: inout MetricsText) {
        var carried: [String: Int] = [:]
        for address in status.services.lazy.flatMap(\.addresses) {
            carried[address.address] = address.carriers?.first { $0.node == status.node }?.clients
        }
        metrics.add(
            "lbd_carried_clients", .gauge, "Clients of an address with lbd.io/share that this node serves.",
            carried.sorted { $0.key < $1.key }.prefix(Self.addressLimit).map { ([("ip", $0.key)], Double($0.value)) })
    }

    private func addBypasses(to metrics: inout MetricsText) {
        metrics.add(
            "lbd_bypass", .gauge, "1 for each Service with endpoints on a failed node.",
            (status.bypasses ?? []).prefix(Self.addressLimit).map {
                ([("service", $0.service), ("node", $0.node), ("state", $0.state)], 1)
            })
    }

    private func addRouters(to metrics: inout MetricsText) {
        func add(_ part: String, _ kind: MetricsText.Kind, _ help: String, _ value: (NodeStatus.Peer) -> Double) {
            metrics.add(
                "metallb_bgp_\(part)", kind, help,
                status.peers.map { ([("peer", $0.place)], value($0)) })
        }
        add("session_up", .gauge, "1 if the BGP session is established.") { $0.state == "Established" ? 1 : 0 }
        add("announced_prefixes_total", .untyped, "Routes advertised to the BGP peer.") { Double($0.announced) }
        add("pending_prefixes_total", .untyped, "Routes that should be advertised to the BGP peer.") {
            Double($0.wanted)
        }
        metrics.add(
            "metallb_bgp_updates_total", .counter, "UPDATE messages sent.",
            bgpUpdates.sorted { $0.key < $1.key }.map { ([("peer", $0.key.description)], Double($0.value)) })
        let watched = status.peers.filter { $0.bfd != nil }
        metrics.add(
            "lbd_bfd_session_up", .gauge, "1 if the BFD session is up.",
            watched.map { ([("peer", $0.place)], $0.bfd == "Up" ? 1 : 0) })
    }

    private func addOwnership(to metrics: inout MetricsText) {
        metrics.add("lbd_problems", .gauge, "Problems that lbd status lists.", Double(status.problems.count))
        metrics.add(
            "lbd_answered_addresses", .gauge, "Addresses that this node announces by ARP or NDP.",
            Double(tallies.count))
        if status.leader == status.node {
            let addresses = status.services.flatMap(\.addresses)
            metrics.add(
                "lbd_services", .gauge, "Services of type LoadBalancer that lbd serves; reported only by the leader.",
                Double(status.services.count))
            metrics.add(
                "lbd_services_without_address", .gauge, "Services without an address; reported only by the leader.",
                Double(status.services.count { $0.addresses.isEmpty }))
            metrics.add(
                "lbd_unanswered_addresses", .gauge,
                "Service addresses that no node announces; reported only by the leader.",
                Double(addresses.count { $0.owner == nil && $0.advertisers.isEmpty }))
            metrics.add(
                "lbd_contested_addresses", .gauge, "Pool addresses that other hosts use; reported only by the leader.",
                Double(status.pools.reduce(0) { $0 + $1.conflicts.count }))
        }
        metrics.add(
            "lbd_nodes_alive", .gauge, "Nodes whose lbd is alive, as seen from this node.",
            Double(status.members.count { $0.isAlive }))
        metrics.add(
            "lbd_takeovers_total", .counter, "Addresses that this node took over from another one, by reason.",
            Move.Reason.allCases.filter { $0 != .new && $0 != .unneeded }.map {
                ([("reason", $0.rawValue)], Double(counts.takeovers[$0] ?? 0))
            })
        metrics.add(
            "lbd_takeover_duration_seconds",
            "Time from the previous owner's last heartbeat to the failover to this node.", counts.silences)
        metrics.add(
            "lbd_beats_missed_total", .counter, "Times that two consecutive heartbeats from another node were missed.",
            Double(missedHeartbeats))
        metrics.add(
            "lbd_address_conflicts_total", .counter,
            "ARP and NDP packets in which another host claimed an address that this node announces.", Double(conflicts))
        metrics.add(
            "lbd_host_address_check_passes", .gauge,
            "1 if this node's health check for the hostAddresses entry passes.",
            (status.hostAddresses ?? []).flatMap { host in
                host.checks.filter { $0.node == status.node }.map {
                    ([("ip", host.address.address)], $0.result == "passes" ? 1 : 0)
                }
            })
    }

    private func addProcess(to metrics: inout MetricsText) {
        metrics.add("lbd_build_info", .gauge, "The version, as a label.", [([("version", status.version)], 1)])
        metrics.add(
            "lbd_dropped_total", .counter, "Packets, messages and objects that were dropped as invalid.",
            dropped.sorted { $0.key < $1.key }.map { ([("protocol", $0.key)], Double($0.value)) })
        metrics.add(
            "lbd_memory_anonymous_bytes", .gauge, "Anonymous memory of the process, which excludes code and libraries.",
            Double(usage.anonymousBytes))
        metrics.add(
            "process_resident_memory_bytes", .gauge, "Resident memory size in bytes.", Double(usage.residentBytes))
        metrics.add(
            "process_cpu_seconds_total", .counter, "Total user and system CPU time spent in seconds.",
            usage.processorSeconds)
        metrics.add(
            "process_start_time_seconds", .gauge, "Start time of the process since unix epoch in seconds.",
            Double(counts.startedAt))
    }
}

extension NodeStatus.Peer {
    /// Where the router listens, as MetalLB names it: `ADDRESS:PORT`.
    fileprivate var place: String {
        IPAddress(address).map { "\(SocketAddress($0, port: UInt16(clamping: port)))" } ?? address
    }
}

import Model
import Wire

/// What `lbd status --all` prints for people: plain text of at most 100 columns, where the names allow.
package enum StatusTable {
    /// The whole text. `describing` describes the device that has a MAC address.
    package static func text(of status: NodeStatus, describing: (MACAddress) -> String = { $0.description }) -> String {
        let parts = [
            head(status), StatusSummary.incidents(status, limit: .max, width: 100), problems(status),
            hostAddresses(status), services(status), placement(status), bypasses(status), rescheduling(status),
            shares(status),
            names(status), others(status), forwards(status), pools(status, describing),
            routes(status), nodes(status), peers(status), lastError(status),
        ]
        return parts.filter { !$0.isEmpty }.map { $0.joined(separator: "\n") }.joined(separator: "\n\n")
    }

    static func head(_ status: NodeStatus) -> [String] {
        // All other lines come from `TextTable`, which makes them printable.
        ([title(status)] + (status.page.map { ["Status page: \($0)"] } ?? [])).map { printable($0) }
    }

    private static func title(_ status: NodeStatus) -> String {
        guard status.cluster ?? true else { return "lbd \(status.version) on \(status.node); without Kubernetes" }
        // A Lease outlives its node for some seconds, and without the API server there are no Leases.
        let nodes: [NodeStatus.NodeHealth] = status.nodes ?? []
        let missing = Set<String>(nodes.filter { $0.state != .up && $0.name != status.node }.map(\.name))
        let others: [String] = status.members.isEmpty ? nodes.map(\.name) : status.members.filter(\.isAlive).map(\.name)
        let all: Set<String> = missing.union(others).union(status.members.map(\.name))
        let leader = status.leader.flatMap { missing.contains($0) ? nil : "leader \($0)" } ?? "no leader"
        return "lbd \(status.version) on \(status.node); \(leader); "
            + "\(Set(others).subtracting(missing).count) of \(Words.count(all.count, "node")) alive"
    }

    private static func problems(_ status: NodeStatus) -> [String] {
        status.problems.flatMap { TextTable.wrapped("Problem: \($0)") }
            + (status.trafficWarnings ?? []).flatMap { TextTable.wrapped("Warning: \($0)") }
    }

    private static func placement(_ status: NodeStatus) -> [String] {
        status.placement.map { ["\(Words.count($0.addresses.count, "address")) placed (\($0.mode))"] } ?? []
    }

    static func hostAddresses(_ status: NodeStatus) -> [String] {
        guard let hosts = status.hostAddresses else { return [] }
        var table = TextTable(titles: ["HOST ADDRESS", "OWNER", "CHECK"])
        for host in hosts {
            let cells = [
                [host.address.address], [place(of: host.address)], host.checks.map { "\($0.node): \($0.result)" },
            ]
            let reason = host.checks.lazy.compactMap { check in check.reason.map { "\(check.node): \($0)" } }.first
            table.rows.append(.init(cells: cells, remark: reason))
        }
        return table.lines
    }

    /// Why there is no table of Services; nil if there is one.
    static func lackOfServices(_ status: NodeStatus) -> [String]? {
        guard status.cluster ?? true else { return [] }
        guard status.services.isEmpty else { return nil }
        if status.others != nil { return ["lbd serves no Service: it leaves those below to other load balancers."] }
        return [status.servicesCurrent == false ? "No LoadBalancer Service is known yet." : "No LoadBalancer Services."]
    }

    private static func services(_ status: NodeStatus) -> [String] {
        if let lines = lackOfServices(status) { return lines }
        var table = TextTable(titles: ["SERVICE", "ADDRESS", "OWNER", "ENDPOINTS"], rightAligned: ["ENDPOINTS"])
        for service in status.services {
            let addresses = service.addresses
            let cells = [
                ["\(service.namespace)/\(service.name)"], addresses.isEmpty ? ["none"] : addresses.map(\.address),
                addresses.map(place), ["\(service.readyEndpoints)"],
            ]
            table.rows.append(.init(cells: cells, remark: service.problem ?? service.outage?.cause))
        }
        return table.lines
    }

    private static func routes(_ status: NodeStatus) -> [String] {
        guard let routes = status.routes else { return [] }
        var table = TextTable(titles: ["ROUTE", "APP", "BACKEND"])
        let names = status.appNames
        for route in routes {
            let cells = [[route.title], Words.distinct(names[route.title] ?? []), route.backends]
            table.rows.append(.init(cells: cells, remark: route.outage?.cause))
        }
        return table.lines
    }

    private static func bypasses(_ status: NodeStatus) -> [String] {
        guard let bypasses = status.bypasses else { return [] }
        var table = TextTable(titles: ["SERVICE", "FAILED NODE", "CAUSE", "BYPASS", "AGE"], rightAligned: ["AGE"])
        for entry in bypasses {
            let cells = [entry.service, entry.node, entry.cause, entry.state, age(entry.seconds)]
            table.rows.append(.init(cells: cells.map { [$0] }, remark: entry.reason))
        }
        return table.lines
    }

    private static func rescheduling(_ status: NodeStatus) -> [String] {
        (status.rescheduling ?? []).flatMap { TextTable.wrapped("Rescheduling: \($0.sentence)") }
    }

    static func forwards(_ status: NodeStatus) -> [String] {
        guard let forwards = status.forwards else { return [] }
        var table = TextTable(titles: ["SERVICE", "ROUTER PORT", "STATE", "PUBLIC ADDRESS", "TARGET", "VIA"])
        for entry in forwards {
            let cells = [entry.service, entry.port, entry.state, entry.externalAddress, entry.target, entry.via]
            table.rows.append(.init(cells: cells.map { [$0 ?? "-"] }, remark: entry.reason))
        }
        return table.lines
    }

    private static func shares(_ status: NodeStatus) -> [String] {
        var table = TextTable(titles: ["SHARED ADDRESS", "NODE", "CLIENTS"], rightAligned: ["CLIENTS"])
        var listed: Set<String> = []
        for address in status.services.lazy.flatMap(\.addresses) {
            guard let carriers = address.carriers, listed.insert(address.address).inserted else { continue }
            let (nodes, counts) = (carriers.map(\.node), carriers.map { "\($0.clients)" })
            table.rows.append(.init(cells: [[address.address], nodes, counts]))
        }
        return table.rows.isEmpty ? [] : table.lines
    }

    private static func names(_ status: NodeStatus) -> [String] {
        var table = TextTable(titles: ["NAME", "SERVICE"])
        for service in status.services {
            let key = "\(service.namespace)/\(service.name)"
            table.rows += (service.names ?? []).map { .init(cells: [[$0], [key]]) }
        }
        let notes = status.allNotes.flatMap { TextTable.wrapped("Note: \($0)") }
        return (table.rows.isEmpty ? [] : table.lines) + notes
    }

    static func others(_ status: NodeStatus) -> [String] {
        guard let others = status.others else { return [] }
        var table = TextTable(titles: ["NOT SERVED BY LBD", "ADDRESS"])
        for service in others {
            let cells = [
                ["\(service.namespace)/\(service.name)"],
                service.addresses.isEmpty ? ["none"] : service.addresses,
            ]
            table.rows.append(.init(cells: cells, remark: service.reason))
        }
        return table.lines
    }

    /// The node that serves an address, or how many do.
    static func owner(of address: Overview.Address) -> String {
        let nodes = address.owner.map { [$0] } ?? address.advertisers
        return nodes.count > 1 ? "\(nodes.count) nodes" : nodes.first ?? "none"
    }

    /// The owner. Only this node knows on which interfaces it announces an address, and for how long.
    private static func place(of address: Overview.Address) -> String {
        let known = address.interfaces + (address.announcedSeconds.map { [age($0)] } ?? [])
        return owner(of: address) + (known.isEmpty ? "" : " (\(known.joined(separator: ", ")))")
    }

    private static func pools(_ status: NodeStatus, _ describing: (MACAddress) -> String) -> [String] {
        guard !status.pools.isEmpty else { return [] }
        var table = TextTable(
            titles: ["POOL", "PROTOCOL", "USED", "FREE", "ADDRESSES"], rightAligned: ["USED", "FREE"])
        for pool in status.pools {
            let conflicts = pool.conflicts.map { conflict in
                let station = MACAddress(conflict.station).map(describing) ?? conflict.station
                return "\(conflict.address) (\(station))"
            }
            let remarks =
                (pool.autoAssign ? [] : ["only for Services that request it"])
                + (conflicts.isEmpty ? [] : ["other hosts use \(conflicts.joined(separator: ", "))"])
            let remark = remarks.isEmpty ? nil : remarks.joined(separator: "; ")
            // Only the router knows how many are free, and the Services' own are listed above.
            let isLeased = pool.addresses.first == "dhcp"
            let addresses = isLeased ? pool.addresses.filter { $0 == "dhcp" || $0.contains(":") } : pool.addresses
            let cells = [
                [pool.name], [pool.protocol], ["\(pool.used)"], [isLeased ? "" : many(pool.free)], addresses,
            ]
            table.rows.append(.init(cells: cells, remark: remark))
        }
        return table.lines
    }

    /// The nodes, and the other members of the gossip.
    private static func nodes(_ status: NodeStatus) -> [String] {
        let names = Set((status.nodes ?? []).map(\.name) + status.members.map(\.name) + status.gossip.map(\.name))
        // Not every cluster has kube-proxy.
        let hasKubeProxy = status.members.contains { $0.kubeProxy != nil }
        let titles = ["NODE", "STATE", "GOSSIP"] + (hasKubeProxy ? ["KUBE-PROXY"] : []) + ["ADDRESSES"]
        var table = TextTable(titles: titles)
        for name in names.sorted() {
            let (member, peer) = (status.members.first { $0.name == name }, status.gossip.first { $0.name == name })
            let state =
                status.nodes?.first { $0.name == name }.map { $0.reason ?? $0.state.rawValue }
                ?? member.map { $0.isAlive ? "alive" : "dead" } ?? "no node"
            let gossip = peer.map { "\($0.status) for \(age($0.seconds))" } ?? (name == status.node ? "this node" : "-")
            let isUnreached = status.gossipTraffic?.unreached?.contains(name) ?? false
            let remarks = [
                member?.problem,
                peer?.stretch.map { "slow, or its link loses packets: its timeout is \($0) times the default" },
                isUnreached ? "this node's multicast does not reach it: see lbd doctor" : nil,
            ].compactMap { $0 }
            let cells: [[String]] =
                [[name], [state], [gossip]] + (hasKubeProxy ? [[member?.kubeProxy ?? "-"]] : [])
                + [member?.addresses ?? peer.map { [$0.address] } ?? []]
            table.rows.append(.init(cells: cells, remark: remarks.isEmpty ? nil : remarks.joined(separator: "; ")))
        }
        return names.isEmpty ? [] : table.lines
    }

    private static func peers(_ status: NodeStatus) -> [String] {
        guard !status.peers.isEmpty else { return [] }
        var table = TextTable(
            titles: ["ROUTER", "AS", "BGP", "BFD", "AGE", "ROUTES"], rightAligned: ["AS", "AGE", "ROUTES"])
        for peer in status.peers {
            // Without capabilities there is no session, and the last error says why.
            let remark = peer.capabilities.isEmpty ? peer.lastError : peer.capabilities.joined(separator: ", ")
            let cells = [
                [peer.address], ["\(peer.asn)"], [peer.state], [peer.bfd ?? ""],
                [age(peer.seconds)],
                ["\(peer.announced)/\(peer.wanted)"],
            ]
            table.rows.append(.init(cells: cells, remark: remark))
        }
        return table.lines
    }

    private static func lastError(_ status: NodeStatus) -> [String] {
        // An error that is still a problem is in the list above.
        let shown = status.problems + (status.trafficWarnings ?? [])
        guard let error = status.lastError, !shown.contains(error.message) else { return [] }
        return TextTable.wrapped("Last error, \(age(error.secondsAgo)) ago: \(error.message)")
    }

    /// A time span in its largest unit, rounded down.
    package static func age(_ seconds: Int) -> String {
        switch seconds {
        case ..<120: "\(seconds) s"
        case ..<7_200: "\(seconds / 60) min"
        case ..<172_800: "\(seconds / 3_600) h"
        default: "\(seconds / 86_400) d"
        }
    }

    /// The number, unless it is too long to be read.
    private static func many(_ number: Int) -> String {
        number < 1_000_000_000 ? "\(number)" : "> 10^9"
    }
}

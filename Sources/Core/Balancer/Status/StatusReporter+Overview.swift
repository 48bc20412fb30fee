import Allocation
import KubeWatch
import Layer2
import Membership
import Wire

/// The overview that `lbd status` shows.
extension StatusReporter {
    /// `waitingSince` has the Services without an address, and `loads` the number of clients of each share node.
    func overview(
        _ api: APIClient, waitingSince: [ObjectKey: Instant], loads: [IPAddress: [MACAddress: Int]], at now: Instant,
        including isIncluded: (Overview.Service) -> Bool
    ) -> Overview {
        let waitTime = { (key: ObjectKey) in waitingSince[key]?.duration(to: now) }
        let services =
            state.lifecycle.isOffline
            ? lastKnownServiceOverviews(at: now).filter(isIncluded)
            : allocation.compactMapAssignmentStatuses(waitTime: waitTime, state, nodes, at: now) {
                let service = serviceOverview($0, loads: loads, at: now)
                return isIncluded(service) ? service : nil
            }
        return Overview(
            leader: allocation.leader, hostAddresses: hostAddressOverviews(at: now), services: services,
            others: allocation.ignoredServiceOverviews(waitTime: waitTime, state), pools: allocation.poolOverviews,
            members: nodes.leaseMembersOverview(of: state.cluster), gossip: nodes.gossipOverview(at: now),
            problems: StatusLine.listProblems(state, api, nodes, allocation, layer2, bgp),
            isCurrent: nodes.isViewCurrent(state))
    }

    private func serviceOverview(
        _ one: AssignmentStatus, loads: [IPAddress: [MACAddress: Int]], at now: Instant
    ) -> Overview.Service {
        let (service, key, held) = (one.service, one.service.metadata.key, one.service.ingressAddresses)
        let addresses = held.map { addressOverview($0, loads: loads[$0] ?? [:], at: now) }
        let host = held.first.map { $0.family == .ipv6 ? "[\($0)]" : "\($0)" }
        let links = host.flatMap { service.webPort?.url(at: $0) }.map { [Overview.Link(title: key.name, url: $0)] }
        let unannounced = announcementOutage(of: one, at: addresses)
        let isUnassigned = one.assigned.addresses.isEmpty && one.problem != nil
        let outage = isUnassigned ? one.outage : unannounced ?? outageFromDefectiveOwner(of: addresses)
        return Overview.Service(
            namespace: key.namespace, name: key.name, addresses: addresses,
            readyEndpoints: state.cluster.servingEndpointCount(of: key),
            problem: one.problem ?? unannounced?.cause ?? firstOwnerOrShareProblem(of: one, at: addresses)
                ?? one.warning,
            links: links, outage: state.lifecycle.isCurrent && !service.isBeingDeleted ? outage : nil)
    }

    func addressOverview(_ address: IPAddress, loads: [MACAddress: Int] = [:], at now: Instant) -> Overview.Address {
        let since = layer2.announcementStart(of: address) ?? bgp.table.announcedSince[address]
        return Overview.Address(
            address: address.description, owner: layer2Owner(of: address), advertisers: advertisingNodes(for: address),
            interfaces: (layer2.announcements[address]?.interfaces ?? []).compactMap(state.networks.interfaceName)
                .sorted(), announcedSeconds: since.map { Int($0.duration(to: now).components.seconds) },
            carriers: layer2.shareNodeOverviews(of: address, loads: loads, nodes))
    }

    private func lastKnownServiceOverviews(at now: Instant) -> [Overview.Service] {
        var addresses: [ObjectKey: [IPAddress]] = [:]
        for (address, keys) in state.lastKnown.remembered {
            for key in keys { addresses[key, default: []].append(address) }
        }
        return addresses.sorted { $0.key < $1.key }.map { key, addresses in
            let isWithdrawn = addresses.contains(where: layer2.isWithdrawn)
            return Overview.Service(
                namespace: key.namespace, name: key.name,
                addresses: addresses.sorted().map { addressOverview($0, at: now) }, readyEndpoints: 0,
                problem: isWithdrawn ? UnservedReason.addressConflict.description : nil)
        }
    }

    private func hostAddressOverviews(at now: Instant) -> [Overview.HostAddress] {
        state.hostAddresses.all.map { address in
            var checks = nodes.table.heardAttributes.compactMap { name, attributes in
                attributes.hostAddresses[address].map { Overview.Check(node: name, result: $0.rawValue) }
            }
            if let own = state.hostAddresses.checkVerdicts[address] {
                let reason = state.hostAddresses.checkResult(for: address)?.reason
                checks.append(Overview.Check(node: state.nodeName, result: own.rawValue, reason: reason))
            }
            return Overview.HostAddress(
                address: addressOverview(address, at: now), checks: checks.sorted { $0.node < $1.node })
        }
    }

    // MARK: Problems

    /// The first address of the Service that clients cannot reach, as an outage.
    private func announcementOutage(of one: AssignmentStatus, at addresses: [Overview.Address])
        -> Overview.Outage?
    {
        let assigned = one.assigned
        let needed = (assigned.current.isEmpty ? assigned.former : assigned.current).map(\.description)
        for shown in addresses where needed.contains(shown.address) {
            guard let reason = unservedReason(of: one.service, at: shown) else { continue }
            let prefix = assigned.addresses.count > 1 ? "\(shown.address): " : ""
            return outage(of: one.service, reason, cause: prefix + reason.description)
        }
        return nil
    }

    /// The outage of a Service whose owner may not pass its traffic on, and keeps the address for lack of another.
    private func outageFromDefectiveOwner(of addresses: [Overview.Address]) -> Overview.Outage? {
        for case let owner? in addresses.lazy.map(\.owner) {
            guard let defect = nodes.table.live[owner]?.defect, !defect.canServeOwnPods else { continue }
            return .init(
                .notAnnounced, .suspected, cause: "node \"\(owner)\" announces its address, but \(defect)",
                advice: "Run this on that node:", command: "sudo lbd doctor")
        }
        return nil
    }

    /// The first problem with the announcement of one of these addresses. A lazy search would copy this whole value for
    /// each Service.
    private func firstOwnerOrShareProblem(of one: AssignmentStatus, at addresses: [Overview.Address]) -> String? {
        for address in addresses {
            if let problem = ownerOrShareProblem(of: one, at: address) { return problem }
        }
        return nil
    }

    /// What is wrong with the node that announces `shown`, an address of the Service, or with its share.
    private func ownerOrShareProblem(of one: AssignmentStatus, at shown: Overview.Address) -> String? {
        let held = one.assigned.addresses
        guard let address = held.first(where: { $0.description == shown.address }) else { return nil }
        var problem = layer2.shareRefusalReason(at: address)
        // A node whose kube-proxy is unhealthy is a candidate only if the others' are too, or if it has all the pods.
        if let owner = shown.owner, let defect = nodes.table.live[owner]?.defect {
            problem = "\"\(owner)\" keeps the address, since no eligible node is better off: \(defect)"
        } else if let owner = shown.owner, nodes.hasKubeProxy, nodes.table.live[owner]?.kubeProxy == .silent,
            layer2.candidates(for: address, state, nodes, allocation)?.nodes.contains(where: { $0.name == owner })
                == true
        {
            problem =
                "kube-proxy is unhealthy on \"\(owner)\", which keeps the address, since no eligible node is better "
                + "off: check that k3s or kube-proxy runs there"
        }
        return held.count > 1 ? problem.map { "\(address): \($0)" } : problem
    }
}

public import KubeWatch
import Wire

/// What the leader writes about MetalLB's custom resources, for people to see with `kubectl get`.
extension Instance {
    /// Writes what has changed, if that is due.
    mutating func writeResourceStatuses(in turn: inout Turn) {
        guard !knowledge.isLeaving, allocator.leadership.holdsLease, pools.resourcesNamespace != nil else {
            if api.resourceStatuses.isActive { api.resourceStatuses.end() }
            return
        }
        if !api.resourceStatuses.isActive {
            api.resourceStatuses.begin(with: cluster.services.keys.sorted(), at: turn.now)
            for kind in Kind.announcements where !cluster.isListed(kind) {
                api.outbox.send(.relist(kind), for: .firstList, in: &turn)
            }
        }
        guard api.resourceStatuses.isDue(at: turn.now), api.outbox.statusCount == 0 else { return }
        guard !api.resourceStatuses.write(resourcePoolStatuses, through: &api.outbox, in: &turn) else { return }
        let kinds = Kind.announcements.filter(cluster.isLive)
        for _ in 0..<ResourceStatuses.comparisonLimit {
            guard let key = api.resourceStatuses.takeNext() else { return }
            let wanted = announcements(of: key).filter { kinds.contains($0.kind) }
            api.resourceStatuses.write(wanted, for: key, through: &api.outbox, in: &turn)
        }
    }

    /// How full the IPAddressPools are; none while MetalLB's controller gives the addresses, and writes this itself.
    private var resourcePoolStatuses: [(key: ObjectKey, status: PoolStatus)] {
        poolStatuses.compactMap { name, status in pools.objects[name].map { ($0.key, status) } }
    }

    /// How full the pools are, in the order of the configuration. Empty unless this node gives the addresses, so that
    /// one node alone tells it.
    public var poolStatuses: [(name: String, status: PoolStatus)] {
        guard allocator.isLeader else { return [] }
        let book = allocator.book
        return book.pools.pools.enumerated().map { index, pool in
            let used = book.usedCounts[index]
            func available(_ family: AddressFamily) -> Int {
                max(0, Int(clamping: pool.capacity(of: family)) - used[family])
            }
            return (
                pool.name,
                PoolStatus(
                    assignedIPv4: used.ipv4, assignedIPv6: used.ipv6, availableIPv4: available(.ipv4),
                    availableIPv6: available(.ipv6))
            )
        }
    }

    /// The nodes that answer for the Service `key`, and those that announce it to routers.
    private func announcements(of key: ObjectKey) -> [ServiceAnnouncement] {
        guard let namespace = pools.resourcesNamespace, let service = cluster.services[key], settings.serves(service)
        else { return [] }
        var interfaces: [String: Set<String>] = [:]
        var peers: [String: Set<String>] = [:]
        for address in allocator.standing(of: service).addresses {
            let owner = announcer.current[address] != nil ? settings.nodeName : owner(of: address)
            // MetalLB's speakers write about themselves.
            if let owner, !nodes.live.isSpeaker(owner) {
                interfaces[owner, default: []].formUnion(interfaceNames(for: address, of: key, at: owner))
            }
            for node in advertisers(of: address) {
                peers[node, default: []].formUnion(peerNames(for: address, of: key, at: node))
            }
        }
        return interfaces.sorted { $0.key < $1.key }.map {
            ServiceAnnouncement(.serviceL2Status, in: namespace, of: key, by: $0.key, places: $0.value)
        }
            + peers.sorted { $0.key < $1.key }.map {
                ServiceAnnouncement(.serviceBGPStatus, in: namespace, of: key, by: $0.key, places: $0.value)
            }
    }

    /// The Services of `addresses` may have other nodes now.
    mutating func noteAnnounced(_ addresses: [IPAddress], at now: Instant) {
        guard api.resourceStatuses.isActive else { return }
        for address in addresses {
            for key in allocator.book.occupants(of: address) { api.resourceStatuses.look(at: key, now: now) }
        }
    }
}

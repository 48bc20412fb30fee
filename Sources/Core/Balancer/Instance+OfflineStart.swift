import KubeWatch
import Wire

/// What this node does if it starts while the API server is down or refuses it: see `OfflineStart`. It takes part in
/// the elections for the remembered addresses that it could answer for. It does not lead, and writes nothing.
extension Instance {
    /// Why this node serves from memory.
    var offlineCause: String {
        cluster.isWithheld
            ? "the API server has refused access since lbd started"
            : "the API server has been unreachable since lbd started"
    }

    /// Begins or ends to serve from memory, if that is due.
    mutating func considerOfflineStart(in turn: inout Turn) {
        let remembered = announcer.saved.remembered
        guard !knowledge.isCurrent, !remembered.isEmpty,
            knowledge.followServer(isSilent: cluster.isSilent || cluster.isWithheld, at: turn.now)
        else { return }
        nodes.lacksLease = knowledge.isOffline
        guard knowledge.isOffline else {
            for address in announcer.current.keys.sorted() where remembered[address] != nil {
                announce(nil, at: address, in: &turn)
            }
            return
        }
        turn.record(
            .warning, .startedOffline,
            "\(offlineCause): serving the last known state, "
                + "\(remembered.count) address\(remembered.count == 1 ? "" : "es")", node: settings.nodeName)
        ownership.begin(at: turn.now)
        presenceChanged(in: &turn)
    }

    /// The lists are complete. They decide from now on, about the remembered addresses too.
    mutating func endOfflineStart(in turn: inout Turn) {
        turn.mark(announcer.saved.remembered.keys)
        guard knowledge.isOffline else { return }
        for address in announcer.saved.remembered.keys { conflicts.forget(address) }
        // As after a restart, the lists will add the Services.
        for (address, announcement) in announcer.current {
            let bare = Announcer.Announcement(interfaces: announcement.interfaces, services: [])
            _ = announcer.set(bare, for: address, at: turn.now)
        }
    }

    /// The Services that had `address` when this node last knew; nil unless it serves from memory.
    func rememberedHolders(of address: IPAddress) -> [ObjectKey]? {
        knowledge.isOffline ? announcer.saved.remembered[address] : nil
    }

    /// Whether to remember that these Services have `address`: this node could answer for it.
    func isToRemember(
        _ holders: [Holder], at address: IPAddress, advertisedBy chosen: TrafficNodes
    ) -> Bool {
        guard isAnswerable(address), let serving = TrafficNodes.shared(by: holders.map(\.nodes)) else { return false }
        return serving.intersection(chosen).includes(settings.nodeName)
            && nodes.bar(on: cluster.nodes[settings.nodeName]) == nil
    }

    /// The remembered Services, for the overview.
    func rememberedOverviews(at now: Instant) -> [Overview.Service] {
        var addresses: [ObjectKey: [IPAddress]] = [:]
        for (address, keys) in announcer.saved.remembered {
            for key in keys { addresses[key, default: []].append(address) }
        }
        return addresses.sorted { $0.key < $1.key }.map { key, addresses in
            let isWithdrawn = addresses.contains(where: ownership.isWithdrawn)
            return Overview.Service(
                namespace: key.namespace, name: key.name,
                addresses: addresses.sorted().map { overview(of: $0, at: now) }, readyEndpoints: 0,
                problem: isWithdrawn ? Hindrance.contested.description : nil)
        }
    }
}

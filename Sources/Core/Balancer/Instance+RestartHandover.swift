import KubeWatch
import Wire

/// Keeps addresses answered over a restart.
extension Instance {
    /// Answers for the addresses of the previous daemon until the lists are complete. Until then the state of the
    /// interfaces counts, and elections do not.
    mutating func inherit(_ handover: RestartHandover, in turn: inout Turn) {
        let age = handover.leftAt.duration(to: turn.now)
        guard age >= .zero, age <= RestartHandover.limit else { return }
        speaker.inherited = handover.routed
        for (address, share) in handover.shares.sorted(by: { $0.key < $1.key }) {
            announcer.shares.set(share, at: address, in: &turn)
        }
        guard !handover.claims.isEmpty else { return }
        for (address, claims) in Dictionary(grouping: handover.claims, by: \.address).sorted(by: { $0.key < $1.key }) {
            // The lists will add the Services, whose Kubernetes Events the previous daemon has sent.
            let interfaces = Set(claims.map(\.interfaceIndex)).sorted()
            let change = announcer.set(
                Announcer.Announcement(interfaces: interfaces, services: []), for: address, at: turn.now)
            for index in change.taken { turn.emit(.network(.take(ScopedAddress(address, on: index)))) }
            hostAddresses.inherit(address)
            if let epoch = handover.epochs[address], epoch > 0, epoch <= Register.maximumEpoch {
                ownership.inherit(address, epoch: epoch)
            }
        }
        let count = announcer.current.count
        turn.record(
            .info, .addressesKept, "announcing \(count) address\(count == 1 ? "" : "es") as before the restart",
            node: settings.nodeName)
    }

    /// Announces the previous daemon's addresses to the routers, as the current pools advertise them, until the lists
    /// are complete.
    mutating func inheritRoutes(in turn: inout Turn) {
        guard !knowledge.isCurrent, let inherited = speaker.inherited else { return }
        for address in inherited.addresses {
            let routes = pool(advertising: address)?.advertisements.compactMap { $0.route(for: address) } ?? []
            let share = routes.isEmpty ? nil : RouteTable.Share(services: [], routes: routes)
            speaker.table.set(share, for: address, at: turn.now)
        }
    }

    /// What this daemon leaves to the next one if it ends now.
    func handover(at now: Instant) -> RestartHandover {
        let claims = announcer.current.flatMap { address, announcement in
            announcement.interfaces.map { ScopedAddress(address, on: $0) }
        }
        let epochs = announcer.current.keys.compactMap { address in
            ownership.registers[address].map { (address, $0.epoch) }
        }
        var handover = RestartHandover(
            claims: claims.sorted(), epochs: Dictionary(uniqueKeysWithValues: epochs), routed: routed, leftAt: now)
        handover.shares = announcer.shares.current
        return handover
    }

    private var routed: RestartHandover.Routed? {
        guard knowledge.isCurrent else { return speaker.inherited }
        guard !speaker.peerings.isEmpty, let node = cluster.nodes[settings.nodeName] else { return nil }
        return RestartHandover.Routed(
            addresses: speaker.table.shares.keys.sorted(), labels: node.labels, nodeAddresses: node.internalAddresses)
    }
}

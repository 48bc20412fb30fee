import ARP
import KubeWatch
import Wire

/// One address, carried by all nodes: see `Shares`.
extension Instance {
    /// Judges the share of `address` anew, and puts it into force together with this node's announcement. No frame to
    /// all may leave between the two.
    mutating func announce(_ new: Announcer.Announcement?, sharing address: IPAddress, in turn: inout Turn) {
        guard !announcer.shares.isEmpty else { return announce(new, at: address, in: &turn) }
        let share = judgeShare(of: address, isAnswering: new != nil, at: turn.now)
        if share != nil { announcer.shares.set(share, at: address, in: &turn) }
        announce(new, at: address, in: &turn)
        announcer.shares.set(share, at: address, in: &turn)
    }

    private mutating func judgeShare(of address: IPAddress, isAnswering: Bool, at now: Instant) -> Share? {
        let old = announcer.shares.current[address]
        guard knowledge.takesPart, !knowledge.isLeaving else { return old }
        // A node that has just begun, or may be cut off, misses nodes that live.
        let isUnsure =
            !ownership.synchronization.services.isOver || ownership.isAbsent || nodes.isolation.takesNothingOver
        guard old == nil || !isUnsure else { return old }
        do throws(ShareRefusal) {
            let share = try share(of: address)
            announcer.shares.note(nil, at: address, now: now)
            return share
        } catch {
            announcer.shares.note(error, at: address, now: now)
            // An owner that is handing the address over must not call all clients to itself.
            return isAnswering && candidates(for: address)?.include(settings.nodeName) == false ? old : nil
        }
    }

    /// The share that `address` is to have; nil if none is asked for, or this node is in another network.
    private func share(of address: IPAddress) throws(ShareRefusal) -> Share? {
        let (shares, keys) = (announcer.shares, holders(of: address).map(\.key))
        let isWished = if knowledge.isCurrent { try shares.isWished(by: keys) } else { shares.current[address] != nil }
        guard isWished, !ownership.isWithdrawn(address) else { return nil }
        guard !hostAddresses.includes(address), bearers(of: address) == .everywhere else { throw .borne }
        let place = localNetworks.scoped(address)
        guard let candidates = candidates(for: address),
            interfaces(for: address, of: keys).allSatisfy({ $0 == place?.interfaceIndex })
        else { throw .notOnLink }
        guard let place else { return nil }
        var share = try shares.share(of: place, among: candidates, nodes.live, knowsPods: knowledge.isCurrent)
        // Each kube-proxy has its own affinities, so a client that moves would come to another pod.
        if !knowledge.isCurrent || keys.contains(where: { cluster.services[$0]?.proxying.hasAffinity == true }) {
            share.isRebalanced = false
        }
        return share
    }

    /// Tells the other nodes whether this one can carry, and people why a share is refused.
    mutating func tendShares(in turn: inout Turn) {
        let offer = announcer.shares.isEmpty ? nil : offer
        if offer != announcer.shares.offer {
            announcer.shares.offer = offer
            presenceChanged(in: &turn)
        }
        guard offer != nil else { return }
        for address in announcer.shares.act(in: &turn) {
            guard let refusal = announcer.shares.refusals[address], let keys = announcer.current[address]?.services
            else { continue }
            let text = "\(address)\(Move.whose(keys)): \(refusal)"
            turn.record(.warning, .shareRefused, text, service: keys.first, address: address)
            for service in keys.compactMap({ cluster.services[$0] }) {
                turn.tell(service, .warning, "ShareRefused", text)
            }
        }
    }

    private var offer: Offer {
        // After a restart the shares are known before the pools.
        let ranges = (pools.filter.ranges ?? []) + announcer.shares.current.keys.compactMap { AddressRange($0, $0) }
        var offer = Offer()
        for network in localNetworks.all where offer.stations.count < Offer.stationLimit {
            guard ranges.contains(where: network.prefix.touches),
                localNetworks.neighbouringInterface(of: network.prefix.address) == network.interfaceIndex,
                !offer.stations.keys.contains(where: { $0.range == network.prefix.range })
            else { continue }
            offer.stations[network.prefix] = localNetworks.hardwareAddress(of: network.interfaceIndex)
        }
        if localNetworks.isWireless(for: ranges) { offer.flaw = .wifi }
        if announcer.shares.isKernelAnswering { offer.flaw = .ipvs }
        if settings.bearsAddresses { offer.flaw = .placement }
        return offer
    }

    /// The carriers of `address` with their `loads`, ascending by name; nil if it has no share.
    func carriers(of address: IPAddress, loads: [MACAddress: Int]) -> [Overview.Carrier]? {
        guard let share = announcer.shares.current[address] else { return nil }
        return nodes.live.byName.sorted { $0.key < $1.key }.compactMap { name, presence in
            guard let station = presence.offer?.station(for: address), share.carriers.contains(station) else {
                return nil
            }
            return Overview.Carrier(node: name, clients: loads[station] ?? 0)
        }
    }
}

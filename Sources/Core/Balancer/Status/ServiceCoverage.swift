import Allocation
import KubeWatch
import Layer2
import Membership
import Wire

/// Which addresses some node announces, by layer 2 or BGP, and which Services go without.
struct ServiceCoverage {
    /// How many Events one review writes: as many as the `KubernetesEventQueue` sends until the next.
    private static let eventLimit = 50

    /// See `ClusterView.announced`.
    private(set) var announced: Set<IPAddress> = []
    private(set) var unserved = UnservedServices()

    /// Records whether the Service `key`, now `service` or deleted, waits for an address.
    mutating func recordWhetherAwaitingAddress(
        _ key: ObjectKey, _ service: Service?, _ settings: Settings, at now: Instant
    ) {
        let isWaiting = service.map {
            $0.ingress.isEmpty && (settings.serves($0) || settings.mayServeForeignClass(of: $0))
        }
        unserved.setWaitingForAddress(key, isWaiting: isWaiting ?? false, at: now)
    }

    /// Records whether `address`, which has just been reconciled, is announced, and for which Services it is not.
    /// Without `facts`, only this node's own part is known.
    mutating func recordWhetherAnnounced(
        _ address: IPAddress, _ facts: AddressFacts?, _ state: ObservedState, _ nodes: ClusterMembership,
        _ allocation: AddressController, _ layer2: Layer2Speaker, _ bgp: BGPSpeaker, in turn: inout Turn
    ) {
        var isServed = bgp.table.routesByAddress[address] != nil || layer2.isShared(address)
        var unservedKeys: [ObjectKey] = []
        if let facts {
            let hasNode =
                facts.candidates?.nodes.isEmpty == false
                || !BGPSpeaker.advertisingNodes(for: address, of: facts.readyServices, state, nodes, allocation).isEmpty
            isServed = hasNode && !facts.isAddressOfHost
            let (all, served) = (allocation.assignees(of: address), hasNode ? facts.services : [])
            for key in all.count > served.count ? Set(all).subtracting(served).sorted() : [] {
                if let service = state.cluster.services[key], state.settings.serves(service) {
                    unservedKeys.append(key)
                }
            }
        }
        unserved.setUnannouncedServices(unservedKeys, at: address, now: turn.now)
        let isAnnounced = layer2.isAnnouncing(address) || isServed && !layer2.isWithdrawn(address)
        guard isAnnounced != announced.contains(address) else { return }
        if isAnnounced { announced.insert(address) } else { announced.remove(address) }
        turn.changes.insert(.announced)
    }

    /// Removes the addresses that have been unannounced for the grace period. Returns them on the leader, which reports
    /// them.
    mutating func drainOutagesToReport(
        _ state: ObservedState, _ nodes: ClusterMembership, _ allocation: AddressController, at now: Instant
    ) -> [UnservedServices.Entry]? {
        guard let due = unserved.reviewDue, due <= now else { return nil }
        guard nodes.isViewCurrent(state), !state.lifecycle.isLeaving, allocation.leader != nil else {
            unserved.postponeWarnings(at: now)
            return nil
        }
        let entries = unserved.drainDueWarnings(limit: allocation.holdsLeaderLease ? Self.eventLimit : .max, at: now)
        return allocation.holdsLeaderLease ? entries : nil
    }
}

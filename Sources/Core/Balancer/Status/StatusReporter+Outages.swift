import Allocation
import KubeWatch
import Layer2
import Membership
import Wire

/// Why no node announces a Service's address. Whether a failed node is behind that is for `Apps` to say.
extension StatusReporter {
    /// Records a Warning Event for each Service in `entries` that is still not announced.
    func recordNotAnnouncedEvents(for entries: [UnservedServices.Entry], in turn: inout Turn) {
        var reported: Set<ObjectKey> = []
        for entry in entries {
            guard let service = state.cluster.services[entry.service], !service.isBeingDeleted,
                allocation.addressesAssigned(to: service).current.contains(entry.address),
                let reason = unservedReason(of: service, at: addressOverview(entry.address, at: turn.now)),
                reported.insert(entry.service).inserted
            else { continue }
            let text = "\(entry.address) is unreachable: \(reason). \(reason.advice(for: service))"
            turn.recordEvent(for: service, .warning, "NotAnnounced", text)
        }
    }

    /// The outage of `service` because of `reason`. `cause` is its description, perhaps with the address.
    func outage(of service: Service, _ reason: UnservedReason, cause: String) -> Overview.Outage {
        .init(reason == .noEndpoint ? .noEndpoints : .notAnnounced, cause: cause, advice: reason.advice(for: service))
    }

    /// Why traffic to `shown`, an address of `service`, does not reach its endpoints; nil if it does, as far as this
    /// node knows.
    func unservedReason(of service: Service, at shown: Overview.Address) -> UnservedReason? {
        let isAnnounced = shown.owner != nil || !shown.advertisers.isEmpty
        guard state.lifecycle.isCurrent else { return isAnnounced ? nil : .clusterNotLoaded }
        guard let address = IPAddress(shown.address) else { return nil }
        guard !layer2.isWithdrawn(address) else { return .addressConflict }
        let key = service.metadata.key
        let own: TrafficNodes
        do throws(UnservedReason) {
            // Also if the address is announced: that may be for another Service that shares it.
            own = try state.cluster.backends(of: key).trafficNodes(for: service)
        } catch { return error }
        guard !allocation.isMetalLBAnnouncingOutsideGossip(state, nodes) else { return nil }
        if case .only(let names) = own, names.isDisjoint(with: nodes.table.live.keys) {
            return .noDaemon(names)
        }
        guard isAnnounced else { return reasonForNoCandidate(of: key, at: address, servedBy: own) }
        if let owner = shown.owner {
            let isAstray = !own.includes(owner) && allocation.assignees(of: address).count > 1
            return isAstray ? .ownerWithoutEndpoint(owner) : nil
        }
        // The sessions of other nodes are not known here.
        return shown.advertisers == [state.nodeName] && bgp.establishedCount == 0 ? .noSession(state.nodeName) : nil
    }

    /// Why no node announces `address` of the Service `key`, by the rules of the election; nil if one could.
    private func reasonForNoCandidate(of key: ObjectKey, at address: IPAddress, servedBy own: TrafficNodes)
        -> UnservedReason?
    {
        if let pool = allocation.pools.pool(holding: address), !pool.isAnnounced {
            return .noAdvertisement(pool: pool.name)
        }
        guard allocation.bgpPool(of: address) != nil else {
            return layer2.candidates(for: address, state, nodes, allocation)?.unservedReason
        }
        let services = allocation.readyServices(at: address, state)
        do throws(UnservedReason) {
            _ = try BGPSpeaker.nodesAbleToAdvertise(
                for: address, of: services.map(\.key) + [key],
                among: TrafficNodes.forSharedAddress(of: services.map(\.nodes)) ?? own, state, nodes, allocation)
            return nil
        } catch { return error }
    }
}

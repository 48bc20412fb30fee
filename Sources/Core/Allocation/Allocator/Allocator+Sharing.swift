import KubeWatch
import Wire

/// How Services with one sharing key get one address.
extension Allocator {
    /// The addresses of other Services that the Service `key` can share, for the families of `request` that are not in
    /// `kept`. All are of one pool. Throws while such a Service waits for the probe of an address that it requests.
    func chooseSharedAddresses(
        for request: Request, of key: ObjectKey, keeping kept: [IPAddress]
    ) throws(AllocationFailure) -> [IPAddress] {
        guard !request.sharing.key.isEmpty else { return [] }
        var found: [IPAddress] = []
        let fits = { (address: IPAddress, others: [IPAddress]) -> Bool in
            guard request.allows(address, in: self.pools), let pool = self.pools.pool(holding: address) else {
                return false
            }
            return request.allowsAutoAssignment(from: pool)
                && others.allSatisfy { $0.family != address.family && pool.contains($0) }
        }
        let former = book.history.previousAddresses(of: key)
        let rank = { (address: IPAddress) in
            (
                former.contains(address) ? 0 : 1, address.family == request.families.first ? 0 : 1,
                self.pools.poolIndex(containing: address) ?? 0, address
            )
        }
        for address in book.sharableAddresses(for: key, sharing: request.sharing).sorted(by: { rank($0) < rank($1) })
        where fits(address, kept + found) {
            if try isAssignable(address, for: request, of: key) { found.append(address) }
        }
        guard request.addresses.isEmpty else { return found }
        let awaited = assignments.awaitingSharers.values.filter { $0.sharing.isCompatible(with: request.sharing) }
            .flatMap(\.addresses).filter { fits($0, kept + found) }
        guard awaited.isEmpty else { throw .awaitingProbe(awaited.sorted()) }
        return found
    }

    /// Reports why `service` does not have the address of another Service with its sharing key, if it shares with none.
    func reportWhyNotShared(_ service: Service, in turn: inout Turn) {
        let key = service.metadata.key
        let held = assignmentState(of: service).assigned.current
        guard case .success(let request) = service.parsedRequest(in: pools),
            held.allSatisfy({ book.assignees(of: $0).allSatisfy { $0 == key } })
        else { return }
        let others = book.addresses(withSharingKey: request.sharing.key).filter { address in
            !book.assignees(of: address).contains(key) && held.contains { $0.family == address.family }
        }
        guard let address = others.min(), let first = book.assignees(of: address).first else { return }
        let occupant = book.conflictingAssignee(of: address, besides: key, sharing: request.sharing)
        let isOffered = pools.pool(holding: address).map(request.allowsAutoAssignment) ?? false
        let cause =
            if let conflict = occupant?.conflict.advice {
                conflict
            } else if !request.allows(address, in: pools) {
                "this Service requests another address or pool"
            } else if !isOffered {
                "this Service gets no address of that pool unasked"
            } else {
                "a Service keeps the address that it has"
            }
        let text =
            "\"\(occupant?.service ?? first)\" has the same sharing key, but its address \(address) is not shared "
            + "(\(cause)): to share it, \(occupant == nil ? "" : "correct that and ")request it with the annotation "
            + "metallb.io/loadBalancerIPs"
        // Many people put one key on all their Services, and choose the addresses themselves.
        turn.recordEvent(for: service, request.addresses.isEmpty ? .warning : .normal, "NotShared", text)
    }
}

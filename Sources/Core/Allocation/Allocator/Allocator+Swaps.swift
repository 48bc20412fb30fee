import KubeWatch
import Wire

/// How Services swap addresses: see `Swaps`.
extension Allocator {
    /// How often a plan is tried again without the Services that cannot take part.
    private static let roundLimit = 64
    /// For how many Services a new leader completes swaps. A restored backup can have thousands that look the same.
    private static let resumeLimit = 64

    /// A Service that may take part in a swap.
    private struct SwapMove {
        var service: Service
        var request: Request
        /// The addresses that it has and must release.
        var leaving: [IPAddress]
        /// Whether it has released an address already.
        var hasReleased: Bool
        /// The addresses that it will have.
        var target: [IPAddress] = []
        /// Those of them that have yet to be probed.
        var unproven: [IPAddress] = []

        var key: ObjectKey { service.metadata.key }
    }

    /// Plans the swaps, once all other Services are reconciled. If no Service in them can move, the fewest that make
    /// room for one release their addresses.
    mutating func planAndStartSwaps(of cluster: Cluster, through outbox: inout Outbox, in turn: inout Turn) {
        guard assignments.swaps.isStale, assignments.queue.isEmpty, outbox.statusCount < Outbox.statusLimit,
            assignments.swaps.reservations.entries.keys.allSatisfy({ assignments.pending[$0] == nil })
        else { return }
        assignments.swaps.isStale = false
        let moves = feasibleSwapMoves(for: assignments.swaps.waiting, of: cluster, isResuming: false)
        replaceSwapReservations(with: moves)
        // A probe takes seconds, which no Service should spend without an address.
        guard moves.allSatisfy(\.unproven.isEmpty) else { return }
        let blocked = moves.map { move in (move: move, blockers: self.servicesBlocking(move)) }
        guard let (first, blockers) = blocked.min(by: { $0.blockers.count < $1.blockers.count }) else { return }
        for move in moves where blockers.contains(move.key) && outbox.statusCount < Outbox.statusLimit {
            stageReleaseForSwap(first.target, of: move.service, to: first.key, in: &turn)
            let pool = move.leaving.first.flatMap(pools.pool(holding:))
            sendPendingStatus(of: move.service, fallbackPool: pool, through: &outbox, in: &turn)
        }
    }

    /// Reserves the addresses of swaps that an earlier leader has begun, before any other Service can get them.
    mutating func reserveInterruptedSwapTargets(of cluster: Cluster) {
        guard cluster.services.values.contains(where: { settings.serves($0) && $0.isAnnotatedButLacksAddress }) else {
            return
        }
        replaceSwapReservations(with: feasibleSwapMoves(for: Set(cluster.services.keys), of: cluster, isResuming: true))
    }

    /// Queues the Services that wait for `address`, which may be available now.
    mutating func wakeServices(waitingFor address: IPAddress) {
        for key in assignments.swaps.reservations.assignees(of: address) { assignments.queue.append(key) }
        if let pool = pools.pool(holding: address) { assignments.waiting.wakeGroups(waitingFor: address, of: pool) }
    }

    /// The Services that have addresses of the target of `move` and cannot share them.
    private func servicesBlocking(_ move: SwapMove, where counts: (IPAddress) -> Bool = { _ in true }) -> Set<ObjectKey>
    {
        Set(move.target.filter(counts).flatMap(book.assignees)).filter { other in
            other != move.key && book.entries[other]?.sharing.isCompatible(with: move.request.sharing) == false
        }
    }

    /// Stages a status for `service` without `addresses`. It keeps an address of the other family.
    private mutating func stageReleaseForSwap(
        _ addresses: [IPAddress], of service: Service, to successor: ObjectKey, in turn: inout Turn
    ) {
        let key = service.metadata.key
        let held = assignmentState(of: service).addresses
        // If the server rejects the write, other swaps go first.
        assignments.swaps.removeWaitingService(key)
        stageStatusWrite(held.filter { !addresses.contains($0) }, news: [], to: service)
        let released = held.filter(addresses.contains).map(\.description).joined(separator: ", ")
        let text = "\"\(key)\" releases \(released) to \"\(successor)\", so that they can swap addresses"
        turn.log(.info, .addressFreed, text, service: key)
        turn.recordEvent(for: service, .normal, "SwappingAddresses", text)
    }

    /// Replaces the swap reservations by the targets of `moves`.
    private mutating func replaceSwapReservations(with moves: [SwapMove]) {
        let old = assignments.swaps.reservations
        var new = AddressBook()
        for move in moves {
            _ = new.reserve(move.target, for: move.key, sharing: move.request.sharing)
            for address in move.unproven { conflictDetection.requestPriorityProbe(for: address) }
        }
        assignments.swaps.reservations = new
        for address in Set(old.addresses).union(new.addresses).sorted()
        where old.assignees(of: address) != new.assignees(of: address) {
            wakeServices(waitingFor: address)
        }
    }

    // MARK: Planning

    /// Those of the Services `keys` that all get what they ask for if they move together, with their targets.
    private func feasibleSwapMoves(for keys: Set<ObjectKey>, of cluster: Cluster, isResuming: Bool) -> [SwapMove] {
        let swaps = assignments.swaps
        let all = keys.sorted().compactMap {
            cluster.services[$0].flatMap { swapMove(for: $0, isResuming: isResuming) }
        }
        let resumed = all.filter { $0.hasReleased && !swaps.includes($0.key) }
        let surplus = Set(resumed.dropFirst(Self.resumeLimit).map(\.key))
        // Services that accept any address of a pool choose last. Existing reservations are kept.
        let rank = { (move: SwapMove) in
            (move.request.addresses.isEmpty ? 1 : 0, swaps.includes(move.key) ? 0 : 1, move.key)
        }
        var moves = all.filter { !surplus.contains($0.key) }.sorted { rank($0) < rank($1) }
        for _ in 0..<Self.roundLimit where !moves.isEmpty {
            let needed = movesNeededForSwap(among: moves)
            let rest = needed.count < moves.count ? needed : movesThatSucceedTogether(among: moves)
            if rest.count == moves.count { return rest }
            moves = rest
        }
        return []
    }

    /// The move of `service`; nil if it has what it requests, or has no address and is not in the middle of a swap.
    private func swapMove(for service: Service, isResuming: Bool) -> SwapMove? {
        let state = assignmentState(of: service)
        guard settings.serves(service), !service.isBeingDeleted, state != .foreign,
            case .success(let request) = service.parsedRequest(in: pools),
            !request.isSatisfied(by: state.assigned.current, in: pools)
        else { return nil }
        let leaving = state.assigned.current.filter { !request.allows($0, in: pools) }
        let hasReleased =
            service.isAnnotatedButLacksAddress && (isResuming || assignments.swaps.includes(service.metadata.key))
        guard hasReleased || !leaving.isEmpty else { return nil }
        return SwapMove(service: service, request: request, leaving: leaving, hasReleased: hasReleased)
    }

    /// Leaves out the Services whose addresses none of the others wants: they are in no cycle.
    private func movesNeededForSwap(among moves: [SwapMove]) -> [SwapMove] {
        let asked = Set(moves.flatMap(\.request.addresses))
        let open = moves.map(\.request).filter { $0.addresses.count < $0.families.count }
        let kinds = Dictionary(open.map { (WaitingList.Group($0), $0) }) { first, _ in first }.values
        return moves.filter { move in
            move.hasReleased
                || move.leaving.contains { address in
                    asked.contains(address) || kinds.contains { $0.allows(address, in: pools) }
                }
        }
    }

    /// Simulates all `moves` in a copy. Returns those that get what they request, with their targets.
    private func movesThatSucceedTogether(among moves: [SwapMove]) -> [SwapMove] {
        var copy = self
        copy.assignments = Assignments()
        // A forward is removed once its Service has released the address.
        copy.forwardedPorts = ForwardedPorts()
        for move in moves {
            let kept = move.service.ingressAddresses.filter { !move.leaving.contains($0) }
            _ = copy.book.removeService(move.key)
            _ = copy.book.reserve(kept, for: move.key, sharing: move.request.sharing)
        }
        for address in copy.book.drainNewlyUnassignedAddresses() {
            copy.conflictDetection.markFreeUnlessConflicting(address, at: .zero)
        }
        return moves.compactMap { move in
            // A DHCP address belongs to the holder of its lease, so it cannot be swapped.
            guard let move = copy.chooseAndReserveSwapTarget(of: move),
                servicesBlocking(move, where: { pools.dhcpPool(of: $0) != nil }).isEmpty
            else { return nil }
            return move
        }
    }

    /// Reserves the target of `move`, as if probes found no other host; nil if there is none.
    private mutating func chooseAndReserveSwapTarget(of move: SwapMove) -> SwapMove? {
        var move = move
        move.unproven = []
        for _ in 0...move.request.families.count {
            do throws(AllocationFailure) {
                move.target = try chooseAddresses(for: move.request, preferringExistingOf: move.service)
                _ = book.reserve(move.target, for: move.key, sharing: move.request.sharing)
                return move
            } catch {
                guard case .awaitingProbe(let addresses) = error else { return nil }
                move.unproven += addresses
                for address in addresses { conflictDetection.markFreeUnlessConflicting(address, at: .zero) }
            }
        }
        return nil
    }
}

extension Service {
    /// Whether it has lbd's pool annotation although an address is missing, as in the middle of a swap.
    fileprivate var isAnnotatedButLacksAddress: Bool {
        annotations[Service.poolAnnotation] != nil && ingress.count < families.count
    }
}

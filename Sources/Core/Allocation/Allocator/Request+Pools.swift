import KubeWatch
import Wire

/// Checks of a request against the pools alone, whatever addresses are in use.
extension Request {
    /// The pool that has the requested `address`.
    func validatedPool(containing address: IPAddress, in pools: Pools) throws(AllocationFailure) -> Pool {
        guard let holder = pools.pool(holding: address) else {
            if let pool = pools.pools.first(where: { $0.ranges.contains { $0.contains(address) } }) {
                throw .reservedAddress(address, .buggy(pool: pool.name))
            }
            throw .inNoPool(address, isLeasing: address.family == .ipv4 && pools.pools.contains(where: \.isLeased))
        }
        if let name = pool, !holder.matchesName(name) { throw .notInPool(address, name) }
        return holder
    }

    fileprivate func validateAddressesAndPool(against pools: Pools) throws(AllocationFailure) {
        // The network of a pool that follows an interface is known only on a node.
        for address in addresses where pools.pool(withHostPartOf: address) == nil {
            _ = try validatedPool(containing: address, in: pools)
        }
        if let name = pool, !pools.pools.contains(where: { $0.matchesName(name) }) { throw .unknownPool(name) }
    }
}

extension Service {
    /// For `lbd check`: why `pools` cannot give the Service what it requests, and what lbd would ignore.
    package func requestProblems(with pools: Pools) -> [String] {
        var found: [String]
        switch parsedRequest(in: pools) {
        case .failure(let error): found = ["\(error.cause): \(error.cure)"]
        case .success(let request):
            found = Array(ignoredSettingWarnings(for: request))
            do throws(AllocationFailure) { try request.validateAddressesAndPool(against: pools) } catch {
                found.append("\(error)")
            }
        }
        // Flux or Helm has yet to fill in a variable.
        return found.filter { !$0.contains { "${".contains($0) } }
    }
}

import KubeWatch
import Wire

/// The addresses that Services have from the active pools, to check what new pools would do to them.
struct AddressesInUse {
    /// An address of a Service.
    struct Use: Hashable, CustomStringConvertible {
        var service: ObjectKey
        var address: IPAddress
        /// Whether some node can announce the address. If not, removing it costs the Service nothing.
        var isProtected: Bool

        var description: String { "\(address) of the Service \"\(service)\"" }

        /// Why pools without this address are refused, and how to fix that.
        var refusalMessage: String {
            "\(self) would no longer be in any pool: keep it in one until the Service has another address (annotate it "
                + "with metallb.io/address-pool or metallb.io/loadBalancerIPs), or delete the Service"
        }
    }

    private let pools: Pools
    /// In no order.
    private var uses: [Use] = []

    /// The addresses of `services` in the `book`, also those that are being written. `subnets` are the networks of the
    /// nodes; nil unless all are known.
    init(by services: [Service], in book: AddressBook, subnets: Subnets?) {
        pools = book.pools
        for service in services {
            let key = service.metadata.key
            let held = AssignmentState(of: service, in: pools, beside: book.reservedAddresses).addresses
            for address in held + (book.entries[key]?.reserved ?? []) {
                let pool = pools.pool(holding: address)
                let isRouted = pool?.advertisements.isEmpty == false && !pools.peers.isEmpty
                let isOnLink = pool?.announcementProtocol != .bgp && subnets?.contains(address) != false
                uses.append(Use(service: key, address: address, isProtected: isRouted || isOnLink))
            }
        }
    }

    /// The uses whose address is in none of the `new` pools, ascending by Service.
    func usesOutside(_ new: Pools) -> [Use] {
        uses.filter { new.poolIndex(containing: $0.address) == nil }
            .sorted { ($0.service, $0.address) < ($1.service, $1.address) }
    }

    /// The first protected use outside the `new` pools whose pool is kept beside IPAddressPools.
    func firstConfigMapUse(outside new: Pools) -> Use? {
        usesOutside(new).first { $0.isProtected && pools.pool(holding: $0.address)?.isKeptBesideResources == true }
    }

    /// The first use that no node would announce with the `new` pools, because it would have no L2Advertisement.
    func firstLosingL2Advertisement(in new: Pools) -> Use? {
        uses.lazy.filter { use in
            use.isProtected && pools.pool(holding: use.address)?.l2Advertisements.isEmpty == false
                && new.pool(holding: use.address)?.l2Advertisements.isEmpty == true
        }.min { $0.service < $1.service }
    }
}

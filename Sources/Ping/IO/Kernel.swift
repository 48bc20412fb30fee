internal import Glibc
import Netfilter
internal import Synchronization
import System
import Wire

/// Reads and replaces the `Table` in the kernel.
final class Kernel: Sendable {
    private struct State {
        var socket: NFTables?
        /// By family, the chain that shows that the last table is still there.
        var chains: [AddressFamily: String] = [:]
        /// Whether there is certainly no table, so that none has to be deleted.
        var isEmpty = false
        var isStopped = false
    }

    private static let families: [AddressFamily] = [.ipv4, .ipv6]

    private let state = Mutex(State(socket: try? NFTables.open()))

    /// The addresses in the table that an earlier daemon has left.
    func readInherited() -> Set<IPAddress> {
        state.withLock { state in
            var found: Set<IPAddress> = []
            for family in Self.families {
                found.formUnion((try? state.socket?.addresses(inSet: Table.setName, table: Table.name, family)) ?? [])
            }
            state.isEmpty = found.isEmpty
            return found
        }
    }

    /// Whether another program has removed or replaced the table. This waits only for `install`.
    var isFlushed: Bool {
        state.withLock { state in
            for (family, chain) in state.chains {
                if (try? state.socket?.isInUse(chain: chain, table: Table.name, family)) == false { return true }
            }
            return false
        }
    }

    /// Replaces the table, and returns what went wrong with its cure. This may wait for kube-proxy's transaction.
    func install(_ table: Table) -> String? {
        state.withLock { state in
            do throws(Errno) {
                if !state.isStopped { try Self.replace(by: table, &state) }
                return nil
            } catch {
                let cure =
                    error.code == EPERM
                    ? "Give lbd CAP_NET_ADMIN, as its unit does"
                    : "Use a kernel with nftables, NAT and conntrack zones; if it was upgraded since the boot, reboot"
                return "\(error): addresses do not answer ping on this node. \(cure)"
            }
        }
    }

    /// Removes the table for good, also if an `install` is still to come.
    func stop() {
        state.withLock { state in
            state.isStopped = true
            try? Self.replace(by: Table(addresses: [], targets: Targets(among: []), serial: 0), &state)
        }
    }

    private static func replace(by table: Table, _ state: inout State) throws(Errno) {
        guard !state.isEmpty || !table.addresses.isEmpty else { return }
        // After a failure, only the next change causes another attempt.
        state.chains = [:]
        if state.socket == nil { state.socket = try NFTables.open() }
        var batch = Batch(table: Table.name)
        var chains: [AddressFamily: String] = [:]
        for family in families {
            try batch.deleteTable(family)
            guard let ruleset = table.ruleset(family) else { continue }
            try batch.add(ruleset, isOwned: false)
            chains[family] = table.chainName
        }
        batch.end()
        try state.socket?.send(batch)
        (state.chains, state.isEmpty) = (chains, chains.isEmpty)
    }
}

internal import Synchronization
import System
import Wire

/// One of lbd's nftables tables, in both families. A change may wait for kube-proxy's transaction, so it is for a
/// worker thread. Questions wait only for such a change.
package final class KernelTable: Sendable {
    /// The contents for a family; nil for no table.
    package typealias Contents = (AddressFamily) -> Ruleset?

    private struct State {
        var socket: NFTables?
        /// By family, the first chain of the last table. It shows whether that is still there.
        var chains: [AddressFamily: String] = [:]
        /// Whether there is certainly no table, so that none has to be deleted.
        var isAbsent = false
        var isStopped = false

        mutating func open() throws(Errno) -> NFTables {
            if let socket { return socket }
            let opened = try NFTables.open()
            socket = opened
            return opened
        }
    }

    private static let families: [AddressFamily] = [.ipv4, .ipv6]

    private let name: String
    private let isOwned: Bool
    private let state: Mutex<State>

    /// A table that `isOwned` goes with this object or the process, and `nft flush ruleset` spares it. `inherited` is
    /// the socket that the previous daemon has bequeathed.
    package init(_ name: String, isOwned: Bool, inherited: NFTables? = nil) {
        (self.name, self.isOwned) = (name, isOwned)
        state = Mutex(State(socket: inherited))
    }

    /// Whether the last `replace` has made a table.
    package var isInstalled: Bool { state.withLock { !$0.chains.isEmpty } }

    /// Whether another program has removed or replaced that table.
    package var isFlushed: Bool {
        state.withLock { state in
            state.chains.contains { (try? state.socket?.isInUse(chain: $1, table: name, $0)) == false }
        }
    }

    /// The addresses in a set of the table that an earlier daemon has left. Without any, the table counts as absent.
    package func readInherited(set: String) -> Set<IPAddress> {
        state.withLock { state in
            let found = Self.families.flatMap { (try? state.open().addresses(inSet: set, table: name, $0)) ?? [] }
            state.isAbsent = found.isEmpty
            return Set(found)
        }
    }

    /// Deletes the table that an earlier daemon has left. Returns whether there was one.
    package func deleteInherited() throws(Errno) -> Bool {
        var isFound: Bool = false
        for family in Self.families where !isFound {
            isFound = try state.withLock { state throws(Errno) in try state.open().has(table: name, family) }
        }
        if isFound { try replace { _ in nil } }
        return isFound
    }

    /// Has the kernel check these contents and discard them. This also loads the modules that they need.
    package func check(_ contents: Contents) throws(Errno) {
        let batch = try batch(replacingBy: Self.families.compactMap(contents))
        try state.withLock { state throws(Errno) in try state.open().send(batch) }
    }

    /// Replaces the table in one transaction.
    package func replace(by contents: Contents) throws(Errno) {
        let rulesets = Self.families.compactMap(contents)
        try state.withLock { state throws(Errno) in
            guard rulesets.isEmpty ? !state.isAbsent : !state.isStopped else { return }
            // A failure must not look like a flush, after which the caller tries again.
            state.chains = [:]
            var batch = try batch(replacingBy: rulesets)
            batch.end()
            try state.open().send(batch)
            for ruleset in rulesets { state.chains[ruleset.family] = ruleset.chains.first?.name }
            state.isAbsent = rulesets.isEmpty
        }
    }

    /// Replaces the elements of one set.
    package func refill(in families: Set<AddressFamily>, _ set: (AddressFamily) -> Ruleset.Container) throws(Errno) {
        var batch = Batch(table: name)
        for family in families { try batch.refill(set(family), family) }
        batch.end()
        try state.withLock { state throws(Errno) in try state.open().send(batch) }
    }

    /// Removes an owned table by closing its socket, which cannot fail.
    package func release() { state.withLock { ($0.socket, $0.chains) = (nil, [:]) } }

    /// Leaves an owned table to the next daemon.
    package func bequeath() { state.withLock { $0.socket?.bequeath() } }

    /// Removes the table for good, also if a `replace` is still to come.
    package func stop() {
        state.withLock { $0.isStopped = true }
        try? replace { _ in nil }
    }

    private func batch(replacingBy rulesets: [Ruleset]) throws(Errno) -> Batch {
        var batch = Batch(table: name)
        for family in Self.families { try batch.deleteTable(family) }
        for ruleset in rulesets { try batch.add(ruleset, isOwned: isOwned) }
        return batch
    }
}

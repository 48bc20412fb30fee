import NetLink
import Wire

@testable import Connections

/// A node's connection tracking, and the tables of lbd that drop segments without an entry.
struct Conntrack {
    private struct Key: Hashable {
        var client: SocketAddress
        var destination: SocketAddress

        init(_ entry: TrackedConnection) { (client, destination) = (entry.client, entry.destination) }
    }

    /// `Ruleset.hold`.
    var isHolding = false
    /// `Ruleset.takeover`.
    var held = Takeovers.Held()
    private var entries: [Key: TrackedConnection] = [:]
    private var lastPort: UInt16 = 1_024

    /// The entries that are not retired, in a fixed order.
    var live: [TrackedConnection] {
        entries.values.filter { $0.state == TrackedConnection.established }.sorted { $0.client < $1.client }
    }

    /// The entry for the client's packets of `connection`.
    subscript(connection: TrackedConnection) -> TrackedConnection? { entries[Key(connection)] }

    /// The entry for the packets that `server` sends to `peer`.
    func entry(from server: SocketAddress, to peer: SocketAddress) -> TrackedConnection? {
        entries.values.first { ($0.server, $0.peer, $0.state) == (server, peer, TrackedConnection.established) }
    }

    /// Whether a segment without an entry is dropped.
    func drops(to destination: SocketAddress) -> Bool {
        isHolding || held.addresses.contains(destination.address) || held.ports.contains(destination)
    }

    mutating func add(_ entry: TrackedConnection) { entries[Key(entry)] = entry }

    /// Adds an entry that masquerades with `address`, and returns it.
    mutating func add(_ connection: TrackedConnection, masqueradingAs address: IPAddress) -> TrackedConnection {
        var entry = connection
        lastPort += 1
        entry.peer = SocketAddress(address, port: lastPort)
        add(entry)
        return entry
    }

    mutating func retire(_ connection: TrackedConnection) { entries[Key(connection)] = self[connection]?.retired }

    /// As `Kernel` does on the pod's node. Returns whether there was an entry.
    mutating func replace(_ old: TrackedConnection, by new: TrackedConnection) -> Bool {
        guard let previous = self[old] else { return false }
        var entry = new
        entry.peer = previous.peer
        retire(previous)
        add(entry)
        return true
    }
}

internal import Glibc
import KubeWatch
import NetLink
import Netfilter
import System
import Wire

/// Reads and rewrites conntrack entries. That may take long, so it is not for the loop.
final class Kernel: Sendable {
    /// How often an entry is created whose place a packet has taken meanwhile.
    private static let attemptLimit = 3

    private let table = KernelTable("lbd-handover", isOwned: true)

    /// Tries out what a handover needs, which also loads the kernel's modules. Returns what is missing.
    func check() -> String? {
        guard if_nametoindex("kube-ipvs0") == 0 else { return "kube-proxy is in IPVS mode" }
        // Addresses that are reserved for documentation.
        let ends = (1...4).map { SocketAddress(.v4(IPv4Address(rawValue: 0xC000_0200 + $0)), port: 9) }
        let sample = TrackedConnection(
            transport: TrackedConnection.tcp, client: ends[0], destination: ends[1], server: ends[2], peer: ends[3],
            state: TrackedConnection.established, isAssured: true, timeoutSeconds: 1)
        do throws(Errno) {
            try table.check(Ruleset.hold)
            let socket = try ConntrackSocket()
            try socket.send(sample.deletion, sample.creation(.oneWay), sample.deletion)
            return nil
        } catch {
            return "\(error)"
        }
    }

    /// The connections to `addresses` of clients behind the `uplinks`. Those of this node's own pods and programs do
    /// not depend on who announces the address.
    func list(_ addresses: ClosedRange<IPAddress>, uplinks: Set<UInt32>, slices: EndpointSlices) -> Listing {
        do throws(Errno) {
            let flows = try Conntrack.flows { Listing.isWanted($0, to: addresses) }
            let hops = try Routes.nextHops(to: Set(flows.flatMap { [$0.client.address, $0.destination.address] }))
            let origins = try Dictionary(
                uniqueKeysWithValues: Set(hops.values).map { (hop) throws(Errno) in
                    let kind = try Routes.kind(ofInterface: hop.interfaceIndex)
                    return (hop, Listing.Origin(hop, kind: kind, uplinks: uplinks))
                })
            return Listing(flows.map(\.connection), slices: slices) { hops[$0].flatMap { origins[$0] } }
        } catch {
            return Listing(isCut: true)
        }
    }

    /// Looks for what would break an open connection of the `plan`. It changes no entry.
    func examine(_ plan: Plan, on nodeName: String, donor: String) -> Installation {
        var result = Installation(strandedCount: plan.strandedCount)
        guard plan.strandedCount == 0 else { return result }
        do throws(Errno) {
            let socket = try ConntrackSocket()
            for (node, connections) in plan.connections {
                let open = connections.filter(\.isOpen)
                var entries = open.map(\.forwarded)
                if node == donor {
                    // Its entries are those of the clients, and do not show that it tracks what other nodes send.
                    entries = try Set(open.map(\.server)).map { (pod) throws(Errno) in try Self.probe(pod, socket) }
                }
                if node != nodeName {
                    result.checks += Message.pages(of: entries).map { .init(node: node, entries: $0) }
                } else if !knows(entries) {
                    return Installation(problem: Installation.untracked(on: node))
                }
            }
        } catch {
            result.problem = "\(error)"
        }
        return result
    }

    /// Carries out `Message.Body.check`.
    func knows(_ entries: [TrackedConnection]) -> Bool {
        guard let socket = try? ConntrackSocket() else { return false }
        for entry in entries where (try? Self.known(entry, socket)) == nil { return false }
        return true
    }

    /// Makes the connections of the `plan` lead through this node, `nodeName`.
    func install(_ plan: Plan, on nodeName: String, _ mode: Installation.Mode) -> Installation {
        var result = Installation(strandedCount: plan.strandedCount)
        guard mode != .optional || plan.strandedCount == 0 else { return result }
        do throws(Errno) {
            try hold()
            let socket = try ConntrackSocket()
            for (node, connections) in plan.connections {
                for connection in connections {
                    do throws(Errno) {
                        let own = try socket.find(connection)
                        if let own, mode.keeps(own) {
                            result.superseded.append(connection)
                        } else if node != nodeName {
                            let source = try Self.forward(connection, inPlaceOf: own?.connection, socket)
                            result.moved.append(.init(connection: connection, node: node, source: source))
                        } else if try Self.replace(connection.forwarded, by: connection, socket) {
                            result.moved.append(.init(connection: connection, node: node, source: nil))
                        } else if connection.isOpen, own?.server != connection.server {
                            result.strandedCount += 1
                        }
                    } catch {
                        result.strandedCount += 1
                        result.problem = "\(error)"
                    }
                }
            }
        } catch {
            result.problem = "\(error)"
        }
        return result
    }

    /// Carries out `Message.Body.redirect`. A connection for which that fails breaks, and the others go on.
    func redirect(_ connections: [TrackedConnection]) {
        try? hold()
        guard let socket = try? ConntrackSocket() else { return }
        for connection in connections { _ = try? Self.replace(connection, by: connection.forwarded, socket) }
    }

    /// Carries out `Message.Body.expire`. Without it, these entries would stay for a day.
    func expire(_ connections: [TrackedConnection]) {
        guard let socket = try? ConntrackSocket() else { return }
        for connection in connections { try? socket.send(connection.retired.update) }
    }

    /// Removes the table of `Ruleset.hold`.
    func release() { table.release() }

    /// Adds that table, unless it exists.
    func hold() throws(Errno) { if !table.isInstalled { try table.replace(by: Ruleset.hold) } }

    /// Sends a SYN to a pod, and returns the entry that its node should have then.
    private static func probe(_ pod: SocketAddress, _ socket: borrowing ConntrackSocket) throws(Errno)
        -> TrackedConnection
    {
        let attempt = try TCPSocket(connectingTo: pod)
        let source = try attempt.localAddress()
        let sent = TrackedConnection(
            transport: TrackedConnection.tcp, client: source, destination: pod, server: pod, peer: source, state: 0,
            isAssured: false, timeoutSeconds: 0)
        // The pod network may masquerade it.
        return (try socket.find(sent)?.connection ?? sent).forwarded
    }

    /// Creates the entry for a pod on another node, masqueraded as kube-proxy would. Returns the new source.
    private static func forward(
        _ connection: TrackedConnection, inPlaceOf own: TrackedConnection?, _ socket: borrowing ConntrackSocket
    )
        throws(Errno) -> SocketAddress
    {
        var entry = connection.settled
        entry.peer = SocketAddress(try SourceAddress.towards(connection.server.address), port: 0)
        if let own, own.server == entry.server, own.peer.address == entry.peer.address {
            // The pod's node may still translate this port for this flow, so no other flow must get it.
            entry.peer = own.peer
            try create(entry, .exact, socket)
            return entry.peer
        }
        try create(entry, .anyPeerPort, socket)
        guard let found = try socket.find(entry) else { throw Errno(ENOENT, "find a conntrack entry") }
        return found.connection.peer
    }

    /// On the pod's node: makes the packets of `new` reach the pod with the source that those of `old` have there, and
    /// sends the replies the new way. Returns false if the connection is unknown here.
    private static func replace(
        _ old: TrackedConnection, by new: TrackedConnection, _ socket: borrowing ConntrackSocket
    )
        throws(Errno) -> Bool
    {
        guard let previous = try known(old, socket) else { return false }
        var entry = new.settled
        entry.peer = previous.peer
        // Packets that are still on the old way must reach the pod too, or it would reset the connection.
        let overlap = previous.overlap
        do throws(Errno) {
            // In one call, since packets are lost in between.
            try socket.send(entry.deletion, previous.deletion, overlap.creation(.oneWay), entry.creation(.exact))
        } catch {
            try? create(overlap, .oneWay, socket)
            try create(entry, .exact, socket)
        }
        return true
    }

    /// The entry that leads the packets of `connection` to its server.
    private static func known(_ connection: TrackedConnection, _ socket: borrowing ConntrackSocket) throws(Errno)
        -> TrackedConnection?
    {
        let found = try socket.find(connection)?.connection
        return found?.client == connection.client && found?.server == connection.server ? found : nil
    }

    /// Creates an entry, in place of those that have one of its directions.
    private static func create(
        _ entry: TrackedConnection, _ variant: TrackedConnection.Variant, _ socket: borrowing ConntrackSocket
    )
        throws(Errno)
    {
        var reply = entry
        (reply.client, reply.destination) = (entry.server, entry.peer)
        for attempt in 1...attemptLimit {
            do throws(Errno) {
                // In one call, or the next datagram of a busy flow would take the place again.
                return try socket.send(entry.deletion, entry.creation(variant))
            } catch {
                guard error.code == EEXIST, attempt < attemptLimit else { throw error }
                if variant == .exact { try? socket.send(reply.deletion) }
            }
        }
    }
}

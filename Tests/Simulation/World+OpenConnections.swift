import NetLink
import Wire

@testable import Balancer
@testable import Bypass
@testable import Connections

/// A TCP connection of the first client to a pod.
final class OpenConnection: CustomStringConvertible {
    /// Its first entry, whose `peer` is the source that the pod knows.
    let entry: TrackedConnection
    let pod: Replica
    /// The node through which it was opened.
    let gateway: Int
    /// When a segment or its reply would have been lost.
    var losses: [Instant] = []
    var resetAt: Instant?

    init(_ entry: TrackedConnection, to pod: Replica, through gateway: Int) {
        (self.entry, self.pod, self.gateway) = (entry, pod, gateway)
    }

    var description: String { "the connection to \(entry.destination) through pi\(gateway + 1) to \(pod)" }
}

/// Connections that stay open. A client may send at any instant, so each is checked after every event.
extension World {
    enum Fate { case answered, lost, reset }

    /// Opens a busy and an idle connection to each pod that a new connection can reach now.
    mutating func openConnections() {
        for pod in replicas {
            guard let address = address(of: pod.service), let node = node(for: address), reaches(pod, from: node) else {
                continue
            }
            let number = UInt16(connections.count + idleConnections.count)
            connections.append(open(to: pod, at: address, through: node, fromPort: 30_000 + number))
            idleConnections.append(open(to: pod, at: address, through: node, fromPort: 50_000 + number))
        }
    }

    private func open(to pod: Replica, at address: IPAddress, through node: Int, fromPort port: UInt16)
        -> OpenConnection
    {
        let client = SocketAddress(.v4(client.address), port: port)
        let wanted = TrackedConnection(
            transport: TrackedConnection.tcp, client: client, destination: SocketAddress(address, port: 80),
            server: pod.address, peer: client, state: TrackedConnection.established, isAssured: true,
            timeoutSeconds: 86_400)
        let entry = machines[node].conntrack.add(wanted, masqueradingAs: daemons[node].address)
        if pod.node != node { machines[pod.node].conntrack.add(entry.forwarded) }
        return OpenConnection(entry, to: pod, through: node)
    }

    /// As `DataPlane` does: it makes an idle client send, so that the table resets it.
    func resetIdleConnections(by plan: Bypass.Plan, on node: Int) {
        for connection in idleConnections where connection.resetAt == nil {
            let destination = Destination(transport: .tcp, address: connection.entry.destination)
            guard let entry = machines[node].conntrack[connection.entry], entry.state == TrackedConnection.established,
                case .reset = plan.treatment(of: destination, server: entry.server.address, isEstablished: true)
            else { continue }
            Log.line("\(connection), which is idle, is reset", at: now)
            machines[node].conntrack.retire(entry)
            connection.resetAt = now
        }
    }

    /// The load balancer's address of the Service with this number.
    func address(of service: Int) -> IPAddress? { server.services[Self.key(of: service)]?.ingressAddresses.first }

    /// Records what would happen to a segment of each connection now.
    func sendSegments() {
        for connection in connections where connection.resetAt == nil {
            switch fate(of: connection) {
            case .answered: break
            case .lost: connection.losses.append(now)
            case .reset:
                Log.line("\(connection) is reset", at: now)
                connection.resetAt = now
            }
        }
    }

    /// The node that gets the client's packets for `address`; nil if none does.
    func node(for address: IPAddress) -> Int? {
        daemons.firstIndex { $0.hardwareAddress == client.cachedMAC(of: address) }.flatMap {
            reachesClient($0) ? $0 : nil
        }
    }

    func reachesClient(_ node: Int) -> Bool {
        daemons[node].isLinkUp && lan.carries(from: daemons.count, to: node, at: now)
    }

    func reaches(_ pod: Replica, from node: Int) -> Bool {
        pod.listens(at: now) && connects(node, pod.node) && (node == pod.node || machines[pod.node].hasPodNetwork)
    }

    func fate(of connection: OpenConnection) -> Fate {
        let (first, pod) = (connection.entry, connection.pod)
        guard let node = node(for: first.destination.address) else { return .lost }
        guard var entry = machines[node].conntrack[first] else {
            // kube-proxy takes it for a new connection, which any pod resets.
            let hasPod = replicas.contains { $0.service == pod.service && reaches($0, from: node) }
            return hasPod && !machines[node].conntrack.drops(to: first.destination) ? .reset : .lost
        }
        if daemons[node].bypass?.overdue.contains(pod.address.address) == true { return .reset }
        guard reaches(pod, from: node) else { return .lost }
        let home = machines[pod.node].conntrack
        if pod.node != node {
            guard let next = home[entry.forwarded] else { return home.isHolding ? .lost : .reset }
            entry = next
        }
        guard entry.peer == first.peer else { return .reset }
        return isReplyDelivered(of: connection) ? .answered : .lost
    }

    private func isReplyDelivered(of connection: OpenConnection) -> Bool {
        let (first, home) = (connection.entry, connection.pod.node)
        guard let back = machines[home].conntrack.entry(from: first.server, to: first.peer) else { return false }
        guard back.client != first.client else { return reachesClient(home) }
        guard let node = daemons.firstIndex(where: { $0.address == back.client.address }) else { return false }
        return connects(home, node) && reachesClient(node) && machines[node].conntrack[first]?.peer == back.client
    }
}

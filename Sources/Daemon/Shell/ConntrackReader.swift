import ARP
import EventLoop
import NetLink
import System
import Wire

/// Reads from conntrack who uses shared addresses through this node, whenever the announcer asks.
final class ConntrackReader {
    /// A slower result is dropped: clients may have connected meanwhile.
    private static let timeLimit = Duration.seconds(1)
    /// With more senders than this, there is no result.
    private static let senderLimit = 4096
    /// TCP_CONNTRACK_TIME_WAIT.
    private static let timeWait: UInt8 = 7
    /// That state lasts for 120 s by default. A client whose connection ended in the last ten may be about to open the
    /// next.
    private static let recentTimeoutSeconds: UInt32 = 110

    /// The interfaces that lead to other hosts, and not to this node's pods.
    var uplinks: Set<UInt32> = []
    private let loop: Loop
    private let worker: Worker
    private var isReading = false

    /// - Throws: `Errno` if the kernel gives no descriptor.
    init(for announcer: AnnouncerTransport, loop: Loop) throws(Errno) {
        self.loop = loop
        worker = try Worker(loop: loop)
        announcer.onSendersWanted = { [unowned self, unowned announcer] in
            reportClientsInBackground(of: $0, to: announcer)
        }
    }

    private func reportClientsInBackground(of addresses: Set<IPAddress>, to announcer: AnnouncerTransport) {
        guard !isReading else { return }
        isReading = true
        let limit = loop.now.advanced(by: Self.timeLimit)
        worker.run { [uplinks] in
            (try? Self.senders(to: addresses, uplinks: uplinks)) ?? [:]
        } completion: { [unowned self] senders in
            isReading = false
            if loop.now <= limit { announcer.learn(senders: senders) }
        }
    }

    /// The senders that conntrack has for each of `addresses`; empty if they cannot be determined.
    private static func senders(
        to addresses: Set<IPAddress>, uplinks: Set<UInt32>
    ) throws(Errno) -> [IPAddress: [Sender]] {
        var found: [Client.ID: Sender] = [:]
        var hasEntries = false
        _ = try Conntrack.flows { flow in
            hasEntries = true
            guard addresses.contains(flow.destination.address), found.count <= senderLimit else { return false }
            let id = Client.ID(of: flow.destination.address, host: flow.client.address)
            found[id] = clientActivity(of: flow.connection, mergedWith: found[id])
            return false
        }
        // A refused request looks like an empty list, and kube-proxy's health check alone leaves entries.
        guard hasEntries, found.count <= senderLimit else { return [:] }
        let hops = try Routes.nextHops(to: Set(found.keys.map(\.host)))
        var senders = Dictionary(uniqueKeysWithValues: addresses.map { ($0, [Sender]()) })
        for (id, var sender) in found {
            sender.path = classifyClientPath(nextHop: hops[id.host], uplinks: uplinks)
            senders[id.address]?.append(sender)
        }
        return senders
    }

    /// What `connection` shows of its client, together with what `others` have shown.
    static func clientActivity(of connection: TrackedConnection, mergedWith others: Sender? = nil) -> Sender {
        let isOver =
            connection.transport == TrackedConnection.tcp && connection.state == timeWait
            && connection.timeoutSeconds < recentTimeoutSeconds
        return Sender(
            connection.client.address, isActive: !isOver || others?.isActive == true,
            isTranslated: connection.server != connection.destination || others?.isTranslated == true)
    }

    static func classifyClientPath(nextHop hop: NextHop?, uplinks: Set<UInt32>) -> Sender.Path {
        guard let hop else { return .direct }
        return hop.gateway.map { .router($0) } ?? (uplinks.contains(hop.interfaceIndex) ? .direct : .local)
    }
}

import ClusterState
import Wire

/// The other hosts that use this node's name, as happens if SD cards are written from one image.
///
/// In one cluster, both hosts renew the node's Lease. An entry there that this daemon has not written, with addresses
/// that this host does not have, comes from the other host. Or an earlier daemon of this host has left it, when the
/// host had other addresses; then nobody renews it. Besides, the other daemon answers when it is asked directly, also
/// without a cluster or from another one.
struct Namesake {
    /// How long to wait whether an entry that was there at the start is renewed: longer than from one renewal to the
    /// next.
    private static let proofTime = Duration.seconds(12)
    /// How long a renewal counts: as long as the Lease lasts.
    private static let patience = Duration.seconds(40)
    /// How long a host is news: until it has answered a second time.
    private static let newsTime = Duration.seconds(8)
    /// The most hosts that are remembered.
    private static let hostLimit = 16

    private struct Host {
        /// The addresses that it tells and this host does not have.
        var addresses: Set<IPAddress>
        var firstHeardAt: Instant
        /// When it is forgotten, unless it is heard again.
        var endsAt: Instant
        /// Whether it was seen to be alive.
        var isAlive = false
        /// Whether it gets the name if no Node says whose it is.
        var precedes = false

        /// When it is forgotten at the latest.
        var limit: Instant { isAlive ? endsAt.advanced(by: Namesake.patience) : endsAt }
    }

    private var hosts: [Host] = []
    /// The address at which this host gossips, once that was reported.
    var ownAddress: IPAddress?

    /// Whether no other host is known.
    var isEmpty: Bool { hosts.isEmpty }

    /// Whether the host with this address was heard before.
    func knows(_ address: IPAddress) -> Bool { hosts.contains { $0.addresses.contains(address) } }

    /// Whether the host with this address was first heard some time ago.
    func isOld(_ address: IPAddress, at now: Instant) -> Bool {
        hosts.contains { $0.addresses.contains(address) && $0.firstHeardAt.duration(to: now) >= Self.newsTime }
    }

    /// Another host was heard with these addresses. Unless that `isCertain`, it has yet to be seen whether it is alive.
    /// `precedes` is nil if this says nothing about the order of the two.
    mutating func hear(at addresses: Set<IPAddress>, isCertain: Bool, precedes: Bool?, now: Instant) {
        let index = hosts.firstIndex { !$0.addresses.isDisjoint(with: addresses) }
        guard index != nil || hosts.count < Self.hostLimit else { return }
        var host = index.map { hosts.remove(at: $0) } ?? Host(addresses: addresses, firstHeardAt: now, endsAt: now)
        if precedes != nil { host.addresses = addresses }
        host.precedes = precedes ?? host.precedes
        host.isAlive = host.isAlive || isCertain
        host.endsAt = now.advanced(by: host.isAlive ? Self.patience : Self.proofTime)
        hosts.append(host)
    }

    /// Forgets the hosts that were silent for too long while others were heard, last at `heardAt`. As with any Lease,
    /// silence alone may be this host's fault. If nobody is left to be heard, it takes twice the time.
    mutating func expire(at now: Instant, heardAt: Instant) {
        hosts.removeAll { $0.endsAt <= heardAt || $0.limit <= now }
    }

    /// When the next host is forgotten at the latest.
    var limit: Instant? { hosts.lazy.map(\.limit).min() }

    /// The addresses of the hosts that are alive, ascending.
    var addresses: [IPAddress] { hosts.filter(\.isAlive).flatMap(\.addresses).sorted() }

    /// Whether it has yet to be seen if a host is alive.
    var isInDoubt: Bool { hosts.contains { !$0.isAlive } }

    /// The addresses of the live hosts that have more right to the name than this one, ascending: one that has an
    /// address of the Node, `node`, or else comes first.
    func owners(node: [IPAddress]) -> [IPAddress] {
        hosts.filter { $0.isAlive && ($0.precedes || !$0.addresses.isDisjoint(with: node)) }.flatMap(\.addresses)
            .sorted()
    }
}

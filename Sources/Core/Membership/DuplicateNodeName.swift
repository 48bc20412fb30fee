import Wire

/// The other hosts that use this node's name, as happens if SD cards are written from one image.
///
/// Within one cluster, both hosts renew the node's Lease. An entry that this daemon has not written, with addresses
/// that this host lacks, comes from the other host. Or an earlier daemon left it when this host had other addresses;
/// then nobody renews it. The other daemon also replies to direct requests, even without a cluster or from another one.
struct DuplicateNodeName {
    /// How long to wait for the renewal of an entry that was there at the start: longer than the interval between two
    /// renewals.
    private static let confirmationTimeout = Duration.seconds(12)
    /// How long a renewal counts: as long as the Lease lasts.
    private static let hostLifetime = Duration.seconds(40)
    /// How long a host counts as new: until it has replied a second time.
    private static let newHostPeriod = Duration.seconds(8)
    /// The most hosts that are remembered.
    private static let hostLimit = 16

    private struct Host {
        /// The addresses that it publishes and this host does not have.
        var addresses: Set<IPAddress>
        var firstSeenAt: Instant
        /// When it is forgotten, unless it is seen again.
        var expiresAt: Instant
        /// Whether it was seen to be alive.
        var isAlive = false
        /// Whether it gets the name if no Node object shows whose it is.
        var winsTieBreak = false

        /// When it is forgotten at the latest.
        var latestExpiry: Instant { isAlive ? expiresAt.advanced(by: DuplicateNodeName.hostLifetime) : expiresAt }
    }

    private var hosts: [Host] = []
    /// The address at which this host gossips, once that was reported.
    var ownAddress: IPAddress?

    /// Whether no other host is known.
    var isEmpty: Bool { hosts.isEmpty }

    /// Whether the host with this address was seen before.
    func hasSeenHost(withAddress address: IPAddress) -> Bool { hosts.contains { $0.addresses.contains(address) } }

    /// Whether the host with this address was first seen at least `newHostPeriod` ago.
    func isLongKnownHost(_ address: IPAddress, at now: Instant) -> Bool {
        hosts.contains { $0.addresses.contains(address) && $0.firstSeenAt.duration(to: now) >= Self.newHostPeriod }
    }

    /// Records another host with these addresses. Unless that `isCertain`, it still has to be confirmed as alive.
    /// `winsTieBreak` is nil if this sighting says nothing about the order of the two hosts.
    mutating func recordHost(at addresses: Set<IPAddress>, isCertain: Bool, winsTieBreak: Bool?, now: Instant) {
        let index = hosts.firstIndex { !$0.addresses.isDisjoint(with: addresses) }
        guard index != nil || hosts.count < Self.hostLimit else { return }
        var host = index.map { hosts.remove(at: $0) } ?? Host(addresses: addresses, firstSeenAt: now, expiresAt: now)
        if winsTieBreak != nil { host.addresses = addresses }
        host.winsTieBreak = winsTieBreak ?? host.winsTieBreak
        host.isAlive = host.isAlive || isCertain
        host.expiresAt = now.advanced(by: host.isAlive ? Self.hostLifetime : Self.confirmationTimeout)
        hosts.append(host)
    }

    /// Forgets the hosts that were not seen for too long while the watch delivered other Leases. As with any Lease, the
    /// fault may otherwise be this host's. If the watch delivers nothing, it takes twice the time.
    mutating func expireHosts(at now: Instant, lastWatchEventAt: Instant) {
        hosts.removeAll { $0.expiresAt <= lastWatchEventAt || $0.latestExpiry <= now }
    }

    /// When the next host is forgotten at the latest.
    var nextDeadline: Instant? { hosts.lazy.map(\.latestExpiry).min() }

    /// The addresses of the hosts that are alive, ascending.
    var addresses: [IPAddress] { hosts.filter(\.isAlive).flatMap(\.addresses).sorted() }

    /// Whether some host is not yet confirmed as alive.
    var hasUnconfirmedHost: Bool { hosts.contains { !$0.isAlive } }

    /// The addresses of the live hosts that have more right to the name than this one, ascending: those that have an
    /// address of the Node object, or win the tie-break.
    func rightfulHostAddresses(nodeAddresses: [IPAddress]) -> [IPAddress] {
        let rightful = hosts.filter { $0.isAlive && ($0.winsTieBreak || !$0.addresses.isDisjoint(with: nodeAddresses)) }
        return rightful.flatMap(\.addresses).sorted()
    }
}

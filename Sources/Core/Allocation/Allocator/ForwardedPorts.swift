import KubeWatch
import Wire

/// The ports that the router may forward from the Internet, as a feature reads them from its Lease.
///
/// A node records a forward, and then lists the Services before it asks the router. The leader sees a Service release
/// an address, and then lists the Leases before it assigns any. So one of the two sees what the other has done, however
/// far the watches lag.
struct ForwardedPorts {
    /// A port at an address that a Service has released.
    struct Release {
        var service: ObjectKey
        var address: IPAddress
        var port: Service.Port
        var at: Instant
    }

    private static let releaseMemory = Duration.seconds(60)

    /// The oldest first.
    private(set) var releases: ArraySlice<Release> = []
    /// nil until the feature reports, which it does only where port forwarding is or was in use.
    private var ports: [ForwardedPort]?
    private var needsList = true
    private var isListing = false

    /// All known forwards.
    var all: [ForwardedPort] { ports ?? [] }

    /// Whether `all` has the forwards to every address and port that a Service has released.
    var isComplete: Bool { ports == nil || !needsList && !isListing }

    /// Another Service's forward that would expose the Service `uid` if it had these `ports` at `address`.
    func conflictingForward(forUID uid: String, withPorts ports: [Service.Port], at address: IPAddress)
        -> ForwardedPort?
    {
        let found = all.filter { $0.address == address && $0.uid != uid && ports.contains($0.port) }
        return found.first(where: \.justifiesEviction) ?? found.first
    }

    /// Stores the feature's report. Returns the addresses whose forwards have changed, ascending.
    mutating func replaceReturningChangedAddresses(with new: [ForwardedPort]) -> [IPAddress] {
        defer { ports = new }
        return Set(Set(all).symmetricDifference(new).map(\.address)).sorted()
    }

    /// Records the ports that the Service `old` no longer has in its version `new`, which is nil if it was deleted.
    mutating func recordReleasedPorts(from old: Service?, to new: Service?, at now: Instant) {
        guard ports != nil, let old, old.ingress != new?.ingress || old.ports != new?.ports else { return }
        releases = releases.drop { $0.at.duration(to: now) > Self.releaseMemory }
        for address in old.ingressAddresses {
            let kept = new.flatMap { $0.ingressAddresses.contains(address) ? $0.ports : nil } ?? []
            releases += old.ports.filter { !kept.contains($0) }
                .map { Release(service: old.metadata.key, address: address, port: $0, at: now) }
        }
    }

    /// Requires a new list of the Leases, since a Service may have released an address or a port.
    mutating func markStale() { needsList = true }

    /// Lists the Leases, if that is needed.
    mutating func requestLeaseListIfStale(through outbox: inout Outbox, in turn: inout Turn) {
        guard ports != nil, needsList, !isListing else { return }
        (needsList, isListing) = (false, true)
        outbox.send(.relist(.lease), for: .forwardedPortsList, in: &turn)
    }

    /// Handles the end of the list of the Leases. A failed one is repeated.
    mutating func handleLeaseListResult(_ outcome: Outcome) {
        isListing = false
        if !outcome.isDone { markStale() }
    }
}

extension Allocator {
    /// Stores the feature's report, and queues the Services that it affects.
    mutating func setForwardedPorts(_ ports: [ForwardedPort], at now: Instant) {
        let changed = forwardedPorts.replaceReturningChangedAddresses(with: ports)
        guard isLeader, !changed.isEmpty else { return }
        dhcpLeases.scheduleUnusedLeaseCheck(at: now)
        let waiting = assignments.reasons.filter { if case .forwarded = $0.value { true } else { false } }
        for key in waiting.keys.sorted() { assignments.queue.append(key) }
        for address in changed {
            wakeServices(waitingFor: address)
            for key in book.assignees(of: address) { assignments.queue.append(key) }
        }
    }

    /// See `ClusterView.exclusiveSince`. A Service that is created again under its name counts as the same.
    func portsExclusiveSince(for service: Service) -> Instant? {
        let (key, addresses) = (service.metadata.key, service.ingressAddresses)
        let others = addresses.flatMap(book.assignees).filter { $0 != key }.compactMap { book.entries[$0] }
        guard others.allSatisfy({ !$0.sharing.ports.contains(where: service.ports.contains) }) else { return nil }
        let last = forwardedPorts.releases.last {
            $0.service != key && addresses.contains($0.address) && service.ports.contains($0.port)
        }
        return last?.at ?? .zero
    }

    /// Requests the DHCP leases of forwarded addresses that no Service has. Returns whether one of them is new.
    mutating func queueDHCPRequestsForPortForwards() -> Bool {
        let count = dhcpLeases.entries.count
        for port in forwardedPorts.all where book.assignees(of: port.address).isEmpty {
            // The annotation with the lease's name stays on a Service that has moved to another pool.
            guard let holder = port.lease, dhcpLeases.entries[holder] == nil, port.address.family == .ipv4,
                let pool = pools.pool(holding: port.address) ?? pools.pools.first(where: \.isLeased), pool.isLeased
            else { continue }
            dhcpLeases.queueLeaseRequestIfNew(for: port.service, as: holder, pool: pool.name, preferring: port.address)
        }
        return dhcpLeases.entries.count > count
    }
}

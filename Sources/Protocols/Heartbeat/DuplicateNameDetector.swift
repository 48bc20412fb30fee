public import Wire

/// Detects other live daemons with this node's name, by probing the hosts where one may be.
///
/// The gossip cannot detect them: what it says may be about an old address of this very host, and two daemons with one
/// name never become members of each other's group. The probe is an `inquiry` about the sender's own name. The reply is
/// a `finding` whose `node` is the address that the other daemon gossips at. It repeats a random number, so that a
/// replayed packet proves nothing.
public struct DuplicateNameDetector: Sendable {
    /// How often a host that has replied is probed.
    private static let period = Duration.seconds(5)
    /// How soon a probe without a reply is repeated.
    private static let retryPeriod = Duration.seconds(1)
    /// How long a host is probed after the last sign of a duplicate there.
    private static let timeout = Duration.seconds(90)
    /// The most hosts that are probed.
    private static let limit = 16

    /// The result of handling a packet.
    public enum Reaction: Hashable, Sendable {
        /// Send this packet back to where the other came from.
        case answer(Packet)
        /// A daemon with this node's name is alive, and gossips at this address.
        case alive(at: SocketAddress)
    }

    private struct Host {
        var dueAt: Instant
        var until: Instant
        /// The random number in the probes that await a reply.
        var number: UInt32?
    }

    private let name: String
    private let instance: UInt64
    private var hosts: [SocketAddress: Host] = [:]

    /// The node `name`. `instance` is the random number of its daemon.
    public init(name: String, instance: UInt64) {
        self.name = name
        self.instance = instance
    }

    /// Probes `address` for a while, because the daemon `other` is said to have this node's name there.
    public mutating func addHostToProbe(_ other: UInt64, at address: SocketAddress, now: Instant) {
        guard other != instance, hosts[address] != nil || hosts.count < Self.limit else { return }
        hosts[address, default: Host(dueAt: now, until: now)].until = now.advanced(by: Self.timeout)
    }

    /// Handles a packet with this node's name that came from `source`. This daemon gossips at `own`.
    public mutating func handlePacket(
        _ packet: Packet, from source: SocketAddress, own: SocketAddress, at now: Instant
    ) -> Reaction? {
        guard packet.instance != instance else { return nil }
        guard case .finding(let number, let text, _) = packet.body, let address = SocketAddress(text) else {
            addHostToProbe(packet.instance, at: source, now: now)
            guard case .inquiry(let number, name) = packet.body else { return nil }
            return .answer(self.makePacket(.finding(number: number, node: own.description, silenceMilliseconds: 0)))
        }
        // A host with several addresses may reply from another one than was probed.
        guard let asked = hosts.first(where: { $0.value.number == number })?.key else { return nil }
        hosts[asked] = Host(dueAt: now.advanced(by: Self.period), until: now.advanced(by: Self.timeout))
        return .alive(at: address)
    }

    /// Returns the probes that are due, ascending by address, and schedules their retries.
    public mutating func drainDueProbes(at now: Instant, using rng: inout PRNG) -> [(packet: Packet, to: SocketAddress)]
    {
        hosts = hosts.filter { now < $0.value.until }
        return hosts.filter { $0.value.dueAt <= now }.keys.sorted().map { address in
            let number = hosts[address]?.number ?? UInt32.random(in: .min ... .max, using: &rng)
            hosts[address]?.number = number
            hosts[address]?.dueAt = now.advanced(by: Self.retryPeriod)
            return (makePacket(.inquiry(number: number, node: name)), address)
        }
    }

    /// When the next probe is due.
    public var nextDeadline: Instant? { hosts.values.lazy.map(\.dueAt).min() }

    private func makePacket(_ body: Packet.Body) -> Packet {
        Packet(sender: name, instance: instance, counter: 0, body: body)
    }
}

public import Wire

/// Finds out whether other daemons with this node's name are alive, by asking the hosts where one may be.
///
/// The gossip cannot tell: what it says may be about an old address of this very host, and two daemons with one name
/// never become members of each other's group. The question is an inquiry about the own name, which releases up to 0.3
/// ignore. The answer is a finding whose `node` is the address that the other daemon gossips at. It repeats a random
/// number, so that a recorded packet proves nothing.
public struct Namesakes: Sendable {
    /// How often a host is asked that has answered.
    private static let period = Duration.seconds(5)
    /// How soon an unanswered question is repeated.
    private static let retryPeriod = Duration.seconds(1)
    /// How long a host is asked after its last sign.
    private static let patience = Duration.seconds(90)
    /// The most hosts that are asked.
    private static let limit = 16

    /// What follows from a packet.
    public enum Reaction: Hashable, Sendable {
        /// Send this packet back to where the other came from.
        case answer(Packet)
        /// A daemon with this node's name is alive, and gossips at this address.
        case alive(at: SocketAddress)
    }

    private struct Host {
        var dueAt: Instant
        var until: Instant
        /// The number of the unanswered questions.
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

    /// The daemon `other` is said to have this node's name, at `address`.
    public mutating func suspect(_ other: UInt64, at address: SocketAddress, now: Instant) {
        guard other != instance, hosts[address] != nil || hosts.count < Self.limit else { return }
        hosts[address, default: Host(dueAt: now, until: now)].until = now.advanced(by: Self.patience)
    }

    /// Takes a packet with this node's name that came from `source`. This daemon gossips at `own`.
    public mutating func hear(
        _ packet: Packet, from source: SocketAddress, own: SocketAddress, at now: Instant
    ) -> Reaction? {
        guard packet.instance != instance else { return nil }
        guard case .finding(let number, let text, _) = packet.body, let address = SocketAddress(text) else {
            suspect(packet.instance, at: source, now: now)
            guard case .inquiry(let number, name) = packet.body else { return nil }
            return .answer(self.packet(.finding(number: number, node: own.description, silenceMilliseconds: 0)))
        }
        // A host with several addresses may answer from another one than was asked.
        guard let asked = hosts.first(where: { $0.value.number == number })?.key else { return nil }
        hosts[asked] = Host(dueAt: now.advanced(by: Self.period), until: now.advanced(by: Self.patience))
        return .alive(at: address)
    }

    /// The questions that are due, ascending by address.
    public mutating func takeDue(at now: Instant, using rng: inout PRNG) -> [(packet: Packet, to: SocketAddress)] {
        hosts = hosts.filter { now < $0.value.until }
        return hosts.filter { $0.value.dueAt <= now }.keys.sorted().map { address in
            let number = hosts[address]?.number ?? UInt32.random(in: .min ... .max, using: &rng)
            hosts[address]?.number = number
            hosts[address]?.dueAt = now.advanced(by: Self.retryPeriod)
            return (packet(.inquiry(number: number, node: name)), address)
        }
    }

    /// When the next question is due.
    public var nextDeadline: Instant? { hosts.values.lazy.map(\.dueAt).min() }

    private func packet(_ body: Packet.Body) -> Packet {
        Packet(sender: name, instance: instance, counter: 0, body: body)
    }
}

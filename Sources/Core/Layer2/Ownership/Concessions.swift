import ClusterState
import Wire

/// The addresses that other nodes have taken over from this one. Clients may have heard this node last, so it tells
/// each new owner, which then announces the addresses again. A datagram may be lost, so a concession is sent until the
/// owner answers with its own registers, or `attemptLimit` times.
struct Concessions {
    /// How long to wait for an answer: more than a round trip on a busy network.
    private static let retryPeriod = Duration.milliseconds(200)
    private static let attemptLimit = 3

    private struct Concession {
        var register: Register
        var attemptCount = 0
        var dueAt: Instant
    }

    private var byOwner: [String: [IPAddress: Concession]] = [:]
    /// None is due before this.
    private(set) var nextDeadline: Instant?

    /// Notes that `owner` has taken the addresses of `registers`. These are the registers that this node had until
    /// then.
    mutating func add(_ registers: Registers.Entries, to owner: String, at now: Instant) {
        for (address, register) in registers {
            byOwner[owner, default: [:]][address] = Concession(register: register, dueAt: now)
        }
        nextDeadline = now
    }

    /// The owner `name` has sent `registers`, so it knows of those concessions.
    mutating func answered(by name: String, with registers: Registers.Entries) {
        for (address, _) in registers { byOwner[name]?[address] = nil }
    }

    /// The concessions to send now, ordered by the owners' names.
    mutating func takeDue(at now: Instant) -> [(owner: String, registers: Registers.Entries)] {
        guard let first = nextDeadline, first <= now else { return [] }
        var due: [String: Registers.Entries] = [:]
        for (owner, concessions) in byOwner {
            for (address, var concession) in concessions where concession.dueAt <= now {
                due[owner, default: []].append((address, concession.register))
                concession.attemptCount += 1
                concession.dueAt = now.advanced(by: Self.retryPeriod)
                byOwner[owner]?[address] = concession.attemptCount < Self.attemptLimit ? concession : nil
            }
        }
        byOwner = byOwner.filter { !$0.value.isEmpty }
        nextDeadline = byOwner.values.joined().lazy.map(\.value.dueAt).min()
        return due.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }
}

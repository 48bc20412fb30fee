import Wire

@testable import ARP

/// A host beside the client that takes addresses of the pool as in RFC 5227, while the daemons probe for free ones. It
/// probes, yields to any host that has the address or probes for it too, and otherwise announces and keeps it.
struct CompetingHost {
    private static let interfaceIndex: UInt32 = 1

    private var prober = Prober()
    /// The addresses that it has taken, and when.
    private(set) var takenAt: [IPv4Address: Instant] = [:]
    /// The generation of the last timer.
    private var generation = 0

    init() {
        // No probe is running, so this yields no directives.
        var rng = PRNG(seed: 0)
        _ = prober.handle(.interfaces([Self.interfaceIndex: Client.squatter]), at: .zero, using: &rng)
    }

    /// Handles an event. Returns the frames to broadcast, in order, and the next timer.
    mutating func handle(
        _ event: Prober.Event, at now: Instant, using rng: inout PRNG
    ) -> (frames: [EthernetFrame], wake: (at: Instant, generation: Int)?) {
        var frames: [EthernetFrame] = []
        var wake: (at: Instant, generation: Int)?
        for directive in prober.handle(event, at: now, using: &rng) {
            switch directive {
            case .send(.arp(let frame), for: _): frames.append(frame)
            case .wake(let instant):
                generation += 1
                wake = (instant, generation)
            case .report(.free(let probe)):
                guard case .v4(let address) = probe.address else { continue }
                Log.line("the rival takes \(address)", at: now)
                takenAt[address] = now
                frames.append(.gratuitous(.request, for: address, from: Client.squatter))
            case .report, .send: break
            }
        }
        return (frames, wake)
    }

    /// Starts probing for `address`, in order to take it.
    mutating func startProbing(
        _ address: IPv4Address, at now: Instant, using rng: inout PRNG
    ) -> (frames: [EthernetFrame], wake: (at: Instant, generation: Int)?) {
        handle(.probe(ScopedAddress(.v4(address), on: Self.interfaceIndex)), at: now, using: &rng)
    }

    /// Handles a received frame.
    mutating func receive(
        _ frame: EthernetFrame, at now: Instant, using rng: inout PRNG
    ) -> (frames: [EthernetFrame], wake: (at: Instant, generation: Int)?) {
        var writer = ByteWriter(capacity: EthernetFrame.length)
        frame.write(to: &writer)
        return handle(.received(writer.bytes[...], on: Self.interfaceIndex), at: now, using: &rng)
    }

    /// Handles a timer, unless a later one has been set.
    mutating func fireTimer(
        _ generation: Int, at now: Instant, using rng: inout PRNG
    ) -> (frames: [EthernetFrame], wake: (at: Instant, generation: Int)?) {
        guard generation == self.generation else { return ([], nil) }
        return handle(.timer, at: now, using: &rng)
    }
}

extension World {
    /// Makes the competing host probe for `address`.
    mutating func race(for address: IPv4Address) {
        competingHost = competingHost ?? CompetingHost()
        Log.line("the rival probes for \(address)", at: now)
        carryOut(competingHost?.startProbing(address, at: now, using: &rng))
    }

    mutating func fireCompetingHostTimer(_ generation: Int) {
        carryOut(competingHost?.fireTimer(generation, at: now, using: &rng))
    }

    /// Delivers a frame to the competing host.
    mutating func receiveAtCompetingHost(_ frame: EthernetFrame) {
        carryOut(competingHost?.receive(frame, at: now, using: &rng))
    }

    private mutating func carryOut(_ result: (frames: [EthernetFrame], wake: (at: Instant, generation: Int)?)?) {
        guard let result, let host = competingHost else { return }
        client.squatted.formUnion(host.takenAt.keys)
        if let wake = result.wake { schedule.add(.competingHostTimer(wake.generation), at: max(wake.at, now)) }
        for frame in result.frames {
            for daemon in daemons where lan.carries(from: daemons.count, to: daemon.index, at: now) && !isLost(lan) {
                schedule.add(.frame(daemon.index, frame), at: now.advanced(by: delay()))
            }
        }
    }
}

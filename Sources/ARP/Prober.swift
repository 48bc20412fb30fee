public import Wire

/// Finds out whether addresses are in use, before a Service gets them: RFC 5227 section 2.1.1 for IPv4, and duplicate
/// address detection (RFC 4862 section 5.4) at the same pace for IPv6.
///
/// Many addresses are probed at once, in the order of the requests, and free addresses are reported in the same order.
/// Frames leave in bursts of `calmBurst`, so that this node and its neighbours wake less often. The random times are
/// drawn once for all probes under way: they keep apart hosts that are switched on together, not the addresses of one
/// host.
public struct Prober: Sendable {
    /// PROBE_WAIT: the longest time before the first probe.
    public static let probeWait = Duration.seconds(1)
    /// PROBE_NUM: how many probes are sent for an address.
    public static let probeCount = 3
    /// PROBE_MIN and PROBE_MAX: how long between two probes for an address.
    public static let probeInterval = (least: Duration.seconds(1), most: Duration.seconds(2))
    /// ANNOUNCE_WAIT: how long to wait for a reply after the last probe, before the address counts as free.
    public static let announceWait = Duration.seconds(2)
    /// How many frames may leave at once: 50 a second.
    public static let calmBurst = 5
    /// The burst size from when more than `calmLimit` addresses are probed until none is: 200 frames a second. An
    /// access point that sends broadcasts at 1 Mbit/s takes a sixth of its time for that.
    public static let hurriedBurst = 20
    /// How many addresses are probed at the slower rate. More are probed at once only if Services wait for them.
    public static let calmLimit = 160
    /// How long from the first frame of a burst to the next burst.
    public static let burstInterval = Duration.milliseconds(100)
    /// How long before the same MAC address is reported again for the same watched address.
    private static let sightingPause = Duration.seconds(1)
    /// How many sightings are remembered.
    private static let sightingLimit = 1_024
    /// How many addresses can be probed at once; any further probe fails.
    public static let probeLimit = 1_024

    /// The input of a prober.
    public enum Event: Hashable, Sendable {
        /// The MAC addresses of all interfaces that frames can leave by, by index; replaces the previous ones.
        case interfaces([UInt32: MACAddress])
        /// Probe for an address. A probe that is under way does not start again.
        case probe(ScopedAddress)
        /// The frame of the last `Directive.send` for this probe could not be sent.
        case unsent(ScopedAddress)
        /// Report every host that has an address in these ranges, whether it is probed or not; replaces the previous
        /// ranges.
        case watch([AddressRange])
        /// A whole Ethernet frame came in on the interface with this index.
        case received(ArraySlice<UInt8>, on: UInt32)
        /// The instant of the last `Directive.wake` has come; also harmless at any other time.
        case timer
    }

    /// The result of a probe, or a host seen at a watched address.
    public enum Report: Hashable, Sendable {
        /// No host has claimed the address.
        case free(ScopedAddress)
        /// The host with this MAC address has the address, or is probing for it too.
        case used(ScopedAddress, by: MACAddress)
        /// The probe could not be sent.
        case failed(ScopedAddress)
        /// The host with this MAC address has a watched address; reported once a second at most.
        case seen(ScopedAddress, by: MACAddress)

        /// The probe, or the watched address, that the report is about.
        public var probe: ScopedAddress {
            switch self {
            case .free(let probe), .used(let probe, by: _), .failed(let probe), .seen(let probe, by: _): probe
            }
        }
    }

    /// The output of a prober, to be executed in order.
    public enum Directive: Hashable, Sendable {
        /// Send the frame on the probe's interface.
        case send(Frame, for: ScopedAddress)
        /// Send `Event.timer` at this instant; replaces the instant asked for before.
        case wake(at: Instant)
        /// Pass on this report.
        case report(Report)
    }

    /// A probe that has begun.
    private struct ActiveProbe {
        var sentCount = 0
        /// When the next frame is due; after the last frame, when the probe ends.
        var dueAt: Instant
    }

    /// A host that was seen to have an address.
    private struct Sighting: Hashable {
        var probe: ScopedAddress
        var mac: MACAddress
    }

    private var interfaceMACs: [UInt32: MACAddress] = [:]
    private var watched: [AddressRange] = []
    /// When each sighting was last reported.
    private var sightings: [Sighting: Instant] = [:]
    private var activeProbes: [ScopedAddress: ActiveProbe] = [:]
    /// The probes under way, by the number of frames sent. The intervals are the same for all, so each queue stays in
    /// order.
    private var queues = [[ScopedAddress]](repeating: [], count: probeCount + 1)
    /// When the first frame may be sent, after the random wait (PROBE_WAIT).
    private var beginsAt = Instant.zero
    private var interval = Duration.zero
    /// How many frames of the present burst have left.
    private var burstCount = 0
    /// The earliest time for the next burst.
    private var nextBurstAt = Instant.zero
    private var wakeAt: Instant?
    /// How many frames may leave at once at the present pace.
    private var burstLimit = calmBurst

    /// A prober that knows no interface.
    public init() {}

    /// Whether replies are awaited on the interface with this index.
    public func isProbing(on index: UInt32) -> Bool { activeProbes.keys.contains { $0.interfaceIndex == index } }

    /// Handles an event and returns the directives to execute, in order.
    public mutating func handle(_ event: Event, at now: Instant, using rng: inout PRNG) -> [Directive] {
        var directives: [Directive] = []
        switch event {
        case .interfaces(let macs): self.interfaceMACs = macs
        case .probe(let probe):
            guard activeProbes[probe] == nil else { return [] }
            guard activeProbes.count < Self.probeLimit, interfaceMACs[probe.interfaceIndex] != nil else {
                return [.report(.failed(probe))]
            }
            if activeProbes.isEmpty { chooseRandomDelays(at: now, using: &rng) }
            activeProbes[probe] = ActiveProbe(dueAt: beginsAt)
            if activeProbes.count > Self.calmLimit { burstLimit = Self.hurriedBurst }
            queues[0].append(probe)
            sendAndFinishDueProbes(at: now, &directives)
        case .unsent(let probe): finishProbe(probe, .failed(probe), &directives)
        case .watch(let ranges):
            watched = ranges
            if ranges.isEmpty { sightings = [:] }
        case .received(let bytes, on: let index): reportAddressUse(inFrame: bytes, on: index, at: now, &directives)
        case .timer:
            wakeAt = nil
            sendAndFinishDueProbes(at: now, &directives)
        }
        return directives
    }

    private mutating func chooseRandomDelays(at now: Instant, using rng: inout PRNG) {
        beginsAt = now.advanced(by: .nanoseconds(Int64.random(in: 0...Self.probeWait.nanoseconds, using: &rng)))
        let (least, most) = Self.probeInterval
        interval = .nanoseconds(Int64.random(in: least.nanoseconds...most.nanoseconds, using: &rng))
        burstLimit = Self.calmBurst
    }

    private mutating func finishProbe(_ probe: ScopedAddress, _ report: Report, _ directives: inout [Directive]) {
        guard let active = activeProbes.removeValue(forKey: probe) else { return }
        queues[active.sentCount].removeAll { $0 == probe }
        directives.append(.report(report))
    }
}

extension Prober {
    // MARK: Time

    /// Sends the frames that are due, as far as the burst allows, and ends the probes whose time is over.
    private mutating func sendAndFinishDueProbes(at now: Instant, _ directives: inout [Directive]) {
        var reports: [Directive] = []
        while let probe = queues[Self.probeCount].first, let active = activeProbes[probe], active.dueAt <= now {
            finishProbe(probe, interfaceMACs[probe.interfaceIndex] == nil ? .failed(probe) : .free(probe), &reports)
        }
        while burstCount < burstLimit || nextBurstAt <= now, let probe = nextDueProbe(at: now) {
            if nextBurstAt <= now { (burstCount, nextBurstAt) = (0, now.advanced(by: Self.burstInterval)) }
            burstCount += 1
            sendProbe(probe, at: now, &directives)
        }
        directives += reports
        guard let next = nextDeadline, next != wakeAt else { return }
        wakeAt = next
        directives.append(.wake(at: next))
    }

    /// The probe with the most frames sent, of those that are due: probes under way keep their intervals.
    private func nextDueProbe(at now: Instant) -> ScopedAddress? {
        queues.dropLast().reversed().lazy.compactMap(\.first).first { probe in
            activeProbes[probe].map { $0.dueAt <= now } ?? false
        }
    }

    private mutating func sendProbe(_ probe: ScopedAddress, at now: Instant, _ directives: inout [Directive]) {
        guard var active = activeProbes[probe], let own = interfaceMACs[probe.interfaceIndex] else {
            return finishProbe(probe, .failed(probe), &directives)
        }
        queues[active.sentCount].removeFirst()
        active.sentCount += 1
        active.dueAt = now.advanced(by: active.sentCount < Self.probeCount ? interval : Self.announceWait)
        queues[active.sentCount].append(probe)
        activeProbes[probe] = active
        directives.append(.send(.probe(for: probe.address, from: own), for: probe))
    }

    private var nextDeadline: Instant? {
        let heads = queues.map { queue in queue.first.flatMap { activeProbes[$0]?.dueAt } }
        let frame = heads.dropLast().compactMap { $0 }.min().map { burstCount < burstLimit ? $0 : max($0, nextBurstAt) }
        return [heads.last ?? nil, frame].compactMap { $0 }.min()
    }

    // MARK: Frames

    /// Ends the probe that a frame conflicts with, or reports the use of a watched address. Ignores other frames.
    private mutating func reportAddressUse(
        inFrame bytes: ArraySlice<UInt8>, on index: UInt32, at now: Instant, _ directives: inout [Directive]
    ) {
        guard let frame = try? Frame(bytes), let (address, mac) = frame.claimedAddress ?? frame.probedAddress else {
            return
        }
        // One interface of this node may receive what another one sends.
        guard mac != .zero, !mac.isMulticast, !interfaceMACs.values.contains(mac) else { return }
        let probe = ScopedAddress(address, on: index)
        guard activeProbes[probe] == nil else { return finishProbe(probe, .used(probe, by: mac), &directives) }
        // A host that probes for an address does not have it. The owner replies, and the host leaves the address alone.
        guard frame.probedAddress == nil, watched.contains(where: { $0.contains(address) }) else { return }
        let sighting = Sighting(probe: probe, mac: mac)
        if let last = sightings[sighting], last.duration(to: now) < Self.sightingPause { return }
        if sightings.count >= Self.sightingLimit { sightings = [:] }
        sightings[sighting] = now
        directives.append(.report(.seen(probe, by: mac)))
    }
}

extension Frame {
    /// The address that the frame's sender claims to have, and its MAC address (RFC 5227 section 2.4).
    fileprivate var claimedAddress: (IPAddress, MACAddress)? {
        switch self {
        case .arp(let frame):
            let packet = frame.packet
            guard packet.senderProtocolAddress != .unspecified else { return nil }
            return (.v4(packet.senderProtocolAddress), packet.senderHardwareAddress)
        case .ndp(let frame):
            guard case .advertisement(let message) = frame.message else { return nil }
            return (.v6(message.target), message.targetHardwareAddress ?? frame.source)
        }
    }

    /// The address that the frame's sender probes for, and its MAC address. That is a conflict only for a host that
    /// probes for the address at the same time (RFC 5227 section 2.1.1, RFC 4862 section 5.4.3).
    fileprivate var probedAddress: (IPAddress, MACAddress)? {
        switch self {
        case .arp(let frame):
            let packet = frame.packet
            guard packet.operation == .request, packet.senderProtocolAddress == .unspecified else { return nil }
            return (.v4(packet.targetProtocolAddress), packet.senderHardwareAddress)
        case .ndp(let frame):
            guard case .solicitation(let message) = frame.message, frame.sourceAddress == .unspecified else {
                return nil
            }
            return (.v6(message.target), frame.source)
        }
    }
}

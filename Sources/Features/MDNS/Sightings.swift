import Wire

/// The host names that this node has heard others answer for. They stay in memory unless an object asks for one.
struct Sightings {
    /// Beyond it, the half that was heard least recently is forgotten.
    private static let limit = 512

    private struct Sighting {
        var address: IPAddress
        var firstAt: Instant
        var lastAt: Instant
    }

    private var byName: [String: Sighting] = [:]

    mutating func record(_ name: String, _ address: IPAddress, at now: Instant) {
        var sighting = byName[name] ?? Sighting(address: address, firstAt: now, lastAt: now)
        // People know their devices by the IPv4 address.
        if address.family == .ipv4 { sighting.address = address }
        sighting.lastAt = now
        byName[name] = sighting
        guard byName.count > Self.limit else { return }
        for (name, _) in byName.sorted(by: { $0.value.lastAt < $1.value.lastAt }).prefix(Self.limit / 2) {
            byName[name] = nil
        }
    }

    /// Forgets the answers with a Service's address: those come from other nodes.
    mutating func forget(where isServiceAddress: (IPAddress) -> Bool) {
        byName = byName.filter { !isServiceAddress($0.value.address) }
    }

    /// The devices that were heard before the view was last `confirmed`. A later answer may have the address of a
    /// Service that this node has not learnt of.
    func devices(before confirmed: Instant, today: Int, at now: Instant) -> [String: Reservations.Device] {
        byName.compactMapValues { sighting in
            let ageDays = Int(sighting.lastAt.duration(to: now).components.seconds / 86_400)
            guard sighting.firstAt < confirmed, ageDays <= Reservations.lifetimeDays else { return nil }
            return Reservations.Device(address: sighting.address, seenDay: today - ageDays)
        }
    }
}

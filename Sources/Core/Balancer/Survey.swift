import NetLink
import Wire

/// The gateways around this node, and which faults of the network have been reported.
struct Survey {
    /// How often the gateways are looked up: nothing reports a new default route.
    private static let period = Duration.seconds(60)
    /// How long after a change of an interface they are looked up: its routes come a little later.
    private static let delay = Duration.seconds(2)
    /// The most reported faults that are remembered.
    static let faultLimit = 1_024
    /// Nothing shows the end of a `Fault.sighting`. It counts as over once it has not been seen for this long.
    private static let sightingLifetime = Duration.seconds(3_600)

    /// Something that is reported once while it lasts. Its text tells it from others.
    enum Fault: Hashable { case flaw(String), leftover(IPAddress, String), sighting(String) }

    /// The gateways of this node's interfaces, by interface. One that is gone stays until another takes its place: it
    /// may come back.
    private(set) var found: [UInt32: Set<IPAddress>] = [:]
    /// The gateways that the kernel reaches by another interface than their own.
    private(set) var detours: [Gateway] = []
    /// When the gateways are looked up next.
    private(set) var dueAt: Instant?
    /// Whether the gateways are being looked up to be asked by ARP.
    var isForQuestions = false
    /// Whether pools and networks have to be compared anew.
    var isStale = true
    /// Whether the networks have changed, so that a configuration which was refused for their sake is considered again.
    var areNetworksNew = false
    /// When each reported fault was seen last.
    private(set) var told: [Fault: Instant] = [:]

    /// An interface has changed.
    mutating func linksChanged(at now: Instant) { dueAt = now.advanced(by: Self.delay) }

    /// Whether to look up the gateways now. Old sightings are forgotten at the same pace.
    mutating func isDue(at now: Instant) -> Bool {
        guard let dueAt, dueAt <= now else { return false }
        self.dueAt = now.advanced(by: Self.period)
        told = told.filter { if case .sighting = $0 { $1.duration(to: now) < Self.sightingLifetime } else { true } }
        return true
    }

    /// The gateways of this node's interfaces, ascending.
    var gateways: [IPAddress] { Set(found.values.joined()).sorted() }

    /// Notes gateways that were found on some interfaces. Returns whether that is news.
    mutating func note(_ gateways: [Gateway]) -> Bool {
        let before = found
        detours = gateways.filter { $0.detour != nil }
        for (index, group) in Dictionary(grouping: gateways, by: \.interfaceIndex) {
            found[index] = Set(group.map { .v4($0.address) })
        }
        return found != before
    }

    /// Notes that `fault` is seen. Returns whether to report it: it is new, and there are not too many.
    mutating func tell(_ fault: Fault, at now: Instant) -> Bool {
        (told.count < Self.faultLimit || told[fault] != nil) && told.updateValue(now, forKey: fault) == nil
    }

    /// Forgets the faults that are over, so that they are reported again if they return.
    mutating func forget(where isOver: (Fault) -> Bool) { told = told.filter { !isOver($0.key) } }
}

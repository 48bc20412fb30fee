import Wire

/// Notices that a host has lost the link with its address, and replies by another: Linux answers ARP for any of its
/// addresses on any interface, so a Pi without its cable replies by Wi-Fi. The pod network may still use the cable.
struct Links {
    /// The MAC addresses that have replied while all was well.
    private var usual: Set<MACAddress> = []
    /// Those that have replied to the last question.
    private(set) var answers: Set<MACAddress> = []
    /// Whether the daemon on either side says that it has lost its link.
    var isUnplugged = false

    /// Whether a reply from `stations` leaves open that the pods can be reached.
    func isDoubtful(_ stations: Set<MACAddress>) -> Bool { isUnplugged || !usual.isSubset(of: stations) }

    /// Notes who has replied to a question.
    mutating func note(_ stations: Set<MACAddress>, isAllWell: Bool) {
        answers = stations
        if isAllWell { usual.formUnion(stations) }
    }

    /// The host is reachable by the links that replied last.
    mutating func settle() { if !isUnplugged { usual = answers } }
}

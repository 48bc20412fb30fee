import Wire

/// Notices that a host has lost the link with its address, and replies by another: Linux answers ARP for any of its
/// addresses on any interface, so a Pi without its cable replies by Wi-Fi. The pod network may still use the cable.
struct HostLinks {
    /// The MAC addresses that have replied while all was well.
    private var usualMACAddresses: Set<MACAddress> = []
    /// The MAC addresses that have replied to the last request.
    private(set) var lastRepliers: Set<MACAddress> = []
    /// Whether the daemon on either side says that it has lost its link.
    var isUnplugged = false

    /// Whether replies from only these `senders` leave in doubt that the pods can be reached.
    func mayHaveLostLink(repliesFrom senders: Set<MACAddress>) -> Bool {
        isUnplugged || !usualMACAddresses.isSubset(of: senders)
    }

    /// Records the senders of the replies to a request.
    mutating func recordReplies(from senders: Set<MACAddress>, isAllWell: Bool) {
        lastRepliers = senders
        if isAllWell { usualMACAddresses.formUnion(senders) }
    }

    /// Call this when the host has proved reachable by the links that replied last.
    mutating func acceptLastRepliersAsUsual() { if !isUnplugged { usualMACAddresses = lastRepliers } }
}

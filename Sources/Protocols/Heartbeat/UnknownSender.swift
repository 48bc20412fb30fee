internal import Wire

/// The last packet of a daemon that the gossip does not call alive, or did not until lately.
struct UnknownSender: Hashable {
    let instance: UInt64
    let counter: UInt64
    /// When it was last reported as reachable.
    var reportedAt: Instant?
    /// Whether it was reported to announce addresses.
    var isReportedAnnouncing = false

    /// Whether `packet` is not newer than the last one of the same daemon: it was recorded and sent again.
    func isReplay(_ packet: Packet) -> Bool { packet.instance == instance && packet.counter <= counter }

    /// The record after `packet`; a new one if another daemon uses the name.
    func updated(with packet: Packet) -> UnknownSender {
        UnknownSender(
            instance: packet.instance, counter: packet.counter, reportedAt: reportedAt,
            isReportedAnnouncing: isReportedAnnouncing && packet.instance == instance)
    }
}

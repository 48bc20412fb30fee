import Wire

/// Decides whether an API server has lost its etcd while other servers may still have theirs.
///
/// Without a quorum no server has etcd, and then the address should not move. So the owner is the last to report that
/// its etcd is missing, and the first to report that it is back.
struct EtcdOutageDetector {
    /// How long etcd must be missing until that counts: on the owner, and on the other hosts. An etcd leader election,
    /// or a slow SD card, takes some seconds.
    static let missing = (owner: Duration.seconds(12), others: Duration.seconds(3))
    /// How long etcd must be back until that counts.
    static let back = (owner: Duration.zero, others: Duration.seconds(5))

    /// Whether the server counts as one without etcd.
    private(set) var isEtcdDown = false
    /// Since when the results have contradicted `isEtcdDown`.
    private var changingSince: Instant?

    /// Records whether the server had its etcd at `time`. `isOwner` says whether this host announces the address.
    mutating func recordResult(hasEtcd: Bool, isOwner: Bool, at time: Instant) {
        guard hasEtcd == isEtcdDown else {
            changingSince = nil
            return
        }
        let since = changingSince ?? time
        let limits = isEtcdDown ? Self.back : Self.missing
        let isDue = since.advanced(by: isOwner ? limits.owner : limits.others) <= time
        if isDue { isEtcdDown.toggle() }
        changingSince = isDue ? nil : since
    }
}

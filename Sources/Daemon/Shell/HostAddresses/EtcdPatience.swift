import Wire

/// Whether an API server is without its etcd while others may have theirs.
///
/// Without a quorum no server has one, and then the address is to stay. So the host that answers for it is the last to
/// say that its etcd is missing, and the first to say that it is back.
struct EtcdPatience {
    /// How long etcd must be missing until that counts: on the host that answers, and on the others. A new leader of
    /// etcd, or a slow SD card, takes some seconds.
    static let missing = (owner: Duration.seconds(12), others: Duration.seconds(3))
    /// How long it must be back.
    static let back = (owner: Duration.zero, others: Duration.seconds(5))

    /// Whether the server counts as one without etcd.
    private(set) var isOver = false
    /// Since when the answers say something else than `isOver`.
    private var changingSince: Instant?

    /// Notes whether the server had its etcd when it was asked at `time`. `isOwner` says whether this host answers for
    /// the address.
    mutating func note(hasEtcd: Bool, isOwner: Bool, at time: Instant) {
        guard hasEtcd == isOver else {
            changingSince = nil
            return
        }
        let since = changingSince ?? time
        let limits = isOver ? Self.back : Self.missing
        let isDue = since.advanced(by: isOwner ? limits.owner : limits.others) <= time
        if isDue { isOver.toggle() }
        changingSince = isDue ? nil : since
    }
}

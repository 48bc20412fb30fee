import KubeWatch
import Wire

/// Shares the `Reservations` between the nodes through the Lease `lbd-names`.
///
/// Any node may write, since the leader may publish no names or be in another network than a device. The others wait
/// longer, so a change usually costs one write.
struct ReservationStore {
    static let leaseName = "lbd-names"
    private static let followerDelay = Duration.seconds(3)

    /// Those of the Lease, with this node's changes since.
    var reservations = Reservations()
    /// When to try the next write; nil while the Lease is up to date.
    private(set) var writeAt: Instant?
    private var lease: Lease?
    private var backoff = Backoff(first: .seconds(2), longest: .seconds(300))

    /// Records the Lease as the watch shows it. Returns whether it was deleted, which is how people release names.
    mutating func adopt(_ new: Lease?) -> Bool {
        guard new != lease else { return false }
        let wasDeleted = lease != nil && lease?.metadata.uid != new?.metadata.uid
        if let new { reservations = Reservations(new.addresses ?? "") } else { reservations.release() }
        (lease, writeAt) = (new, nil)
        backoff.reset()
        return wasDeleted
    }

    /// Whether to write `text` now: it differs, it is based on the `current` Lease, and it has waited long enough.
    mutating func beginWriteIfDue(of text: String, over current: Lease?, isLeader: Bool, at now: Instant) -> Bool {
        guard current == lease, text != lease?.addresses ?? "" else {
            writeAt = nil
            return false
        }
        if let writeAt, now < writeAt { return false }
        let hasWaited = writeAt != nil
        writeAt = now.advanced(by: backoff.next() + (isLeader ? .zero : Self.followerDelay))
        return hasWaited
    }
}

import KubeWatch
import Wire

/// Collects the changes to `Saved`, and has them written to the state folder.
package struct SavedStateStore: Sendable {
    /// How long a change waits, so that a burst of them is written once.
    private static let saveDelay = Duration.seconds(1)

    /// The state with all changes, written or not.
    package private(set) var saved: Saved
    /// When to write; nil if nothing has changed.
    package private(set) var nextDeadline: Instant?
    private var hasPruned = false
    private var uids: [ObjectKey: String] = [:]

    /// Starts from what the previous daemon saved.
    package init(_ saved: Saved = Saved()) { self.saved = saved }

    /// Saves that the Service `key` is announced at `address`. Returns false if that was so before a restart too.
    package mutating func addAnnouncement(of key: ObjectKey, uid: String, at address: IPAddress, now: Instant) -> Bool {
        uids[key] = uid
        let announced = saved.announced[uid] ?? []
        guard !announced.contains(address.description) else { return false }
        saved.announced[uid] = (announced + [address.description]).sorted()
        scheduleWrite(at: now)
        return true
    }

    /// Saves that the Service `key` is no longer announced at `address`.
    package mutating func removeAnnouncement(of key: ObjectKey, at address: IPAddress, now: Instant) {
        guard let uid = uids[key], let announced = saved.announced[uid], announced.contains(address.description) else {
            return
        }
        let left = announced.filter { $0 != address.description }
        saved.announced[uid] = left.isEmpty ? nil : left
        if left.isEmpty { uids[key] = nil }
        scheduleWrite(at: now)
    }

    /// Drops the previous daemon's announcements that this one has not renewed. Only the first call counts.
    package mutating func prunePreviousAnnouncementsOnce(at now: Instant) {
        guard !hasPruned else { return }
        hasPruned = true
        let known = Set(uids.values)
        let kept = saved.announced.filter { known.contains($0.key) }
        guard kept.count < saved.announced.count else { return }
        saved.announced = kept
        scheduleWrite(at: now)
    }

    /// Saves the Services of an address that this node could announce, for an offline start; empty if it could not.
    package mutating func setOfflineServices(_ services: [ObjectKey], at address: IPAddress, now: Instant) {
        let old = saved.remembered[address]
        let new = services.isEmpty ? nil : Array(services.prefix(OfflineStart.serviceLimit))
        guard new != old, old != nil || saved.remembered.count < OfflineStart.addressLimit else { return }
        saved.remembered[address] = new
        scheduleWrite(at: now)
    }

    /// Saves the DHCP leases of the Services.
    package mutating func setDHCPLeases(_ leases: Saved.Leases, at now: Instant) {
        guard leases != saved.leases else { return }
        saved.leases = leases
        scheduleWrite(at: now)
    }

    private mutating func scheduleWrite(at now: Instant) {
        if nextDeadline == nil { nextDeadline = now.advanced(by: Self.saveDelay) }
    }

    /// Writes the changes once the delay is over. A daemon that ends writes `atOnce`.
    package mutating func writeIfDue(atOnce: Bool = false, in turn: inout Turn) {
        guard let due = nextDeadline, atOnce || due <= turn.now else { return }
        nextDeadline = nil
        turn.emit(.save(saved))
    }
}

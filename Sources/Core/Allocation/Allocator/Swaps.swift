import KubeWatch
import Wire

/// Services that wait for each other's addresses.
///
/// Two statuses cannot be written at once, and two Services must never have one address. So one Service of a cycle
/// releases its address, and each of the others moves as soon as the write before it has succeeded. Meanwhile the
/// addresses are reserved, so that no other Service gets them. The first Service keeps its pool annotation: by that, a
/// new leader finds the swap and completes it.
struct Swaps {
    /// The Services that have addresses and wait for others that are in use, and those that wait for a reservation.
    private(set) var waiting: Set<ObjectKey> = []
    /// The addresses that the Services of the current swaps will have, as reservations.
    var reservations = AddressBook()
    /// Whether to plan anew.
    var isStale = false

    /// Whether the Service `key` takes part in a swap.
    func includes(_ key: ObjectKey) -> Bool { reservations.entries[key] != nil }

    /// Adds the Service `key` if it is in a swap or `isBlocked`: it has addresses, and others have those it requests.
    mutating func addWaitingIfBlockedOrSwapping(_ key: ObjectKey, isBlocked: Bool) {
        guard isBlocked || includes(key) else { return }
        waiting.insert(key)
        isStale = true
    }

    /// Removes the Service `key`, which is reconciled again or is gone. A swap that includes it is planned anew.
    mutating func removeWaitingService(_ key: ObjectKey) {
        waiting.remove(key)
        if includes(key) { isStale = true }
    }
}

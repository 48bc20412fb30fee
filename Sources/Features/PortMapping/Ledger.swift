import KubeWatch
import Wire

/// The entries of all nodes: those in the Lease `lbd-forwards`, and this node's that are not written yet.
///
/// With it, every node can show all forwards, and a new owner can remove those that it has not made.
struct Ledger: Sendable {
    static let leaseName = "lbd-forwards"

    private let node: String
    private(set) var lease: Lease?
    private var stored: [Forward: Entry]
    /// nil stands for a deletion.
    private var unwritten: [Forward: Entry?] = [:]
    private var backoff = Backoff(first: .seconds(1), longest: .seconds(10))
    /// When to repeat a write that the watch has not shown.
    private(set) var retryAt: Instant?

    /// The `saved` entries count until the Lease is known.
    init(node: String, saved: [Entry] = []) {
        self.node = node
        stored = Dictionary(saved.map { ($0.forward, $0) }) { $1 }
    }

    var isEmpty: Bool { stored.isEmpty && unwritten.isEmpty }

    /// Ascending.
    var entries: [Entry] { Set(stored.keys).union(unwritten.keys).sorted().compactMap { self[$0] } }

    subscript(forward: Forward) -> Entry? {
        get { unwritten[forward] ?? stored[forward] }
        set { unwritten[forward] = .some(newValue) }
    }

    /// The requests for `forward` that the Lease covers; nil if there are none. One that was granted needs no Lease: it
    /// is renewed even while none can be written.
    func recorded(_ forward: Forward) -> Entry.Scope? {
        guard let own = self[forward], own.mayExist else { return nil }
        guard let entry = stored[forward], entry.mayExist else { return own.method == nil ? nil : own.scope }
        return entry.isClosing == true ? nil : entry.scope
    }

    /// Records the Lease as the watch shows it; nil if there is none. The forwards that this node has `renewed` are put
    /// back if they have vanished.
    mutating func adopt(_ new: Lease?, renewed: Set<Forward> = []) {
        guard new != lease || new == nil && !stored.isEmpty else { return }
        let fresh = Dictionary(Entry.decode(new?.addresses).map { ($0.forward, $0) }) { $1 }
        // Closing forwards are not restored, so that deleting the Lease makes lbd forget them.
        let lost = entries.filter { entry in
            entry.mayExist && entry.isClosing != true && fresh[entry.forward]?.mayExist != true
                && (renewed.contains(entry.forward) || unwritten[entry.forward] != nil
                    || new == nil && entry.node == node)
        }
        // What another node has written meanwhile shows that it has taken over.
        unwritten = unwritten.filter { forward, _ in fresh[forward] == stored[forward] || fresh[forward]?.node == node }
        for entry in lost { self[entry.forward] = entry }
        (lease, stored, retryAt) = (new, fresh, nil)
        backoff.reset()
    }

    /// Drops this node's changes to the stored records of addresses that another node may have asked for since.
    mutating func yield(where isOthers: (IPAddress) -> Bool) {
        unwritten = unwritten.filter { stored[$0.key]?.mayExist != true || !isOthers($0.key.target.address) }
    }

    /// The text to write now, if any.
    mutating func beginWriteIfDue(at now: Instant) -> String? {
        if let retryAt, now < retryAt { return nil }
        unwritten = unwritten.filter { $1 != stored[$0] }
        retryAt = unwritten.isEmpty ? nil : now.advanced(by: backoff.next())
        return unwritten.isEmpty ? nil : Entry.encode(entries)
    }
}

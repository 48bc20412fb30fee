import KubeWatch
import Wire

/// The entries of all nodes: those in the Lease `lbd-forwards`, and this node's that are not written yet.
///
/// With it, every node can show all forwards, and a new owner can remove those that it has not made.
struct Ledger: Sendable {
    static let leaseName = "lbd-forwards"
    private typealias Table = [IPAddress: [Entry]]

    private let node: String
    private var lease: Lease?
    private var stored: Table
    private var unwritten: Table = [:]
    private var backoff = Backoff(first: .seconds(1), longest: .seconds(300))
    /// When to repeat a write that the watch has not shown.
    private(set) var retryAt: Instant?

    /// The `saved` entries count until the Lease is known.
    init(node: String, saved: [Entry] = []) {
        self.node = node
        stored = Table(grouping: saved, by: \.address)
    }

    /// Ascending.
    var entries: [Entry] { stored.merging(unwritten) { $1 }.values.joined().sorted { $0.forward < $1.forward } }

    /// The forwards that the router may have.
    var granted: Set<Forward> { Set(entries.filter { $0.method != nil }.map(\.forward)) }

    subscript(address: IPAddress) -> [Entry] {
        get { unwritten[address] ?? stored[address] ?? [] }
        set { unwritten[address] = newValue }
    }

    /// Takes the Lease as the watch shows it; nil if there is none.
    mutating func adopt(_ new: Lease?) {
        guard new != lease || new == nil && !stored.isEmpty else { return }
        let fresh = Table(grouping: Entry.decode(new?.addresses), by: \.address)
        if new == nil { unwritten.merge(stored.filter { $1.first?.node == node }) { newer, _ in newer } }
        // What another node has written meanwhile shows that it has taken over.
        unwritten = unwritten.filter { address, _ in
            fresh[address] == stored[address] || fresh[address]?.first?.node ?? node == node
        }
        (lease, stored, retryAt) = (new, fresh, nil)
        backoff.reset()
    }

    /// The text to write now, if any.
    mutating func takeWrite(at now: Instant) -> String? {
        if let retryAt, now < retryAt { return nil }
        unwritten = unwritten.filter { Set($1) != Set(stored[$0] ?? []) }
        retryAt = unwritten.isEmpty ? nil : now.advanced(by: backoff.next())
        return unwritten.isEmpty ? nil : Entry.encode(entries)
    }
}

import Wire

/// What this node knows of the addresses in its `hostAddresses`.
///
/// They are elected by the gossip alone, without the API server: one of them may be the API server's own. A new daemon
/// first asks the others for their registers. An address that no node has had is probed before it is answered for.
package struct HostAddresses: Sendable {
    /// The entries of the settings.
    private let entries: [HostAddress]
    /// The number of each address's entry.
    private let entryByAddress: [IPAddress: Int]
    /// The last result of each entry's check; nil before the first.
    private var results: [CheckResult?]

    init(_ entries: [HostAddress]) {
        self.entries = entries
        results = entries.map { $0.isChecked ? nil : CheckResult(.passes) }
        let pairs = entries.enumerated().flatMap { number, entry in entry.addresses.map { ($0, number) } }
        entryByAddress = Dictionary(pairs) { first, _ in first }
    }

    /// Whether the settings have none.
    package var isEmpty: Bool { entries.isEmpty }

    /// All of them, ascending.
    package var all: [IPAddress] { entryByAddress.keys.sorted() }

    package func includes(_ address: IPAddress) -> Bool { entryByAddress[address] != nil }

    /// The first address of the same entry: its order counts for all of them, so that they go to one host.
    package func subject(of address: IPAddress) -> IPAddress {
        entryByAddress[address].flatMap { entries[$0].addresses.first } ?? address
    }

    /// Notes the result of the check with this number. Returns the addresses that it is about, if the others are to
    /// hear of it.
    mutating func note(_ result: CheckResult, of entry: Int) -> [IPAddress] {
        guard entries.indices.contains(entry) else { return [] }
        let old = results[entry]
        results[entry] = result
        return old?.verdict == result.verdict ? [] : entries[entry].addresses
    }

    /// The previous daemon answered for `address` until just now: the check passes until it is known to fail.
    mutating func inherit(_ address: IPAddress) {
        if let entry = entryByAddress[address], results[entry] == nil { results[entry] = CheckResult(.passes) }
    }

    package func result(at address: IPAddress) -> CheckResult? { entryByAddress[address].flatMap { results[$0] } }

    /// What the others are told: each address, and how its check stands.
    package var verdicts: [IPAddress: CheckResult.Verdict] {
        entryByAddress.mapValues { results[$0]?.verdict ?? .starting }
    }
}

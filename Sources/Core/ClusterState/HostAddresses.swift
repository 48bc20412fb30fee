import Wire

/// What this node knows of the addresses in its `hostAddresses`.
///
/// Their owners are elected by the gossip alone, since one of the addresses may be the API server's own. A new daemon
/// first fetches the others' owner records. An address that no node has had is probed before it is announced.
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

    /// The first address of the same entry. Its hash order is used for all of them, so that they go to one host.
    package func firstAddressInGroup(of address: IPAddress) -> IPAddress {
        entryByAddress[address].flatMap { entries[$0].addresses.first } ?? address
    }

    /// Records the result of the check with this number. Returns the entry's addresses if the verdict has changed, and
    /// so has to be published.
    mutating func recordCheckReturningChanged(_ result: CheckResult, forEntry entry: Int) -> [IPAddress] {
        guard entries.indices.contains(entry) else { return [] }
        let old = results[entry]
        results[entry] = result
        return old?.verdict == result.verdict ? [] : entries[entry].addresses
    }

    /// Assumes that the check passes until it is known to fail: the previous daemon announced `address` until just now.
    mutating func assumeCheckPassesIfUnknown(for address: IPAddress) {
        if let entry = entryByAddress[address], results[entry] == nil { results[entry] = CheckResult(.passes) }
    }

    /// The last result of the check of `address`; nil before the first, or if it is no host address.
    package func checkResult(for address: IPAddress) -> CheckResult? { entryByAddress[address].flatMap { results[$0] } }

    /// The verdict of each address's check, which is published to the other nodes.
    package var checkVerdicts: [IPAddress: CheckResult.Verdict] {
        entryByAddress.mapValues { results[$0]?.verdict ?? .starting }
    }
}

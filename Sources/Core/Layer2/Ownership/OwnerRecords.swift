import Wire

/// The owner record of each address, as far as this daemon knows. There is also a digest of each node's records, by
/// which two daemons notice that theirs differ.
struct OwnerRecords: Hashable {
    /// The most addresses with a record; lbd serves half as many. Further ones are not kept.
    static let limit = 20_000

    private(set) var entries: [IPAddress: OwnerRecord] = [:]
    /// For each node the digests of its records, combined by XOR.
    private(set) var digests: [String: UInt64] = [:]
    /// Counts the changes.
    private(set) var version = 0
    private let mutations: Mutation

    init(mutations: Mutation = []) { self.mutations = mutations }

    subscript(address: IPAddress) -> OwnerRecord? { entries[address] }

    /// The result of merging a record that another daemon has sent.
    enum MergeResult: Hashable {
        /// The record was stored.
        case adopted
        /// The record was known already, or there is no room for it.
        case unchanged
        /// This later record stays instead.
        case outdated(by: OwnerRecord)
    }

    /// Merges a record for `address` that another daemon has sent.
    mutating func merge(_ record: OwnerRecord, for address: IPAddress) -> MergeResult {
        if let known = entries[address] {
            if record == known { return .unchanged }
            guard record.wins(over: known, for: address, mutations) else { return .outdated(by: known) }
        } else if entries.count >= Self.limit {
            return .unchanged
        }
        store(record, for: address)
        return .adopted
    }

    /// Records `owner` for `address` with the next epoch, so that it wins against all earlier owners.
    mutating func setOwnerWithNextEpoch(of address: IPAddress, to owner: String) {
        guard let known = entries[address] else {
            if entries.count < Self.limit { store(OwnerRecord(epoch: 1, owner: owner), for: address) }
            return
        }
        let epoch = mutations.contains(.keepsEpoch) ? known.epoch : min(known.epoch + 1, OwnerRecord.maximumEpoch)
        store(OwnerRecord(epoch: epoch, owner: owner), for: address)
    }

    /// If the table is full, removes the records of the addresses that are not in use.
    mutating func evictUnusedIfFull(isUsed used: (IPAddress) -> Bool) {
        guard entries.count >= Self.limit else { return }
        for (address, record) in entries where !used(address) {
            toggleInOwnerDigest(record, for: address)
            entries[address] = nil
        }
        version += 1
    }

    private mutating func store(_ record: OwnerRecord, for address: IPAddress) {
        if let old = entries[address] { toggleInOwnerDigest(old, for: address) }
        toggleInOwnerDigest(record, for: address)
        entries[address] = record
        version += 1
    }

    /// Adds a record to its owner's digest, or removes it again.
    private mutating func toggleInOwnerDigest(_ record: OwnerRecord, for address: IPAddress) {
        let digest = (digests[record.owner] ?? 0) ^ Self.digest(of: record, for: address)
        digests[record.owner] = digest == 0 ? nil : digest
    }

    /// A digest of the address's two halves and the epoch, mixed by the finalizer of MurmurHash3. It is not meant to
    /// resist attempts to find an equal one.
    private static func digest(of record: OwnerRecord, for address: IPAddress) -> UInt64 {
        let raw = address.rawValue
        let parts = [UInt64(truncatingIfNeeded: raw), UInt64(truncatingIfNeeded: raw >> 64), record.epoch]
        return parts.reduce(0x9E37_79B9_7F4A_7C15) { state, part in
            var mixed = state ^ part
            mixed = (mixed ^ (mixed >> 33)) &* 0xFF51_AFD7_ED55_8CCD
            mixed = (mixed ^ (mixed >> 33)) &* 0xC4CE_B9FE_1A85_EC53
            return mixed ^ (mixed >> 33)
        }
    }
}

extension OwnerRecords {
    /// Differences between the incrementally updated digests and recomputed ones. Always empty.
    var violations: [String] {
        var fresh = OwnerRecords()
        for (address, record) in entries { fresh.toggleInOwnerDigest(record, for: address) }
        return digests == fresh.digests ? [] : ["the digests are not those of the registers"]
    }
}

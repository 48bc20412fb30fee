import KubeWatch
import Wire

/// The addresses that Services had and lost: to another controller, by a deletion, by asking for something else. Each
/// comes back to its Service as long as nobody else needs it, as a released binding of a DHCP server does (RFC 2131
/// section 4.3.1).
struct AddressHistory: Hashable {
    /// How long an entry is kept, in hours in which daemons ran: 30 days.
    private static let lifetimeHours = 720
    /// The maximum number of entries. The oldest are dropped first.
    static let limit = 1_024
    /// The longest text form, in bytes. An object's annotations may have 256 KiB (Kubernetes documentation,
    /// Annotations).
    private static let textLimit = 131_072

    /// An address that a Service had.
    struct Entry: Hashable {
        var address: IPAddress
        var service: ObjectKey
        /// The hours since it was lost.
        var hours = 0
    }

    /// In the order in which they were lost.
    private(set) var all: [Entry] = []
    /// The number of entries for each address.
    private var counts: [IPAddress: Int] = [:]
    /// The addresses whose last entry was dropped. The reader empties this.
    var forgotten: [IPAddress] = []

    /// Whether there is an entry for `address`.
    func contains(_ address: IPAddress) -> Bool { counts[address] != nil }

    /// The addresses that `service` had, the last one first.
    func previousAddresses(of service: ObjectKey) -> [IPAddress] {
        all.lazy.filter { $0.service == service }.map(\.address).reversed()
    }

    /// All addresses, each once, the longest unused first.
    var longestUnused: [IPAddress] {
        var known: Set<IPAddress> = []
        return all.reversed().map(\.address).filter { known.insert($0).inserted }.reversed()
    }

    /// Records that `service` has lost `address`.
    mutating func recordRelease(of address: IPAddress, by service: ObjectKey) {
        _ = removeEntry(for: address, of: service)
        insert(Entry(address: address, service: service), at: all.count)
        if all.count > Self.limit { decrementAddressCount(for: all.removeFirst()) }
    }

    /// Removes the entry of `service`, which has `address` again. Returns whether there was one.
    mutating func removeEntry(for address: IPAddress, of service: ObjectKey) -> Bool {
        guard contains(address), let index = all.firstIndex(where: { $0.address == address && $0.service == service })
        else { return false }
        decrementAddressCount(for: all.remove(at: index))
        return true
    }

    /// Ages the entries by `hours`, and drops those that are too old.
    mutating func ageAndExpireEntries(byHours hours: Int) {
        for index in all.indices { all[index].hours += hours }
        let expired = all.filter { $0.hours > Self.lifetimeHours }
        all.removeAll { $0.hours > Self.lifetimeHours }
        for binding in expired { decrementAddressCount(for: binding) }
    }

    /// Adds those of `others` that are not known here, as the oldest entries.
    mutating func merge(_ others: [Entry]) {
        let known = Set(all.map { Entry(address: $0.address, service: $0.service) })
        for binding in others.reversed() where all.count < Self.limit {
            guard !known.contains(Entry(address: binding.address, service: binding.service)) else { continue }
            insert(binding, at: 0)
        }
    }

    private mutating func insert(_ binding: Entry, at index: Int) {
        all.insert(binding, at: index)
        counts[binding.address, default: 0] += 1
    }

    private mutating func decrementAddressCount(for binding: Entry) {
        let count = (counts[binding.address] ?? 0) - 1
        counts[binding.address] = count > 0 ? count : nil
        if count <= 0 { forgotten.append(binding.address) }
    }
}

// MARK: As text

extension AddressHistory {
    /// `ADDRESS NAMESPACE/NAME HOURS`, joined by commas, the last one first.
    var text: String {
        var words: [String] = []
        var length = 0
        for binding in all.reversed() {
            let word = "\(binding.address) \(binding.service) \(binding.hours)"
            length += word.utf8.count + 1
            guard length <= Self.textLimit else { break }
            words.append(word)
        }
        return words.joined(separator: ",")
    }

    /// The entries in `text`, oldest first. Malformed ones are skipped.
    static func parseEntries(from text: String) -> [Entry] {
        text.split(separator: ",").prefix(limit).reversed().compactMap { word in
            let fields = word.split(separator: " ")
            guard fields.count >= 3, let address = IPAddress(fields[0]), let service = ObjectKey(fields[1]),
                let hours = Int(fields[2]), (0...lifetimeHours).contains(hours)
            else { return nil }
            return Entry(address: address, service: service, hours: hours)
        }
    }
}

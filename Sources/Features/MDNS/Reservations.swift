import KubeWatch
import Wire

/// The object or device that each name is reserved for. Days count from 1970.
struct Reservations: Hashable {
    /// How long a name is kept for an object that was deleted, or a device that is silent.
    static let lifetimeDays = 30
    /// The most holders, and the most devices. Those that have been away longest are forgotten first.
    private static let limit = 1_500
    /// An object's annotations may have 256 KiB.
    private static let textLimitBytes = 131_072

    /// A Service or an Ingress.
    struct Holder: Hashable {
        var key: ObjectKey
        /// The day on which it was deleted; nil while it exists.
        var goneDay: Int?
    }

    /// A host that has answered for a name which an object asks for.
    struct Device: Hashable {
        var address: IPAddress
        var seenDay: Int
    }

    var holders: [String: Holder] = [:]
    var devices: [String: Device] = [:]

    /// Forgets those that have been away for too long.
    mutating func expire(today: Int) {
        func recent<Value>(_ all: [String: Value], day: (Value) -> Int) -> [String: Value] {
            let kept = all.filter { day($0.value) >= today - Self.lifetimeDays }
            guard kept.count > Self.limit else { return kept }
            let newest = kept.sorted { (day($0.value), $0.key) > (day($1.value), $1.key) }.prefix(Self.limit)
            return Dictionary(uniqueKeysWithValues: newest.map { ($0.key, $0.value) })
        }
        holders = recent(holders) { $0.goneDay ?? .max }
        devices = recent(devices) { $0.seenDay }
    }

    /// Forgets the devices, and lets each holder expire unless the next `NameTable` finds it present.
    mutating func release() {
        holders = holders.mapValues { Holder(key: $0.key, goneDay: .min) }
        devices = [:]
    }

    /// Entries joined by commas: `NAME ADDRESS DAY` for a device, `NAME NAMESPACE/OBJECT` for an object, and the same
    /// with a `DAY` for a deleted one.
    var text: String {
        let groups: [[String]] = [
            devices.map { "\($0) \($1.address) \($1.seenDay)" },
            holders.compactMap { $1.goneDay == nil ? "\($0) \($1.key)" : nil },
            holders.compactMap { name, holder in holder.goneDay.map { "\(name) \(holder.key) \($0)" } },
        ]
        var room = Self.textLimitBytes
        return groups.flatMap { $0.sorted() }.prefix { entry in
            room -= entry.utf8.count + 1
            return room >= 0
        }.joined(separator: ",")
    }
}

extension Reservations {
    /// Reads `text`, and skips the entries that it does not understand.
    init(_ text: String) {
        for entry in text.utf8.split(separator: UInt8(ascii: ",")).prefix(2 * Self.limit) {
            let fields = entry.prefix(1_024).split(maxSplits: 3) { $0 <= UInt8(ascii: " ") }.map { Substring($0) }
            guard fields.count >= 2, fields[0].hasSuffix(".local") else { continue }
            let name = String(fields[0])
            let day = fields.dropFirst(2).first.flatMap { Int($0) }
            if let key = ObjectKey(fields[1]) {
                holders[name] = Holder(key: key, goneDay: day)
            } else if let address = IPAddress(fields[1]), let day {
                devices[name] = Reservations.Device(address: address, seenDay: day)
            }
        }
    }
}

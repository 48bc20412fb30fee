import Wire

/// What a daemon tells the others about its incidents. It travels like their other direct messages, encrypted and
/// authenticated. Times are ages, since the nodes' clocks may differ.
///
/// ```
/// kind 14 | version 2 | sender: length 1, name | 1 if its pods have not replied since its boot 1 | entries to the end
/// entry: id: length 1, text | kind: length 1, text | rank 1 | seconds until an alarm is allowed 2
///        | 1 if the start was not seen 1 | age of the start 4
///        | age of the cause's end 4 | the apps that are down | the apps that have recovered
/// apps: their number 1 | hash of each name 4
/// ```
///
/// While the cause lasts, its age has all bits set. Version 1 of this kind is about notifications.
public struct IncidentReport: Hashable, Sendable {
    /// What a node has decided about the alarm. The higher rank wins.
    enum Rank: UInt8, Sendable { case starting = 0, young = 1, maintenance = 2, notable = 3 }

    /// One incident.
    struct Entry: Hashable, Sendable {
        var id: String
        var kind: String
        var rank: Rank
        var graceSeconds: UInt16 = 0
        var isStartUnknown: Bool = false
        var startAgeSeconds: UInt32 = 0
        var causeEndAgeSeconds: UInt32?
        /// Those that are down now.
        var apps: [UInt32] = []
        /// Those that were down, and have since been seen up, deleted or unmonitored.
        var recoveredApps: [UInt32] = []
    }

    /// The most entries, and the most apps in each list.
    static let (entryLimit, appLimit): (Int, Int) = (30, 100)
    private static let head: [UInt8] = [14, 2]
    /// What fits into one packet.
    private static let limitBytes: Int = 1_200

    var sender: String
    var awaitsOwnPods: Bool
    var entries: [Entry]

    init(from sender: String, awaitsOwnPods: Bool = false, entries: [Entry] = []) {
        (self.sender, self.awaitsOwnPods, self.entries) = (sender, awaitsOwnPods, entries)
    }

    /// Whether it says that nothing is wrong.
    var isEmpty: Bool { entries.isEmpty && !awaitsOwnPods }

    /// What stands for an app.
    static func key(app name: String) -> UInt32 { UInt32(truncatingIfNeeded: stableHash(Array(name.utf8))) }

    /// Reads a whole report.
    public init(_ bytes: [UInt8]) throws(WireError) {
        var reader = ByteReader(bytes)
        guard try reader.read(2).elementsEqual(Self.head) else {
            throw .malformed(text: "\(bytes.prefix(2))", expected: "a report of incidents")
        }
        self.init(from: try reader.readNodeName(), awaitsOwnPods: try reader.read(UInt8.self) & 1 == 1)
        while reader.remaining > 0 {
            let (id, kind) = (try reader.readNodeName(), try reader.readNodeName(orNone: true))
            let number: UInt8 = try reader.read()
            guard let rank = Rank(rawValue: number) else { throw .invalid(field: "rank", value: UInt64(number)) }
            var entry = Entry(id: id, kind: kind, rank: rank, graceSeconds: try reader.read())
            (entry.isStartUnknown, entry.startAgeSeconds) = (try reader.read(UInt8.self) & 1 == 1, try reader.read())
            let causeEndAge: UInt32 = try reader.read()
            entry.causeEndAgeSeconds = causeEndAge == .max ? nil : causeEndAge
            for _ in 0..<(try reader.read(UInt8.self)) { entry.apps.append(try reader.read()) }
            for _ in 0..<(try reader.read(UInt8.self)) { entry.recoveredApps.append(try reader.read()) }
            entries.append(entry)
        }
    }

    /// The report as it is sent, without the entries that do not fit.
    public var bytes: [UInt8] {
        var writer = ByteWriter(capacity: 64)
        writer.write(Self.head)
        writer.write(nodeName: sender)
        writer.write(awaitsOwnPods ? 1 : 0 as UInt8)
        for entry in entries where entry.id.utf8.count <= NodeName.maximumLength {
            var longer: ByteWriter = writer
            for text in [entry.id, entry.kind] { longer.write(nodeName: text) }
            longer.write(entry.rank.rawValue)
            longer.write(entry.graceSeconds)
            longer.write(entry.isStartUnknown ? 1 : 0 as UInt8)
            for age in [entry.startAgeSeconds, entry.causeEndAgeSeconds ?? .max] { longer.write(age) }
            for apps in [entry.apps, entry.recoveredApps] {
                longer.write(UInt8(min(apps.count, Self.appLimit)))
                for app in apps.prefix(Self.appLimit) { longer.write(app) }
            }
            if longer.bytes.count <= Self.limitBytes { writer = longer }
        }
        return writer.bytes
    }

    /// The report without what changes by the second.
    var outline: IncidentReport {
        var outline: IncidentReport = self
        outline.entries = entries.map { Entry(id: $0.id, kind: $0.kind, rank: $0.rank, apps: $0.apps) }
        return outline
    }
}

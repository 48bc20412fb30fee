/// Identifies one version of a daemon's `NodeAttributes` by process and sequence number. Versions arrive by several
/// routes; of those from one process, the latest wins.
struct AttributesVersion: Hashable {
    private static let wordPrefix = "edition:"

    /// The random number of the daemon's process.
    var instance: UInt64
    /// Counts the versions.
    var sequence: UInt32

    /// Its word in a Lease's annotation, such as `edition:9f3a.4`.
    var text: String { "\(Self.wordPrefix)\(String(instance, radix: 16)).\(sequence)" }

    /// Whether it is a later version than `other`, of the same daemon.
    func isNewer(than other: AttributesVersion) -> Bool { instance == other.instance && sequence > other.sequence }
}

extension AttributesVersion {
    /// Parses it from a Lease's annotation; nil if the annotation has none.
    init?(inAnnotation text: String) {
        guard let word = text.split(separator: ",").last(where: { $0.hasPrefix(Self.wordPrefix) }) else { return nil }
        let parts = word.dropFirst(Self.wordPrefix.count).split(separator: ".", maxSplits: 1)
        guard parts.count == 2, let instance = UInt64(parts[0], radix: 16), let sequence = UInt32(parts[1]) else {
            return nil
        }
        self.init(instance: instance, sequence: sequence)
    }
}

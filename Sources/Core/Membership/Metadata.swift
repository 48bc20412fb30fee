import ClusterState
import SWIM
import Wire

/// What a daemon says about itself in the gossip: memberlist's metadata of a member, at most 512 bytes.
///
/// ```
/// "lbd" 3 | version 1 | flags 1 | instance 8 | sequence 4 | text of its Presence
/// ```
///
/// MetalLB's speakers say nothing, and other programs something else: neither can be read.
package struct Metadata: Hashable, Sendable {
    private static let version: UInt8 = 1
    private static let takesPartFlag: UInt8 = 1
    private static let headerLength = SWIM.Member.mark.count + 14
    private static let maximumLength = 512
    /// The longest text of a presence that fits, in bytes.
    static let maximumPresenceLength = maximumLength - headerLength
    /// How many networks always fit, however long their addresses are: 43 bytes each, a comma, a mark, and the other
    /// words.
    static let certainPrefixCount = 4

    /// The random number of the daemon's process. Its beats carry the same number.
    package internal(set) var instance: UInt64
    /// Counts the versions of what this daemon tells about itself: the latest holds, by whatever way it comes.
    var sequence: UInt32 = 0
    /// Whether it answers for addresses. Its lists have been complete once, or it serves what the previous daemon
    /// answered for or knew; and it is not about to leave.
    package internal(set) var takesPart: Bool
    /// Its network.
    var presence: Presence

    init(instance: UInt64, takesPart: Bool, presence: Presence) {
        self.instance = instance
        self.takesPart = takesPart
        self.presence = presence
    }

    /// Reads it; nil for what another program says.
    package init?(_ bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        guard bytes.count <= Self.maximumLength,
            (try? reader.read(SWIM.Member.mark.count))?.elementsEqual(SWIM.Member.mark) == true,
            let version: UInt8 = try? reader.read(), version == Self.version,
            let flags: UInt8 = try? reader.read(), let instance: UInt64 = try? reader.read(),
            let sequence: UInt32 = try? reader.read(),
            let text = String(validating: bytes.dropFirst(Self.headerLength), as: UTF8.self)
        else { return nil }
        self.instance = instance
        self.sequence = sequence
        takesPart = flags & Self.takesPartFlag != 0
        presence = Presence(text)
    }

    /// The edition of these metadata.
    var edition: Edition { Edition(instance: instance, sequence: sequence) }

    /// Whether a member with these metadata is an lbd daemon that has yet to tell about itself.
    static func isYetToCome(_ bytes: [UInt8]) -> Bool { bytes == SWIM.Member.mark }

    /// The bytes. If the presence is too long, its offer is cut, then its networks, then the interfaces that it names.
    var bytes: [UInt8] {
        var writer = ByteWriter(capacity: Self.maximumLength)
        writer.write(SWIM.Member.mark)
        writer.write(Self.version)
        writer.write(takesPart ? Self.takesPartFlag : 0)
        writer.write(instance)
        writer.write(sequence)
        var presence = presence
        while presence.groupText.utf8.count > Self.maximumPresenceLength {
            if let last = presence.offer?.stations.keys.max() {
                presence.offer?.stations[last] = nil
                continue
            }
            if presence.prefixes.popLast() != nil { continue }
            if let last = presence.chosenInterfaces.max() {
                presence.chosenInterfaces.remove(last)
            } else {
                presence.interfaces = [:]
                break
            }
        }
        writer.write(presence.groupText.utf8)
        return writer.bytes
    }
}

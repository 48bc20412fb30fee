import SWIM
import Wire

/// What a daemon publishes about itself in the gossip: memberlist's member metadata, at most 512 bytes.
///
/// ```
/// "lbd" 3 | version 1 | flags 1 | instance 8 | sequence 4 | text of its NodeAttributes
/// ```
///
/// MetalLB's speakers publish none, and other programs another format: neither can be decoded.
package struct GossipMetadata: Hashable, Sendable {
    private static let version: UInt8 = 1
    private static let participatingFlag: UInt8 = 1
    private static let headerLength = SWIM.Member.mark.count + 14
    private static let maximumLength = 512
    /// The longest text of the attributes that fits, in bytes.
    static let maximumAttributesLength = maximumLength - headerLength
    /// How many networks always fit, however long their addresses are: 43 bytes each, a comma, a mark, and the other
    /// words.
    static let guaranteedPrefixCount = 4

    /// The random number of the daemon's process. Its heartbeats carry the same number.
    package internal(set) var instance: UInt64
    /// Counts the versions of this daemon's metadata. The latest wins, by whichever route it arrives.
    var sequence: UInt32 = 0
    /// Whether the daemon is ready to announce: its lists have been complete once, or it serves what the previous
    /// daemon announced or knew; and it is not about to leave.
    package internal(set) var isParticipating: Bool
    /// The attributes of its node.
    var attributes: NodeAttributes
}

extension GossipMetadata {
    /// Decodes the metadata; nil for those of another program.
    package init?(_ bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        guard bytes.count <= Self.maximumLength,
            (try? reader.read(SWIM.Member.mark.count))?.elementsEqual(SWIM.Member.mark) == true,
            let version: UInt8 = try? reader.read(), version == Self.version, let flags: UInt8 = try? reader.read(),
            let instance: UInt64 = try? reader.read(), let sequence: UInt32 = try? reader.read(),
            let text = String(validating: bytes.dropFirst(Self.headerLength), as: UTF8.self)
        else { return nil }
        self.init(
            instance: instance, sequence: sequence, isParticipating: flags & Self.participatingFlag != 0,
            attributes: NodeAttributes(text))
    }

    /// The version of these metadata.
    var attributesVersion: AttributesVersion { AttributesVersion(instance: instance, sequence: sequence) }

    /// Whether `bytes` are those of an lbd daemon that has not published its metadata yet.
    static func isStartupPlaceholder(_ bytes: [UInt8]) -> Bool { bytes == SWIM.Member.mark }

    /// The encoding. Attributes that are too long lose their share offer, then networks, then interface names.
    var bytes: [UInt8] {
        var writer = ByteWriter(capacity: Self.maximumLength)
        writer.write(SWIM.Member.mark)
        writer.write(Self.version)
        writer.write(isParticipating ? Self.participatingFlag : 0)
        writer.write(instance)
        writer.write(sequence)
        var trimmed = attributes
        while trimmed.text.utf8.count > Self.maximumAttributesLength {
            if let last = trimmed.shareOffer?.macAddresses.keys.max() {
                trimmed.shareOffer?.macAddresses[last] = nil
                continue
            }
            if trimmed.prefixes.popLast() != nil { continue }
            if let last = trimmed.chosenInterfaces.max() {
                trimmed.chosenInterfaces.remove(last)
            } else {
                trimmed.leftoverInterfaces = [:]
                break
            }
        }
        writer.write(trimmed.text.utf8)
        return writer.bytes
    }
}

import Heartbeat
import Wire

/// A hash of values that is the same in every process, and knows no name of a module, type, case or property.
///
/// A case counts by its position in the enum, and properties count in their order. So a rename leaves the hash as it
/// is, and a change of either order does not.
struct Digest {
    private(set) var value: UInt64 = 0xCBF2_9CE4_8422_2325

    mutating func mix(word: UInt64) {
        value = (value ^ word) &* 0x9E37_79B9_7F4A_7C15
        value ^= value >> 32
    }

    /// Mixes in all that `subject` stores, however deep.
    mutating func mix(_ subject: Any) {
        // Not `subject as? Leaf`, which is slower and looks through an Optional.
        if let leaf = type(of: subject) as? any Leaf.Type { return leaf.mix(subject, into: &self) }
        let mirror = Mirror(reflecting: subject)
        switch mirror.displayStyle {
        case .set, .dictionary:
            // Their order differs from process to process, and a sum has none.
            var sum: UInt64 = 0
            for child in mirror.children {
                var element = Digest()
                element.mix(child.value)
                sum &+= element.value
            }
            return mix(word: sum)
        case .enum:
            func mixTag(of subject: some Any) { mix(word: UInt64(Self.tag(of: subject))) }
            _openExistential(subject, do: mixTag)
        case .optional, .collection:
            mix(word: UInt64(mirror.children.count))
        default:
            precondition(!mirror.children.isEmpty || subject is Void, "make \(type(of: subject)) a Leaf")
        }
        for child in mirror.children { mix(child.value) }
    }

    fileprivate mutating func mix(bytes: some Collection<UInt8>) {
        mix(word: UInt64(bytes.count))
        for byte in bytes { mix(word: UInt64(byte)) }
    }

    /// The number of an enum's case. `Mirror` tells only its name, so this calls `getEnumTag` in the table of value
    /// witnesses. By Swift's ABI, the word before a type's metadata points to that table.
    private static func tag<Subject>(of subject: Subject) -> UInt32 {
        typealias GetEnumTag = @convention(c) (UnsafeRawPointer, UnsafeRawPointer) -> UInt32
        let word = MemoryLayout<UnsafeRawPointer>.size
        let metadata = unsafeBitCast(Subject.self as Any.Type, to: UnsafeRawPointer.self)
        let witnesses = metadata.load(fromByteOffset: -word, as: UnsafeRawPointer.self)
        // After eight functions, the size, the stride, and two 32-bit fields.
        let getEnumTag = witnesses.load(fromByteOffset: 10 * word + 8, as: GetEnumTag.self)
        return withUnsafePointer(to: subject) { getEnumTag($0, metadata) }
    }
}

/// A type that `Mirror` cannot look into, or only slowly.
private protocol Leaf {
    func mix(into digest: inout Digest)
}

extension Leaf {
    static func mix(_ subject: Any, into digest: inout Digest) { (subject as? Self)?.mix(into: &digest) }
}

extension Leaf where Self: BinaryInteger {
    func mix(into digest: inout Digest) {
        for word in words { digest.mix(word: UInt64(word)) }
    }
}

extension Int: Leaf {}
extension Int32: Leaf {}
extension Int64: Leaf {}
extension UInt8: Leaf {}
extension UInt16: Leaf {}
extension UInt32: Leaf {}
extension UInt64: Leaf {}
extension UInt128: Leaf {}

extension Bool: Leaf {
    fileprivate func mix(into digest: inout Digest) { digest.mix(word: self ? 1 : 0) }
}

extension Double: Leaf {
    fileprivate func mix(into digest: inout Digest) { digest.mix(word: bitPattern) }
}

extension String: Leaf {
    fileprivate func mix(into digest: inout Digest) { digest.mix(bytes: utf8) }
}

extension [UInt8]: Leaf {
    fileprivate func mix(into digest: inout Digest) { digest.mix(bytes: self) }
}

// These are most of what is mixed in.

extension Instant: Leaf {
    fileprivate func mix(into digest: inout Digest) { nanoseconds.mix(into: &digest) }
}

extension Duration: Leaf {
    fileprivate func mix(into digest: inout Digest) {
        components.seconds.mix(into: &digest)
        components.attoseconds.mix(into: &digest)
    }
}

extension MACAddress: Leaf {
    fileprivate func mix(into digest: inout Digest) { digest.mix(word: rawValue) }
}

extension IPv4Address: Leaf {
    fileprivate func mix(into digest: inout Digest) { rawValue.mix(into: &digest) }
}

extension IPAddress: Leaf {
    fileprivate func mix(into digest: inout Digest) { digest.mix(bytes: bytes) }
}

extension SocketAddress: Leaf {
    fileprivate func mix(into digest: inout Digest) {
        address.mix(into: &digest)
        port.mix(into: &digest)
    }
}

extension Heartbeat.Packet: Leaf {
    fileprivate func mix(into digest: inout Digest) { digest.mix(bytes: bytes) }
}

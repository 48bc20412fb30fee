internal import Crypto

/// An AES key of a group: 16, 24 or 32 bytes.
public struct Key: Hashable, Sendable, CustomStringConvertible {
    /// The length of the key that MetalLB derives from its secret. We derive the same key.
    public enum Strength: Int, Hashable, Sendable, CaseIterable {
        /// MetalLB before 0.14.
        case aes128 = 16
        /// MetalLB since 0.14.
        case aes256 = 32
    }

    /// The bytes of the key.
    public let bytes: [UInt8]
    let cipher: AESGCM

    /// The key with these bytes.
    public init(_ bytes: [UInt8]) throws(SWIMError) {
        guard AESGCM.keyLengths.contains(bytes.count) else { throw .invalidKeyLength(bytes.count) }
        self.bytes = bytes
        cipher = AESGCM(key: bytes)
    }

    /// The key that MetalLB derives from its secret: the first bytes of the secret's text, not of its digest. A short
    /// text is filled up with the SHA-256 digest of no data.
    public init(secret: some Collection<UInt8>, _ strength: Strength) {
        bytes = Array((Array(secret) + SHA256.digest([])).prefix(strength.rawValue))
        cipher = AESGCM(key: bytes)
    }

    /// Whether both have the same bytes.
    public static func == (left: Key, right: Key) -> Bool { left.bytes == right.bytes }

    /// Hashes the bytes.
    public func hash(into hasher: inout Hasher) { hasher.combine(bytes) }

    /// The length of the key, never its bytes.
    public var description: String { "a key of \(bytes.count) bytes" }
}

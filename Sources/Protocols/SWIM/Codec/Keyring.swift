internal import Crypto

/// The keys of a group, which encrypt and decrypt as memberlist's security.go does: AES-GCM, versions 0 and 1. There
/// are several keys while a secret is being changed, or while MetalLB is being updated and some members have a short
/// key and others a long one.
public struct Keyring: Hashable, Sendable {
    /// The key that encrypts what is sent.
    public var primary: Key
    /// Other keys that are accepted.
    public var others: [Key]

    /// The keys `primary` and `others`.
    public init(_ primary: Key, others: [Key] = []) {
        self.primary = primary
        self.others = others
    }

    /// How many bytes encryption adds: its version, the nonce and the tag.
    static let overheadBytes = 1 + AESGCM.nonceLength + AESGCM.tagLength

    /// Encrypts with the primary key. `nonce` is 12 bytes from a CSPRNG. The result has version 1, which has no
    /// padding. Only members of the protocol's first version, of 2013, need version 0.
    func seal(_ plaintext: [UInt8], nonce: [UInt8], additionalData: [UInt8]) throws(SWIMError) -> [UInt8] {
        do throws(CryptoError) {
            let sealed = try AESGCM.seal(
                plaintext, key: primary.bytes, nonce: nonce, additionalData: additionalData)
            return [1] + nonce + sealed
        } catch {
            throw .notEncryptable(error.description)
        }
    }

    /// Decrypts with the first key that fits. Accepts both versions.
    func open(_ sealed: ArraySlice<UInt8>, additionalData: [UInt8]) throws(SWIMError) -> [UInt8] {
        guard let version = sealed.first, version <= 1, sealed.count >= Self.overheadBytes else {
            throw .notEncrypted
        }
        let nonce = Array(sealed.dropFirst().prefix(AESGCM.nonceLength))
        let ciphertext = sealed.dropFirst(1 + AESGCM.nonceLength)
        func open(_ key: Key) -> [UInt8]? {
            try? AESGCM.open(ciphertext, key: key.bytes, nonce: nonce, additionalData: additionalData)
        }
        guard let plaintext = open(primary) ?? others.lazy.compactMap(open).first else { throw .notDecryptable }
        return version == 1 ? plaintext : try Self.withoutPadding(plaintext)
    }

    /// PKCS #7 (RFC 5652 section 6.3), with blocks of 16 bytes.
    private static func withoutPadding(_ plaintext: [UInt8]) throws(SWIMError) -> [UInt8] {
        guard let count = plaintext.last, (1...16).contains(count), plaintext.count >= Int(count),
            plaintext.suffix(Int(count)).allSatisfy({ $0 == count })
        else { throw .invalid(field: "the padding") }
        return plaintext.dropLast(Int(count))
    }
}

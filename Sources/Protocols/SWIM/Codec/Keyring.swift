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
    static var overheadBytes: Int { 1 + AESGCM.nonceLength + AESGCM.tagLength }

    /// Encrypts with the primary key. `nonce` is 12 bytes from a CSPRNG.
    func seal(_ plaintext: [UInt8], nonce: [UInt8], additionalData: [UInt8]) throws(SWIMError) -> [UInt8] {
        var sealed: [UInt8] = []
        try seal(nonce: nonce[...], additionalData: additionalData, appendingTo: &sealed) { $0 += plaintext }
        return sealed
    }

    /// The same in place, for the plaintext that `appendPlaintext` appends. The result has version 1, which has no
    /// padding. Only members of the protocol's first version, of 2013, need version 0.
    func seal(
        nonce: ArraySlice<UInt8>, additionalData: [UInt8], appendingTo bytes: inout [UInt8],
        appendPlaintext: (inout [UInt8]) -> Void
    ) throws(SWIMError) {
        bytes.append(1)
        nonce.withUnsafeBytes { bytes += $0 }
        let start = bytes.count
        appendPlaintext(&bytes)
        do throws(CryptoError) {
            try primary.cipher.seal(&bytes, from: start, nonce: nonce, additionalData: additionalData)
        } catch {
            throw .notEncryptable(error.description)
        }
    }

    /// Decrypts with the first key that fits. Accepts both versions.
    func open(_ sealed: ArraySlice<UInt8>, additionalData: [UInt8]) throws(SWIMError) -> [UInt8] {
        var plaintext: [UInt8] = []
        try open(sealed, additionalData: additionalData, into: &plaintext)
        return plaintext
    }

    /// The same into a buffer, whose contents it replaces.
    func open(_ sealed: ArraySlice<UInt8>, additionalData: [UInt8], into plaintext: inout [UInt8]) throws(SWIMError) {
        guard let version = sealed.first, version <= 1, sealed.count >= Self.overheadBytes else {
            throw .notEncrypted
        }
        let start = sealed.startIndex + 1 + AESGCM.nonceLength
        let (nonce, ciphertext) = (sealed[sealed.startIndex + 1..<start], sealed[start...])
        func opens(_ key: Key) -> Bool {
            (try? key.cipher.open(ciphertext, nonce: nonce, additionalData: additionalData, into: &plaintext)) != nil
        }
        guard opens(primary) || others.contains(where: opens) else { throw .notDecryptable }
        if version == 0 { plaintext = try Self.withoutPadding(plaintext) }
    }

    /// PKCS #7 (RFC 5652 section 6.3), with blocks of 16 bytes.
    private static func withoutPadding(_ plaintext: [UInt8]) throws(SWIMError) -> [UInt8] {
        guard let count = plaintext.last, (1...16).contains(count), plaintext.count >= Int(count),
            plaintext.suffix(Int(count)).allSatisfy({ $0 == count })
        else { throw .invalid(field: "the padding") }
        return plaintext.dropLast(Int(count))
    }
}

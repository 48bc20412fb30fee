internal import CCrypto
internal import Synchronization

/// AES in Galois/Counter Mode (NIST SP 800-38D) with one key, by libcrypto. Nonces have 12 bytes, and tags 16.
///
/// A nonce may never be used twice with the same key: whoever seals brings one from a CSPRNG.
public final class AESGCM: Sendable {
    /// The bytes of a nonce.
    public static var nonceLength: Int { 12 }
    /// The bytes of a tag.
    public static var tagLength: Int { 16 }
    /// The bytes that a key can have: AES-128, AES-192 and AES-256.
    public static let keyLengths = [16, 24, 32]

    private let key: [UInt8]
    private let context = Mutex(Context())

    /// The cipher with this key. The key's length is checked when it is used.
    public init(key: [UInt8]) {
        self.key = key
    }

    /// Encrypts `bytes` from the index `start` on, in place, and appends the tag, which also covers `additionalData`.
    public func seal(
        _ bytes: inout [UInt8], from start: Int = 0, nonce: ArraySlice<UInt8>, additionalData: [UInt8] = []
    ) throws(CryptoError) {
        try context.withLock { context throws(CryptoError) in
            try context.start(key: key, nonce: nonce, additionalData: additionalData, encrypts: true)
            try context.update(&bytes, from: start)
            var tag: (UInt64, UInt64) = (0, 0)
            guard context.finish(),
                EVP_CIPHER_CTX_ctrl(context.pointer, EVP_CTRL_AEAD_GET_TAG, CInt(Self.tagLength), &tag) == 1
            else { throw .failed }
            withUnsafeBytes(of: tag) { bytes += $0 }
        }
    }

    /// Decrypts into `plaintext` what `seal` gave for the same nonce and additional data. Anything else is
    /// `CryptoError.notAuthentic`, and `plaintext` must not be used then.
    public func open(
        _ sealed: ArraySlice<UInt8>, nonce: ArraySlice<UInt8>, additionalData: [UInt8] = [],
        into plaintext: inout [UInt8]
    ) throws(CryptoError) {
        try context.withLock { context throws(CryptoError) in
            try context.start(key: key, nonce: nonce, additionalData: additionalData, encrypts: false)
            let count = sealed.count - Self.tagLength
            guard count >= 0 else { throw .notAuthentic }
            plaintext.removeAll(keepingCapacity: true)
            var tag = sealed.withUnsafeBytes { bytes in
                plaintext += UnsafeRawBufferPointer(rebasing: bytes[..<count])
                return bytes.loadUnaligned(fromByteOffset: count, as: (UInt64, UInt64).self)
            }
            try context.update(&plaintext, from: 0)
            guard EVP_CIPHER_CTX_ctrl(context.pointer, EVP_CTRL_AEAD_SET_TAG, CInt(Self.tagLength), &tag) == 1 else {
                throw .failed
            }
            guard context.finish() else { throw .notAuthentic }
        }
    }

    /// libcrypto's state. It is kept from the first use on: to make it takes longer than to encrypt a datagram.
    private struct Context: ~Copyable {
        private(set) var pointer: OpaquePointer?

        deinit {
            EVP_CIPHER_CTX_free(pointer)
        }

        private mutating func prepare(key: [UInt8]) throws(CryptoError) {
            guard keyLengths.contains(key.count) else { throw .invalidKeyLength(key.count) }
            let cipher = EVP_CIPHER_fetch(nil, "AES-\(8 * key.count)-GCM", nil)
            defer { EVP_CIPHER_free(cipher) }
            guard let cipher, let fresh = EVP_CIPHER_CTX_new() else { throw .failed }
            guard EVP_CipherInit_ex(fresh, cipher, nil, key, nil, 1) == 1 else {
                EVP_CIPHER_CTX_free(fresh)
                throw .failed
            }
            pointer = fresh
        }

        /// Begins a message, whatever has become of the last one.
        mutating func start(
            key: [UInt8], nonce: ArraySlice<UInt8>, additionalData: [UInt8], encrypts: Bool
        ) throws(CryptoError) {
            if pointer == nil { try prepare(key: key) }
            guard nonce.count == nonceLength else { throw .invalidNonceLength(nonce.count) }
            let isStarted = nonce.withUnsafeBufferPointer { [pointer] in
                EVP_CipherInit_ex(pointer, nil, nil, nil, $0.baseAddress, encrypts ? 1 : 0)
            }
            guard isStarted == 1 else { throw .failed }
            guard !additionalData.isEmpty else { return }
            var written: CInt = 0
            guard let count = CInt(exactly: additionalData.count),
                EVP_CipherUpdate(pointer, nil, &written, additionalData, count) == 1
            else { throw .failed }
        }

        /// Encrypts or decrypts in place.
        func update(_ bytes: inout [UInt8], from start: Int) throws(CryptoError) {
            guard start >= 0, let count = CInt(exactly: bytes.count - start), count >= 0 else { throw .failed }
            guard count > 0 else { return }
            var written: CInt = 0
            let isDone = bytes.withUnsafeMutableBufferPointer { [pointer] buffer in
                let first = buffer.baseAddress?.advanced(by: start)
                return EVP_CipherUpdate(pointer, first, &written, first, count)
            }
            guard isDone == 1, written == count else { throw .failed }
        }

        /// Makes the tag, or compares it with the one that was set. Returns whether that succeeded.
        func finish() -> Bool {
            // GCM holds nothing back, so nothing is written.
            var rest: UInt8 = 0
            var written: CInt = 0
            return EVP_CipherFinal_ex(pointer, &rest, &written) == 1
        }
    }
}

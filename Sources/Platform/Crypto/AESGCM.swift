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
            try context.start(key: key, nonce: nonce, additionalData: additionalData)
            guard start >= 0, start <= bytes.count else { throw .failed }
            let status = bytes.withUnsafeMutableBufferPointer { [mode = context.mode] buffer in
                let first = buffer.baseAddress?.advanced(by: start)
                return CRYPTO_gcm128_encrypt(mode, first, first, buffer.count - start)
            }
            try context.check(status)
            var tag: (UInt64, UInt64) = (0, 0)
            withUnsafeMutableBytes(of: &tag) { [mode = context.mode] tag in
                CRYPTO_gcm128_tag(mode, tag.baseAddress, tag.count)
                bytes += UnsafeRawBufferPointer(tag)
            }
        }
    }

    /// Decrypts into `plaintext` what `seal` gave for the same nonce and additional data. Anything else is
    /// `CryptoError.notAuthentic`, and `plaintext` must not be used then.
    public func open(
        _ sealed: ArraySlice<UInt8>, nonce: ArraySlice<UInt8>, additionalData: [UInt8] = [],
        into plaintext: inout [UInt8]
    ) throws(CryptoError) {
        try context.withLock { context throws(CryptoError) in
            try context.start(key: key, nonce: nonce, additionalData: additionalData)
            let (count, mode) = (sealed.count - Self.tagLength, context.mode)
            guard count >= 0 else { throw .notAuthentic }
            plaintext.removeAll(keepingCapacity: true)
            sealed.withUnsafeBytes { plaintext += UnsafeRawBufferPointer(rebasing: $0[..<count]) }
            let status = plaintext.withUnsafeMutableBufferPointer {
                CRYPTO_gcm128_decrypt(mode, $0.baseAddress, $0.baseAddress, count)
            }
            try context.check(status)
            // It compares in constant time.
            let difference = sealed.withUnsafeBufferPointer {
                CRYPTO_gcm128_finish(mode, $0.baseAddress?.advanced(by: count), Self.tagLength)
            }
            guard difference == 0 else { throw .notAuthentic }
        }
    }

    /// libcrypto's state. It is kept from the first use on: to make it takes longer than to encrypt a datagram.
    ///
    /// EVP's AES-GCM calls the same functions of `<openssl/modes.h>`, but passes each nonce and tag as a named
    /// parameter. For a heartbeat, that takes longer than the encryption.
    private struct Context: ~Copyable {
        /// What the mode passes to the function that encrypts a block, which cannot return an error.
        private struct BlockCipher {
            var context: OpaquePointer?
            var hasFailed = false
        }

        private(set) var mode: OpaquePointer?
        private let cipher = UnsafeMutablePointer<BlockCipher>.allocate(capacity: 1)

        init() { cipher.initialize(to: BlockCipher()) }

        deinit {
            CRYPTO_gcm128_release(mode)
            EVP_CIPHER_CTX_free(cipher.pointee.context)
            cipher.deallocate()
        }

        private mutating func prepare(key: [UInt8]) throws(CryptoError) {
            guard keyLengths.contains(key.count) else { throw .invalidKeyLength(key.count) }
            let algorithm = EVP_CIPHER_fetch(nil, "AES-\(8 * key.count)-ECB", nil)
            defer { EVP_CIPHER_free(algorithm) }
            guard let algorithm, let context = cipher.pointee.context ?? EVP_CIPHER_CTX_new() else { throw .failed }
            cipher.pointee.context = context
            guard EVP_EncryptInit_ex(context, algorithm, nil, key, nil) == 1 else { throw .failed }
            mode = CRYPTO_gcm128_new(cipher) { input, output, cipher in
                guard let cipher = UnsafeMutablePointer(mutating: cipher?.assumingMemoryBound(to: BlockCipher.self))
                else { return }
                if EVP_Cipher(cipher.pointee.context, output, input, 16) <= 0 { cipher.pointee.hasFailed = true }
            }
            guard mode != nil else { throw .failed }
        }

        /// Begins a message, whatever has become of the last one.
        mutating func start(key: [UInt8], nonce: ArraySlice<UInt8>, additionalData: [UInt8]) throws(CryptoError) {
            if mode == nil { try prepare(key: key) }
            guard nonce.count == nonceLength else { throw .invalidNonceLength(nonce.count) }
            nonce.withUnsafeBufferPointer { [mode] in CRYPTO_gcm128_setiv(mode, $0.baseAddress, $0.count) }
            if !additionalData.isEmpty { try check(CRYPTO_gcm128_aad(mode, additionalData, additionalData.count)) }
        }

        /// Throws if a call of the mode has returned an error as its `status`, or any block could not be encrypted.
        func check(_ status: CInt) throws(CryptoError) {
            guard status == 0, !cipher.pointee.hasFailed else { throw .failed }
        }
    }
}

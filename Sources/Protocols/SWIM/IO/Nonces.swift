internal import Crypto
internal import System

/// Random nonces for AES-GCM. The kernel is asked for many at once, so that a datagram needs no system call for one.
struct Nonces {
    private var bytes = [UInt8](repeating: 0, count: 20 * AESGCM.nonceLength)
    /// The number of bytes at the start of `bytes` that no nonce has used yet.
    private var unusedCount = 0

    /// A nonce that no other call returns.
    mutating func pop() throws(Errno) -> ArraySlice<UInt8> {
        if unusedCount == 0 {
            try Random.fill(&bytes)
            unusedCount = bytes.count
        }
        unusedCount -= AESGCM.nonceLength
        return bytes[unusedCount..<unusedCount + AESGCM.nonceLength]
    }
}

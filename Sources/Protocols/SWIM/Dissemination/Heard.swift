internal import Crypto

/// The newest broadcasts that this node has sent or received, so that none is reported or passed on twice.
struct Heard {
    private var digests: Set<[UInt8]> = []
    /// The same digests in the order in which they came; a ring buffer once it is full.
    private var ring: [[UInt8]] = []
    private var next = 0

    /// Remembers the bytes. Returns false if they are known already.
    mutating func insert(_ bytes: [UInt8]) -> Bool {
        let digest = SHA256.digest(bytes)
        guard digests.insert(digest).inserted else { return false }
        if ring.count < Capacity.broadcastsHeard {
            ring.append(digest)
        } else {
            digests.remove(ring[next])
            ring[next] = digest
            next = (next + 1) % ring.count
        }
        return true
    }
}

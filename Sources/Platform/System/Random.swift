internal import CLinux

/// The kernel's generator of random numbers (getrandom(2)).
public enum Random {
    /// 64 bits that cannot be guessed. Early in boot the call waits until the kernel has gathered enough randomness.
    ///
    /// - Throws: `Errno` if the kernel has none.
    public static func seed() throws(Errno) -> UInt64 {
        var seed: UInt64 = 0
        let count = getrandom(&seed, MemoryLayout<UInt64>.size, 0)
        guard count == MemoryLayout<UInt64>.size else { throw Errno.last("get random bytes") }
        return seed
    }

    /// `count` bytes that cannot be guessed, at most 256 at a time. Early in boot the call waits, like `seed`.
    ///
    /// - Throws: `Errno` if the kernel has none.
    public static func bytes(_ count: Int) throws(Errno) -> [UInt8] {
        var bytes = [UInt8](repeatElement(0, count: count))
        try fill(&bytes)
        return bytes
    }

    /// The same in place.
    public static func fill(_ bytes: inout [UInt8]) throws(Errno) {
        let count = bytes.count
        guard getrandom(&bytes, count, 0) == count else { throw Errno.last("get random bytes") }
    }
}

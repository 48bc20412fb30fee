internal import CLinux

/// Keeps this process's code in memory. A failover runs code that is otherwise idle, which the kernel drops under
/// memory pressure; a busy SD card takes seconds to read it again.
public enum CodeLock {
    /// A range of a mapped file.
    struct Mapping: Equatable {
        var range: Range<UInt>
        /// Whether a failover needs it, so that it is read now. Otherwise only pages that get used are kept.
        var isEssential: Bool
    }

    private static let essentialLibraries = [
        "libc.so", "libm.so", "libsystemd.so", "libnftnl.so", "libmnl.so", "ld-linux",
    ]
    /// Small pieces use up a low limit, where a whole mapping would be refused.
    private static let stepBytes: UInt = 1 << 18

    /// Locks the program and its libraries, but not the heap or anything that is mapped later. This waits for the disk.
    ///
    /// - Throws: `Errno` if `RLIMIT_MEMLOCK` is reached; what is locked by then stays so.
    public static func lock() throws(Errno) {
        let maps = String(decoding: try File.read("/proc/self/maps", limit: 1 << 20), as: UTF8.self)
        for mapping in mappings(in: maps) {
            for start in stride(from: mapping.range.lowerBound, to: mapping.range.upperBound, by: Int(stepBytes)) {
                let length = min(stepBytes, mapping.range.upperBound - start)
                guard lbd_lock_memory(start, length, !mapping.isEssential) == 0 else {
                    throw Errno.last("lock all of lbd's code in memory")
                }
            }
        }
    }

    /// The readable mappings of the program and its libraries in proc_pid_maps(5), the essential ones first.
    static func mappings(in maps: String) -> [Mapping] {
        var program: Substring?
        let all = maps.split(separator: "\n").compactMap { line -> Mapping? in
            let fields = line.split(separator: " ", maxSplits: 5)
            let ends = fields.first?.split(separator: "-").compactMap { UInt($0, radix: 16) } ?? []
            guard fields.count == 6, fields[1].hasPrefix("r"), fields[4] != "0", ends.count == 2, ends[0] < ends[1],
                let name = fields[5].split(separator: "/").last
            else { return nil }
            // The kernel maps the program below its libraries.
            program = program ?? name
            guard name == program || name.hasPrefix("lib") || name.hasPrefix("ld-") else { return nil }
            return Mapping(
                range: ends[0]..<ends[1],
                isEssential: name == program || essentialLibraries.contains(where: name.hasPrefix))
        }
        return all.filter(\.isEssential) + all.filter { !$0.isEssential }
    }
}

internal import CLinux

/// Keeps this process's code in memory. A failover runs code that is otherwise idle, which the kernel drops under
/// memory pressure; a busy SD card takes seconds to read it again.
public enum CodeLock {
    /// A range of a mapped file.
    struct Mapping: Equatable {
        var range: Range<UInt>
        /// Whether a failover needs it, so that it is read now. Otherwise only pages that get used are kept.
        var isEssential: Bool
        /// Whether it is unchanged, and only the dynamic linker has used it. Those pages are not worth keeping.
        var isSpent = false
    }

    private static let essentialLibraries = [
        "libc.so", "libm.so", "libsystemd.so", "libnftnl.so", "libmnl.so", "ld-linux",
    ]
    /// libcurl and libmicrohttpd load these for protocols that lbd does not use.
    private static let unusedLibraries = [
        "libgnutls.so", "libp11-kit.so", "libnettle.so", "libhogweed.so", "libgmp.so", "libtasn1.so", "libffi.so",
        "libunistring.so", "libkrb5", "libk5crypto.so", "libgssapi_krb5.so", "libldap", "liblber", "libsasl2.so",
        "librtmp.so", "libssh",
    ]
    /// Small pieces use up a low limit, where a whole mapping would be refused.
    private static let stepBytes: UInt = 1 << 18
    /// A multiple of the size of a page on every kernel.
    private static let pageBytes: UInt = 1 << 16

    /// Locks the program and its libraries, but not the heap or anything that is mapped later. This waits for the disk.
    ///
    /// - Throws: `Errno` if `RLIMIT_MEMLOCK` is reached; what is locked by then stays so.
    public static func lock() throws(Errno) {
        let maps = String(decoding: try File.read("/proc/self/maps", limit: 1 << 20), as: UTF8.self)
        let (first, end) = (lbd_unlocked_start_address(), lbd_unlocked_end_address())
        let unused = (first + pageBytes - 1) / pageBytes * pageBytes..<end / pageBytes * pageBytes
        for mapping in mappings(in: maps, unused: unused) {
            if mapping.isSpent { lbd_drop_pages(mapping.range.lowerBound, UInt(mapping.range.count)) }
            for start in stride(from: mapping.range.lowerBound, to: mapping.range.upperBound, by: Int(stepBytes)) {
                let length = min(stepBytes, mapping.range.upperBound - start)
                guard lbd_lock_memory(start, length, !mapping.isEssential) == 0 else {
                    throw Errno.last("lock all of lbd's code in memory")
                }
            }
        }
    }

    /// The readable mappings of the program and its libraries in proc_pid_maps(5), the essential ones first. The
    /// `unused` addresses of the program are not essential.
    static func mappings(in maps: String, unused: Range<UInt>) -> [Mapping] {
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
            // A later read-only part may hold the dynamic linker's relocations.
            let isUnchanged = fields[1] == "r-xp" || fields[1] == "r--p" && UInt(fields[2], radix: 16) == 0
            return Mapping(
                range: ends[0]..<ends[1],
                isEssential: name == program || essentialLibraries.contains(where: name.hasPrefix),
                isSpent: isUnchanged && unusedLibraries.contains(where: name.hasPrefix))
        }
        let parts = all.flatMap { split($0, at: unused) }
        return parts.filter(\.isEssential) + parts.filter { !$0.isEssential }
    }

    private static func split(_ mapping: Mapping, at unused: Range<UInt>) -> [Mapping] {
        let (whole, middle) = (mapping.range, unused.clamped(to: mapping.range))
        guard !middle.isEmpty else { return [mapping] }
        return [
            Mapping(range: whole.lowerBound..<middle.lowerBound, isEssential: mapping.isEssential),
            Mapping(range: middle, isEssential: false),
            Mapping(range: middle.upperBound..<whole.upperBound, isEssential: mapping.isEssential),
        ].filter { !$0.range.isEmpty }
    }
}

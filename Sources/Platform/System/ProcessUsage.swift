internal import Glibc

/// What this process has taken of the machine.
public struct ProcessUsage: Hashable, Sendable {
    /// Memory that is present now, in bytes.
    public var residentBytes = 0
    /// The part of it that belongs to this process alone, in bytes.
    public var anonymousBytes = 0
    /// Processor time since the start, in seconds.
    public var processorSeconds = 0.0

    /// The figures now. What the kernel does not tell is 0.
    public init() {
        // proc(5): lines such as `VmRSS:     5120 kB`.
        let status = (try? File.read("/proc/self/status", limit: 65_536)).map { String(decoding: $0, as: UTF8.self) }
        for line in (status ?? "").split(separator: "\n") {
            let words = line.split(whereSeparator: \.isWhitespace)
            guard words.count == 3, let kibibytes = Int(words[1]) else { continue }
            if words[0] == "VmRSS:" { residentBytes = kibibytes * 1024 }
            if words[0] == "RssAnon:" { anonymousBytes = kibibytes * 1024 }
        }
        var time = timespec()
        clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time)
        processorSeconds = Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
    }
}

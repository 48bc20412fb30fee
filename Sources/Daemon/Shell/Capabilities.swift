import System

/// This process's capabilities(7).
enum Capabilities {
    /// CAP_NET_ADMIN and CAP_NET_RAW.
    private static let network: UInt64 = 1 << 12 | 1 << 13

    /// Whether the process has either of those; also true if that is unknown. With one, the daemon does what it can.
    static var mayUseNetwork: Bool {
        let status = String(decoding: (try? File.read("/proc/self/status", limit: 1 << 16)) ?? [], as: UTF8.self)
        let words = status.split(whereSeparator: \.isWhitespace).drop { $0 != "CapEff:" }
        return words.dropFirst().first.flatMap { UInt64($0, radix: 16) }.map { $0 & network != 0 } ?? true
    }
}

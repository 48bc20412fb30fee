internal import CLinux
internal import Glibc

/// The clock that people read (CLOCK_REALTIME). No decision depends on it.
public enum WallClock {
    /// Now, in whole seconds since 1970 began (UTC).
    public static var now: Int { time(nil) }

    /// The time `seconds` after 1970 began as people here write it: `2026-03-01 17:04:59`. strftime(3) knows other
    /// formats.
    public static func text(_ seconds: Int, format: String = "%F %T", isUTC: Bool = false) -> String {
        var (clock, fields) = (time_t(seconds), tm())
        if isUTC { gmtime_r(&clock, &fields) } else { localtime_r(&clock, &fields) }
        var text = [CChar](repeating: 0, count: 64)
        let length = strftime(&text, text.count, format, &fields)
        return String(decoding: text.prefix(length).map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    /// Whether a time server keeps the clock right, according to the kernel (adjtimex(2): not STA_UNSYNC); nil if the
    /// kernel does not say.
    public static var isSynchronized: Bool? {
        var state = timex()
        guard adjtimex(&state) >= 0 else { return nil }
        return state.status & STA_UNSYNC == 0
    }
}

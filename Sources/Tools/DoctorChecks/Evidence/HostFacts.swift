/// The evidence for `HostCheck`, from /sys, /proc and /run.
struct HostFacts {
    /// The kernel numbers its sensors from 0, and a Pi has a handful.
    private static let sensorLimit: Int = 32
    private static let machineIDLength: Int = 32

    /// Whether a Pi's voltage was too low in the last two seconds; nil on other machines.
    let isUndervolted: Bool?
    /// Whether there is swap, and no memory cgroup for `MemorySwapMax=0` to keep the daemon out of it.
    let maySwapDaemon: Bool
    /// Whether the journal is in memory.
    let isJournalVolatile: Bool

    /// `read` returns the contents of a file, and `list` the names in a directory.
    init(read: (String) -> [UInt8]?, list: (String) -> [String]) {
        isUndervolted = Self.isUndervolted(read: read)
        let controllers: [String] = Self.words(read("/sys/fs/cgroup/cgroup.controllers"))
        // Below its heading, the file has a path for each swap area.
        let hasSwap: Bool = Self.words(read("/proc/swaps")).contains { $0.hasPrefix("/") }
        maySwapDaemon = hasSwap && !controllers.isEmpty && !controllers.contains("memory")
        // journald removes the machine's directory here when it moves the journal to the disk.
        isJournalVolatile = list("/run/log/journal").contains { $0.count == Self.machineIDLength }
    }

    /// From hwmon, which all models have. Reading the firmware's `get_throttled` makes the kernel log a warning.
    static func isUndervolted(read: (String) -> [UInt8]?) -> Bool? {
        for number in 0..<sensorLimit {
            let sensor: String = "/sys/class/hwmon/hwmon\(number)"
            guard words(read("\(sensor)/name")) == ["rpi_volt"] else { continue }
            return words(read("\(sensor)/in0_lcrit_alarm")).first.map { $0 != "0" }
        }
        return nil
    }

    private static func words(_ bytes: [UInt8]?) -> [String] {
        String(decoding: bytes ?? [], as: UTF8.self).split(whereSeparator: \.isWhitespace).map { String($0) }
    }
}

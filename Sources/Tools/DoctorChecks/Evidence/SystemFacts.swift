internal import Glibc
import Wire

/// The hardware and software of a node, for a bug report.
struct SystemFacts {
    /// `name: value`. What the machine does not have is left out.
    let lines: [String]

    /// `read` returns the contents of a file.
    init(interfaces: [String], serverVersion: String?, read: (String) -> [UInt8]?) {
        /// The rest of the first line that begins with `prefix`.
        func line(_ path: String, after prefix: String = "") -> String? {
            let lines: [Substring] = String(decoding: read(path) ?? [], as: UTF8.self).split { "\n\0".contains($0) }
            return lines.first { $0.hasPrefix(prefix) }?.dropFirst(prefix.count).split { " \"".contains($0) }
                .joined(separator: " ")
        }
        var name = utsname()
        uname(&name)
        let machine: String = withUnsafeBytes(of: name.machine) {
            String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self)
        }
        // Raspberry Pi OS has pressure statistics only with psi=1 on the kernel's command line.
        let pressure: String? =
            line("/proc/pressure/io")
            ?? line("/proc/stat", after: "procs_blocked ").map { "not measured; blocked processes: \($0)" }
        let undervoltage: String? = HostFacts.isUndervolted(read: read).map { $0 ? "yes" : "not now" }
        let millidegrees: Int? = line("/sys/class/thermal/thermal_zone0/temp").flatMap { Int($0) }
        let temperature: String? = millidegrees.map { "\($0 / 1000) C" }
        var facts: [(name: String, value: String?)] = [
            ("board", line("/proc/device-tree/model") ?? line("/sys/class/dmi/id/product_name")),
            ("processor", "\(machine), \(sysconf(Int32(_SC_NPROCESSORS_ONLN))) cores, pages of \(getpagesize()) bytes"),
            ("memory", line("/proc/meminfo", after: "MemTotal:")),
            ("load", line("/proc/loadavg")),
            ("disk pressure", pressure),
            ("undervoltage", undervoltage),
            ("temperature", temperature),
            ("system", line("/etc/os-release", after: "PRETTY_NAME=")),
            ("kernel", line("/proc/sys/kernel/osrelease")),
            ("Kubernetes", serverVersion ?? "not known"),
        ]
        for interface in interfaces {
            let folder: String = "/sys/class/net/\(interface)"
            let parts: [String?] = [
                line("\(folder)/device/uevent", after: "DRIVER="), line("\(folder)/speed").map { "\($0) Mbit/s" },
                line("\(folder)/carrier_changes").map { "\($0) carrier changes" },
            ]
            facts.append((interface, parts.compactMap { $0 }.joined(separator: ", ")))
        }
        lines = facts.compactMap { name, value in value.map { printable("\(name): \($0)") } }
    }
}

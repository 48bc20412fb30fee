import Testing

@testable import DoctorChecks

@Suite struct HostCheckTests {
    private static let noSwap: String = "Filename\tType\tSize\tUsed\tPriority\n"
    private static let swap: String = noSwap + "/dev/zram0  partition\t2097148\t0\t100\n"

    private func findings(_ files: [String: String], journals: [String] = []) -> [Finding] {
        let read: (String) -> [UInt8]? = { path in files[path].map { Array($0.utf8) } }
        let list: (String) -> [String] = { $0 == "/run/log/journal" ? journals : [] }
        return HostCheck.findings(HostFacts(read: read, list: list))
    }

    @Test func aMachineWithoutTheseFilesHasNoFindings() {
        #expect(findings([:]).isEmpty)
    }

    @Test func onlyThePisOwnSensorReportsUndervoltage() {
        var files: [String: String] = [
            "/sys/class/hwmon/hwmon0/name": "ina219\n", "/sys/class/hwmon/hwmon0/in0_lcrit_alarm": "1\n",
            "/sys/class/hwmon/hwmon3/name": "rpi_volt\n", "/sys/class/hwmon/hwmon3/in0_lcrit_alarm": "0\n",
        ]
        #expect(findings(files).isEmpty)
        files["/sys/class/hwmon/hwmon3/in0_lcrit_alarm"] = "1\n"
        let levels: [Finding.Level] = findings(files).map(\.level)
        #expect(levels == [.warning])
    }

    @Test func swapMattersOnlyWithoutTheMemoryCgroup() {
        func advice(_ swaps: String, _ controllers: String) -> String {
            let files: [String: String] = ["/proc/swaps": swaps, "/sys/fs/cgroup/cgroup.controllers": controllers]
            return findings(files).compactMap(\.advice).joined()
        }
        #expect(advice(Self.swap, "cpuset cpu io pids\n").hasPrefix("Add cgroup_enable=memory "))
        #expect(advice(Self.swap, "cpuset cpu io memory pids\n").isEmpty)
        #expect(advice(Self.noSwap, "cpuset cpu io pids\n").isEmpty)
    }

    @Test func aJournalInMemoryGetsAHint() {
        let machine: String = String(repeating: "a", count: 32)
        let levels: [Finding.Level] = findings([:], journals: [machine]).map(\.level)
        #expect(levels == [.hint])
        #expect(findings([:], journals: [machine + ".namespace"]).isEmpty)
    }
}

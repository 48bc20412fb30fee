import Testing

@testable import DoctorChecks

@Suite struct BugReportTests {
    @Test func publicAddressesAreMaskedAndKeepTheirIdentity() {
        let text = "port 443 of 203.0.113.7. [2001:db8::1]:443, 203.0.113.7:80 (2001:db8:1::/64) 2001:db8::1: no"
        #expect(
            BugReport.maskingPublicAddresses(text)
                == "port 443 of public-ip-1. [public-ip-2]:443, public-ip-1:80 (public-ip-3/64) public-ip-2: no")
    }

    @Test func allElseStays() {
        let text = "192.168.2.1:7946 10.42.0.0/24 fd00:2::1 fe80::1 ::1 dc:a6:32:00:00:01 12:00:01 v1.34.3 faded."
        #expect(BugReport.maskingPublicAddresses(text) == text)
    }

    @Test func aPiIsDescribedWithoutCommentsOrURLPaths() {
        let files = [
            "/proc/device-tree/model": "Raspberry Pi 4 Model B Rev 1.4\0",
            "/sys/class/hwmon/hwmon1/name": "rpi_volt\n", "/sys/class/hwmon/hwmon1/in0_lcrit_alarm": "1\n",
            "/sys/class/thermal/thermal_zone0/temp": "61344\n", "/proc/stat": "procs_running 1\nprocs_blocked 3\n",
            "/etc/os-release": "NAME=Debian\nPRETTY_NAME=\"Debian GNU/Linux 13 (trixie)\"\n",
            "/sys/class/net/eth0/device/uevent": "DRIVER=bcmgenet\n", "/sys/class/net/eth0/speed": "1000\n",
        ]
        let system = SystemFacts(interfaces: ["eth0"], serverVersion: "v1.34.3+k3s1") {
            files[$0].map { Array($0.utf8) }
        }
        let settings = "bypass: false # hunter2\nhostAddresses:\n- check: http://127.0.0.1:80/up?key=hunter2\n"
        let text = BugReport(
            diagnosis: Diagnosis(node: "pi", findings: []), system: system, settings: Array(settings.utf8), history: []
        ).text
        for line in [
            "board: Raspberry Pi 4 Model B Rev 1.4", "undervoltage: yes", "system: Debian GNU/Linux 13 (trixie)",
            "temperature: 61 C", "disk pressure: not measured; blocked processes: 3",
            "Kubernetes: v1.34.3+k3s1", "eth0: bcmgenet, 1000 Mbit/s", "bypass: false",
            "hostAddresses.check: http://127.0.0.1:80", "The daemon does not answer.",
        ] {
            #expect(text.contains("\n\(line)\n"))
        }
        #expect(!text.contains("hunter2"))
    }

    @Test func theFileThatMakesThePisKernelWarnIsNotRead() {
        var paths: [String] = []
        _ = SystemFacts(interfaces: [], serverVersion: nil) { (path: String) -> [UInt8]? in
            paths.append(path)
            return nil
        }
        let deprecated: [String] = paths.filter { $0.hasSuffix("get_throttled") }
        #expect(deprecated.isEmpty)
    }
}

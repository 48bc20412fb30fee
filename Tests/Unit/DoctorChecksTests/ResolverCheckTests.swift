import KubeWatch
import Model
import Testing

@testable import DoctorChecks

@Suite struct ResolverCheckTests {
    private func findings(_ text: String, upstream: String = "") -> [Finding] {
        var routing = Routing()
        for (name, address, port) in [("a", "192.168.2.53", 53), ("b", "fd00::53", 53), ("web", "192.168.2.80", 80)] {
            let key = ObjectKey(namespace: "home", name: name)
            routing.services[key] = Service(
                metadata: ObjectMeta(key: key), clusterIP: name == "a" ? "10.43.0.10" : "",
                ports: [.init(.udp, UInt16(port))], ingress: [.ip(address)])
        }
        let files = ["/etc/resolv.conf": text, "/run/systemd/resolve/resolv.conf": upstream]
        return ResolverCheck.findings(NameServers { files[$0].map { Array($0.utf8) } }, routing)
    }

    @Test(arguments: [
        "nameserver 192.168.2.53", "nameserver\t10.43.0.10#dns\r\n", "# nameserver 1.1.1.1\nnameserver 192.168.2.53 x",
        "nameserver\nnameserver nonsense\nnameserver 192.168.2.53", "nameserver 127.0.0.53",
    ])
    func aResolverInTheOwnClusterIsATrap(text: String) {
        let found = findings(text, upstream: "nameserver 192.168.2.53\n")
        #expect(found.map(\.level) == [.warning] && found[0].what.contains("only by the Service home/a: "))
    }

    @Test func soAreTwo() {
        let found = findings("nameserver 192.168.2.53\nnameserver fd00::53")
        #expect(found.first?.what.contains("the Service home/a and the Service home/b") == true)
    }

    @Test(arguments: [
        "", "nameserver 192.168.2.53\nnameserver 192.168.2.1", "nameserver 192.168.2.53\nnameserver fe80::1%eth0",
        "nameserver 192.168.2.80", "nameserver 127.0.0.53",
    ])
    func anyOtherResolverIsEnough(text: String) { #expect(findings(text) == []) }
}

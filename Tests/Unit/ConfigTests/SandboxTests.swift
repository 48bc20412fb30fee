import Foundation
import Testing

@testable import Config

/// What `lbd check` says of files that the unit keeps from the daemon.
@Suite struct SandboxTests {
    private static func objections(_ text: String) throws -> [String] {
        try ConfigurationReader.read(Array(text.utf8), file: "F", hostname: "gooseberry").objections { $0 }
    }

    @Test(arguments: [
        (
            "kubernetes: {kubeconfig: /home/pi/kubeconfig}",
            "kubernetes.kubeconfig: lbd.service cannot access /home (ProtectHome): put the file into /etc/lbd"
        ),
        ("pools: /root/pools.yaml", "pools: lbd.service cannot access /root (ProtectHome): put the file into /etc/lbd"),
        (
            "gossip: {secretFile: /tmp/secret}",
            "gossip.secretFile: lbd.service cannot access /tmp (PrivateTmp): put the file into /etc/lbd"
        ),
        ("state: /home/pi/lbd", "state: lbd.service cannot access /home/pi/lbd: leave it at /var/lib/lbd"),
        (
            "runtime: /run/other",
            "runtime: lbd.service can write only to /run/lbd: see ReadWritePaths in systemd.exec(5)"
        ),
    ])
    func whatIsHiddenIsTold(settings: String, objection: String) throws {
        #expect(try Self.objections(settings) == [objection])
    }

    @Test(arguments: ["", "pools: /homestead/pools.yaml", "kubernetes: {kubeconfig: /etc/rancher/k3s/k3s.yaml}"])
    func whatIsSeenIsNoMatter(settings: String) throws {
        #expect(try Self.objections(settings) == [])
    }

    @Test func linksAreFollowed() throws {
        let settings = try ConfigurationReader.read([], file: "F", hostname: "gooseberry")
        let found = settings.objections { $0 == "/etc/lbd/kubeconfig" ? "/home/pi/.kube/config" : $0 }
        #expect(found.count == 1 && found[0].hasPrefix("kubernetes.kubeconfig: "))
    }

    /// As k3s writes its own kubeconfig: root sees no mistake.
    @Test(arguments: [(0o600, true), (0o640, true), (0o644, false)])
    func whatOnlyRootMayReadIsTold(mode: Int, isRefused: Bool) throws {
        let path = "/tmp/lbd-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: path) }
        try Data().write(to: URL(fileURLWithPath: path))
        try FileManager.default.setAttributes([.posixPermissions: mode], ofItemAtPath: path)
        let objection = DaemonUser.objection(toReading: path, as: "nobody")
        #expect((objection != nil) == (isRefused && geteuid() == 0))
    }

    @Test func soAreTheFilesThatAKubeconfigNames() throws {
        let text = """
            current-context: a
            contexts: [{name: a, context: {cluster: a, user: a}}]
            clusters: [{name: a, cluster: {server: 'https://a', certificate-authority: /home/pi/ca.crt}}]
            users: [{name: a, user: {client-certificate: a.crt, client-key: /tmp/a.key}}]
            """
        let credentials = try Kubeconfig.read(Array(text.utf8), file: "/etc/lbd/kubeconfig")
        #expect(
            credentials.objections { $0 } == [
                "certificate-authority: lbd.service cannot access /home (ProtectHome): put the file into /etc/lbd",
                "client-key: lbd.service cannot access /tmp (PrivateTmp): put the file into /etc/lbd",
            ])
    }
}

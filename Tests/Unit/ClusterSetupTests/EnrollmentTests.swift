import Foundation
import KubeWatch
import System
import TestFiles
import Testing
import Wire

@testable import ClusterSetup
@testable import Config

/// The parts of `lbd enroll` that need no cluster.
@Suite struct EnrollmentTests {
    // MARK: The manifest

    /// What the program carries is the file that people read.
    @Test func theManifestIsTheFile() throws {
        #expect(try Data(contentsOf: repository.appendingPathComponent("kubernetes/lbd.yaml")) == Data(Manifest.bytes))
    }

    @Test func onlyTheValidationRulesAreLeftOut() {
        let text = """
            spec:
              x-kubernetes-validations:
                # a comment
                - rule: >-
                    a

                    b
              properties:
                name: {type: string}

            """
        let plain = String(decoding: Manifest.withoutRules(Array(text.utf8)), as: UTF8.self)
        #expect(plain == "spec:\n  properties:\n    name: {type: string}\n")
    }

    @Test func theManifestsObjectsAreFoundWithTheirPaths() throws {
        let rbac = "/apis/rbac.authorization.k8s.io/v1"
        let documents = try Manifest.documents()
        #expect(
            documents.map(\.path) == [
                "/api/v1/namespaces/lbd-system", "/api/v1/namespaces/metallb-system",
                "/api/v1/namespaces/lbd-system/serviceaccounts/lbd", "/api/v1/namespaces/lbd-system/secrets/lbd-token",
                "\(rbac)/clusterroles/lbd", "\(rbac)/clusterrolebindings/lbd",
                "\(rbac)/namespaces/lbd-system/roles/lbd", "\(rbac)/namespaces/lbd-system/rolebindings/lbd",
                "\(rbac)/namespaces/metallb-system/roles/lbd", "\(rbac)/namespaces/metallb-system/rolebindings/lbd",
            ])
        #expect(documents[4].name == "ClusterRole lbd" && documents[6].name == "Role lbd-system/lbd")
        let text = String(decoding: documents[1].bytes, as: UTF8.self)
        #expect(text.hasPrefix("# Where") && text.hasSuffix("  name: metallb-system\n"))
    }

    @Test func withTheUsualSettingsNothingIsChanged() throws {
        #expect(try Manifest.documents(for: Configuration.Kubernetes()) == Manifest.documents())
    }

    /// As MetalLB's Helm chart has it. The account stays; no rights are left where nothing is needed.
    @Test func theRightsAreWhereTheSettingsNeedThem() throws {
        var settings = Configuration.Kubernetes()
        settings.namespace = "metallb"
        settings.configMap = "metallb-config"
        settings.leaseNamespace = "on"
        let rbac = "/apis/rbac.authorization.k8s.io/v1"
        let documents = try Manifest.documents(for: settings)
        #expect(
            documents.map(\.path) == [
                "/api/v1/namespaces/lbd-system", "/api/v1/namespaces/on", "/api/v1/namespaces/metallb",
                "/api/v1/namespaces/lbd-system/serviceaccounts/lbd", "/api/v1/namespaces/lbd-system/secrets/lbd-token",
                "\(rbac)/clusterroles/lbd", "\(rbac)/clusterrolebindings/lbd",
                "\(rbac)/namespaces/on/roles/lbd", "\(rbac)/namespaces/on/rolebindings/lbd",
                "\(rbac)/namespaces/metallb/roles/lbd", "\(rbac)/namespaces/metallb/rolebindings/lbd",
            ])
        let role = String(decoding: documents[9].bytes, as: UTF8.self)
        #expect(role.contains("\n  namespace: \"metallb\"\n") && role.contains("resourceNames: [\"metallb-config\"]\n"))
        #expect(role.contains("resourceNames: [memberlist]\n"))
        let binding = String(decoding: documents[8].bytes, as: UTF8.self)
        #expect(binding.contains("\n  namespace: \"on\"\n") && binding.contains("\n    namespace: lbd-system\n"))
    }

    /// All in one namespace, whose Role for the Leases must not take the place of the other.
    @Test(arguments: ["lbd-system", "metallb-system", "home"])
    func oneNamespaceForAllHasTwoRoles(namespace: String) throws {
        var settings = Configuration.Kubernetes()
        settings.namespace = namespace
        settings.leaseNamespace = namespace
        let documents = try Manifest.documents(for: settings)
        let roles = documents.filter { $0.path.contains("/namespaces/\(namespace)/role") }
        #expect(
            roles.map(\.name) == [
                "Role \(namespace)/lbd", "RoleBinding \(namespace)/lbd", "Role \(namespace)/lbd-pools",
                "RoleBinding \(namespace)/lbd-pools",
            ])
        #expect(roles.last?.root["roleRef"]?["name"]?.string == "lbd-pools")
        #expect(roles.last?.root["subjects"]?.elements.first?["name"]?.string == "lbd")
        #expect(Set(documents.map(\.path)).count == documents.count)
    }

    @Test func whatIsNoObjectIsTold() {
        #expect { try Manifest.documents(in: Array("---\n# nothing\n---\nkind: Role\n".utf8)) } throws: {
            "\($0)" == "kubernetes/lbd.yaml: error: a document has no apiVersion, kind or metadata.name"
        }
    }

    // MARK: The admin's kubeconfig

    @Test(arguments: [
        (["KUBECONFIG": "/a:/b", "HOME": "/home/pi"], ["/a", "/b"], ["/home/pi/.kube/config"]),
        (["KUBECONFIG": "", "HOME": ""], [], []),
        ([:], [], []),
    ])
    func placesAreLookedAtInTheirOrder(environment: [String: String], first: [String], last: [String]) {
        let usual = ["/etc/rancher/k3s/k3s.yaml", "/etc/kubernetes/admin.conf"]
        #expect(AdminKubeconfig.places { environment[$0] } == first + usual + last + ["/var/lib/k0s/pki/admin.conf"])
    }

    @Test func theFirstPlaceThatCanBeReadIsTaken() throws {
        #expect(try AdminKubeconfig.first(of: ["/nonexistent/a", #filePath, "/etc/passwd"]) == #filePath)
        #expect { try AdminKubeconfig.first(of: ["/nonexistent/a", "/nonexistent/b"]) } throws: {
            "\($0)" == """
                cannot read an admin kubeconfig; tried
                  /nonexistent/a: No such file or directory
                  /nonexistent/b: No such file or directory
                run this as root on a control plane node, or use --kubeconfig FILE
                """
        }
    }

    // MARK: The server's URL

    @Test(arguments: [
        ("https://127.0.0.1:6443", "https://192.168.2.10:6443"), ("https://localhost", "https://192.168.2.10"),
        ("https://[::1]:6443/", "https://192.168.2.10:6443"), ("http://127.1.2.3:80/k8s", "http://192.168.2.10:80/k8s"),
        ("https://LOCALHOST:6443", "https://192.168.2.10:6443"),
    ])
    func aLoopbackAddressIsReplaced(server: String, expected: String) throws {
        let url = try #require(ServerURL(server))
        #expect(url.loopbackFamily == (server.contains("::1") ? .ipv6 : .ipv4))
        #expect(url.on(.v4(IPv4Address(rawValue: 0xC0A8_020A))).text == expected)
    }

    @Test(arguments: [
        "https://192.168.2.10:6443", "https://raspberry.local:6443", "https://[fd00::10]:6443", "https://localhost.lan",
        "https://10.0.0.1/k8s/clusters/c-1",
    ])
    func anotherAddressStays(server: String) throws {
        let url = try #require(ServerURL(server))
        #expect(url.loopbackFamily == nil && url.text == server)
    }

    @Test func anIPv6AddressIsBracketed() throws {
        let url = try #require(ServerURL("https://[::1]:6443"))
        #expect(url.on(.v6(IPv6Address(high: 0xFD00_0000_0000_0000, low: 16))).text == "https://[fd00::10]:6443")
    }

    @Test(arguments: [
        "", "192.168.2.10:6443", "ftp://a", "https://", "https://[::1", "https://[::1]6443", "https://:6443",
    ])
    func whatIsNoURLIsNone(text: String) {
        #expect(ServerURL(text) == nil)
    }

    @Test func thisHostSendsToItselfFromItself() throws {
        let loopback = IPAddress.v4(IPv4Address(rawValue: 0x7F00_0001))
        #expect(try SourceAddress.towards(loopback) == loopback)
    }

    // MARK: The nodes' kubeconfig

    private static let admin = Credentials(
        server: "https://127.0.0.1:6443", certificateAuthority: .text("---CA---\n"),
        identity: .certificate(.text("CERT"), key: .text("KEY")))

    @Test func theNodesKubeconfigHoldsNothingOfTheAdmins() throws {
        let kubeconfig = try NodeKubeconfig(Self.admin, server: "https://192.168.2.10:6443", token: "abc.d-e_f")
        #expect(
            kubeconfig.text == """
                # lbd's access to the API server, made by `lbd enroll`. Install it on each node as /etc/lbd/kubeconfig,
                # owned by root:lbd, with mode 0640: anyone who can read it has lbd's permissions.
                apiVersion: v1
                kind: Config
                clusters:
                - name: kubernetes
                  cluster:
                    server: "https://192.168.2.10:6443"
                    certificate-authority-data: LS0tQ0EtLS0K
                users:
                - name: lbd
                  user:
                    token: "abc.d-e_f"
                contexts:
                - name: lbd
                  context:
                    cluster: kubernetes
                    user: lbd
                current-context: lbd
                """)
    }

    /// MetalLB's chart puts it anywhere.
    @Test func theNodesHearWhereMetalLBIs() throws {
        var kubeconfig = try NodeKubeconfig(Self.admin, server: "https://192.168.2.10:6443", token: "t")
        kubeconfig.metalLB = .init(namespace: "balancers", secret: "mlb-memberlist")
        let read = try Kubeconfig.read(Array(kubeconfig.text.utf8), file: "/etc/lbd/kubeconfig")
        #expect(read == kubeconfig.credentials && read.metalLB == kubeconfig.metalLB)
        var settings = Configuration.Kubernetes().with(read.metalLB)
        #expect(settings.gossipSecret == ObjectKey(namespace: "balancers", name: "mlb-memberlist"))
        let role = try Manifest.documents(for: settings).first { $0.name == "Role balancers/lbd" }
        #expect(role?.root["rules"]?.elements[1]["resourceNames"]?.elements.map(\.string) == ["mlb-memberlist"])
        // What lbd.yaml says counts.
        settings = Configuration.Kubernetes()
        settings.isNamespaceGiven = true
        #expect(settings.with(read.metalLB) == settings)
    }

    @Test(
        arguments: [
            ([], [], nil), (["a"], [], "a"), ([], ["b"], "b"), (["a"], ["b"], "a"), (["a", "b"], ["b"], "b"),
            (["a", "b"], [], nil), (["a", "b"], ["a", "b"], nil),
        ] as [(Set<String>, Set<String>, String?)])
    func theNamespaceThatCounts(pools: Set<String>, controllers: Set<String>, expected: String?) {
        #expect(Enrollment.choose(pools: pools, controllers: controllers) == expected)
    }

    /// What is printed is what the daemon reads.
    @Test(arguments: [
        admin,
        Credentials(server: "https://[fd00::10]:6443", tlsServerName: "kubernetes \"home\"", skipsVerification: true),
        Credentials(server: "https://lb/k8s: #1", identity: .token("admin's")),
    ])
    func theDaemonReadsIt(admin: Credentials) throws {
        let kubeconfig = try NodeKubeconfig(admin, server: admin.server, token: "tok: #\\en")
        var expected = admin
        expected.identity = .token("tok: #\\en")
        #expect(kubeconfig.credentials == expected)
        #expect(try Kubeconfig.read(Array(kubeconfig.text.utf8), file: "/etc/lbd/kubeconfig") == expected)
    }

    /// The nodes do not have the admin's files.
    @Test func aFileOfTheCertificateAuthorityIsTakenAlong() throws {
        let folder = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString)
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        let file = folder.appendingPathComponent("ca.crt").path
        let admin = Credentials(server: "https://10.0.0.1:6443", certificateAuthority: .file(file))
        #expect(throws: Errno.self) { try NodeKubeconfig(admin, server: admin.server, token: "t") }
        try "---CA---\n".write(toFile: file, atomically: true, encoding: .utf8)
        let kubeconfig = try NodeKubeconfig(admin, server: admin.server, token: "t")
        #expect(kubeconfig.text.contains("    certificate-authority-data: LS0tQ0EtLS0K\n"))
    }
}

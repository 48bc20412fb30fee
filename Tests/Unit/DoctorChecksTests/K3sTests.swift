import Foundation
import KubeWatch
import Model
import TestFiles
import Testing

@testable import ClusterSetup
@testable import DoctorChecks

/// What lbd reads of k3s and k0s: units, configuration files, and the Nodes' annotations.
struct K3sTests {
    private static let unit = "/etc/systemd/system/k3s.service"
    private static let main = "/etc/rancher/k3s/config.yaml"
    private static let dropIn = "/etc/rancher/k3s/config.yaml.d/"

    /// A unit in the form that k3s's installer writes.
    private static func installed(_ words: String...) -> String {
        "[Service]\nEnvironmentFile=-/etc/default/%N\nEnvironmentFile=-\(unit).env\nExecStartPre=-/sbin/modprobe overlay\n"
            + "ExecStart=/usr/local/bin/k3s \\\n" + words.map { "\t'\($0)' \\\n" }.joined() + "\n"
    }

    private func host<Value>(with files: [String: String], _ body: (String) -> Value) throws -> Value {
        let root = FileManager.default.temporaryDirectory.appendingPathComponent("lbd-\(UUID().uuidString)")
        defer { try? FileManager.default.removeItem(at: root) }
        for (path, text) in files {
            let file = URL(fileURLWithPath: root.path + path)
            try FileManager.default.createDirectory(
                at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
            try Data(text.utf8).write(to: file)
        }
        return body(root.path)
    }

    private func role(_ files: [String: String]) throws -> K3s.Role {
        try host(with: files.merging([Self.unit: Self.installed("server")]) { own, _ in own }) { K3s.role(root: $0) }
    }

    @Test(arguments: [
        ("disable: [traefik, servicelb]", true), ("disable:\n- servicelb\n", true), ("disable+:\n- servicelb\n", true),
        ("disable: traefik, servicelb", true), ("disable:\r\n  - \"servicelb\"\r\n", true),
        ("disable:\n- traefik\ntoken: x\ndisable: servicelb\n", true), ("no-deploy: servicelb", true),
        ("disable: [traefik]", false), ("token: servicelb", false), ("#disable: servicelb", false), ("", false),
    ])
    func theMainFileIsRead(text: String, isDisabled: Bool) throws {
        let expected = isDisabled ? K3s.Setting.disabled(in: Self.main) : .enabled(configuration: Self.main)
        #expect(try role([Self.main: text]) == .server(expected))
    }

    @Test func aLaterFileReplacesTheListUnlessItAppends() throws {
        let (main, later) = (Self.main, Self.dropIn + "traefik.YML")
        let off = "disable: [servicelb]"
        #expect(try role([main: off, later: "disable: [traefik]"]) == .server(.overridden(in: main, by: later)))
        #expect(try role([main: off, later: "disable:"]) == .server(.overridden(in: main, by: later)))
        #expect(try role([main: off + "\ndisable: traefik"]) == .server(.overridden(in: main, by: main)))
        #expect(try role([main: off, later: "disable+: [traefik]"]) == .server(.disabled(in: main)))
        #expect(try role([main: off, later + ".bak": "disable: [traefik]"]) == .server(.disabled(in: main)))
        let cured = [main: off, later: "disable: [traefik]", ServiceLB.dropIn: "disable+: [servicelb]\n"]
        #expect(try role(cured) == .server(.disabled(in: ServiceLB.dropIn)))
    }

    @Test func theCommandLineAddsToTheFilesAndMayNameOthers() throws {
        func isDisabled(_ files: [String: String]) throws -> Bool {
            if case .server(.disabled) = try role(files) { true } else { false }
        }
        let unit = Self.unit
        #expect(try isDisabled([unit: Self.installed("server", "--disable", "servicelb"), Self.main: "disable: a"]))
        #expect(try isDisabled([unit: Self.installed("server", "--disable=a"), Self.main: "disable: servicelb"]))
        #expect(
            try isDisabled([unit: Self.installed("server", "-c", "/k.yaml"), "/k.yaml.d/a.yml": "disable: servicelb"]))
        #expect(try !isDisabled([unit + ".env": "K3S_CONFIG_FILE='/k.yaml'", Self.main: "disable: servicelb"]))
        #expect(try !isDisabled([unit: "#ExecStart=k3s server --disable servicelb\nExecStart=k3s server"]))
        let override = "[Service]\nEnvironment=\"ARGS=--disable a,servicelb\"\nExecStart=\nExecStart=k3s server $ARGS"
        #expect(try isDisabled([unit + ".d/override.conf": override]))
    }

    @Test func theRoleComesFromAUnitOrAProcess() throws {
        #expect(try host(with: ["/proc/7/cmdline": "vim\0k3s\0server\0"]) { K3s.role(root: $0) } == K3s.Role.none)
        #expect(try role([Self.unit: Self.installed("agent", "--server", "https://a:6443")]) == .agent)
        let process = ["/proc/7/cmdline": "/usr/local/bin/k3s\0server\0--disable=servicelb\0"]
        #expect(try host(with: process) { K3s.role(root: $0) } == .server(.disabled(in: "/proc/7/cmdline")))
        let findings = ServiceLBCheck.findings(.init(role: try role([Self.main: "disable: ["])))
        #expect(findings.map(\.level) == [.unknown] && findings[0].what.contains(Self.main))
    }

    @Test func theAdviceIsTheOneCommandWhereThatHelps() throws {
        func warning(_ setting: K3s.Setting) throws -> Finding {
            try #require(ServiceLBCheck.findingIfEnabled(role: .server(setting), cluster: nil, configuredClass: nil))
        }
        let overridden = try warning(.overridden(in: Self.main, by: Self.dropIn + "traefik.yaml"))
        #expect(overridden.what.contains("`disable:` in \(Self.dropIn)traefik.yaml replaces the list in \(Self.main)"))
        #expect(overridden.advice?.hasSuffix("\n" + ServiceLB.disableCommand) == true)
        let last = try warning(.overridden(in: ServiceLB.dropIn, by: Self.dropIn + "zzz.yaml"))
        #expect(last.advice?.hasPrefix("Change `disable:` to `disable+:` in \(Self.dropIn)zzz.yaml") == true)
        #expect(try warning(.enabled(configuration: "/k.yaml")).advice?.contains("in /k.yaml") == true)
    }

    @Test(arguments: ["docs/install.md", "systemd/lbd.catalog"]) func theManualsGiveTheSameCommand(file: String) throws
    {
        let text = try String(contentsOf: repository.appendingPathComponent(file), encoding: .utf8)
        let words = text.split(whereSeparator: \.isWhitespace).filter { $0 != "\\" }.joined(separator: " ")
        let hasCommand = words.contains(ServiceLB.disableCommand)
        #expect(hasCommand)
    }

    @Test func aMovedDataDirectoryIsFound() throws {
        func k3s(_ files: [String: String]) throws -> [String] {
            try host(with: files) { DataDirectory.ofRancher("k3s", root: $0) }
        }
        let expected = ["/mnt/ssd", "/var/lib/rancher/k3s"]
        let agent = "/etc/systemd/system/k3s-agent.service"
        #expect(try k3s([:]) == ["/var/lib/rancher/k3s"])
        #expect(
            try k3s([Self.unit: Self.installed("server", "-d", "/mnt/ssd/"), Self.main: "data-dir: /a"]) == expected)
        #expect(try k3s([Self.main: "data-dir: /a", Self.dropIn + "ssd.yaml": "data-dir: /mnt/ssd"]) == expected)
        #expect(
            try k3s([agent: Self.installed("agent"), "/etc/default/k3s-agent": "K3S_DATA_DIR=/mnt/ssd"]) == expected)
        let k0s = ["/etc/systemd/system/k0sworker.service": "ExecStart=/bin/k0s worker --data-dir=/mnt/my\\x20ssd\n"]
        #expect(try host(with: k0s) { DataDirectory.ofK0s(root: $0) } == ["/mnt/my ssd", "/var/lib/k0s"])
    }

    private func cluster(_ arguments: [String], provider: String = "k3s") -> K3sCluster {
        let nodes = arguments.map { text -> JSONValue in
            let metadata: JSONValue = ["name": "pi", "annotations": ["k3s.io/node-args": .string(text)]]
            return ["metadata": metadata, "spec": ["providerID": .string("\(provider)://pi")]]
        }
        let finalizers = JSONValue.array([.string(K3sCluster.finalizer)])
        let service: JSONValue = ["metadata": ["namespace": "default", "name": "web", "finalizers": finalizers]]
        let list: JSONValue = ["kind": "NodeList", "metadata": ["resourceVersion": "1"], "items": .array(nodes)]
        return K3sCluster(nodeList: list.bytes, services: [service])
    }

    @Test func theDoctorDescribesATrialBesideServiceLB() {
        func found(_ arguments: String, _ role: K3s.Role, configured: String? = nil) -> [Finding] {
            ServiceLBCheck.findings(
                .init(
                    role: role, nodeServices: ["kube-system/traefik"], cluster: cluster([arguments]),
                    configuredClass: configured))
        }
        let enabled = K3s.Role.server(.enabled(configuration: Self.main))
        for role in [K3s.Role.agent, enabled] {
            let trial = found(#"["server"]"#, role)
            #expect(trial.map(\.level) == [.hint] && trial[0].what.hasSuffix("loadBalancerClass lbd.io/lbd"))
            #expect(trial[0].adviceLines.last == ServiceLB.disableCommand)
        }
        #expect(found(#"["server"]"#, .server(.overridden(in: Self.main, by: Self.main))).map(\.level) == [.warning])
        #expect(found(#"["server"]"#, enabled, configured: "example.org/lbd").map(\.level) == [.fine])
        // A server without a kubelet has no Node, so the daemon does not know of ServiceLB.
        #expect(found(#"["agent"]"#, enabled).map(\.level) == [.error])
    }

    @Test func theDoctorNamesFinalizersThatNobodyWillRemove() {
        func found(_ cluster: K3sCluster, _ role: K3s.Role = .agent) -> String {
            ServiceLBCheck.findings(.init(role: role, nodeServices: [], cluster: cluster))
                .filter(\.level.isWrong).map(\.what).joined()
        }
        let (on, off, agent) = (#"["server"]"#, #"["server","--disable","servicelb"]"#, #"["agent"]"#)
        let leftover = "\(K3sCluster.finalizer) on \"default/web\""
        #expect(found(cluster([off, agent])).contains(leftover))
        #expect(found(cluster([agent]), .server(.disabled(in: Self.main))).contains(leftover))
        #expect(found(cluster([off, on])).hasPrefix("k3s on \"pi\" still runs with ServiceLB"))
        #expect(found(cluster([on]), .server(.disabled(in: Self.main))).contains("still runs with ServiceLB"))
        #expect(found(cluster([off], provider: "hcloud")).isEmpty)
        #expect(found(cluster([agent])).isEmpty && found(cluster([]), .none).isEmpty)
    }
}

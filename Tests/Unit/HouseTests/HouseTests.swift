import Foundation
import TestFiles
import Testing

/// The rules of the house that the compiler does not know: what a folder may import, and what pure code may not call.
@Suite struct HouseTests {
    /// What each module of ours may import of ours: arrows point down and never in a circle. `Balancer` takes the pure
    /// parts of its neighbours.
    static let arrows: [String: Set<String>] = [
        "Crypto": [],
        "Wire": [],
        "Varlink": ["Wire"],
        "Heartbeat": ["Wire"],
        "BGP": ["Wire", "Crypto", "System", "EventLoop"],
        "SWIM": ["Wire", "Crypto", "System", "EventLoop"],
        "System": ["Wire"],
        "EventLoop": ["System", "Wire"],
        "NetLink": ["Wire", "System", "EventLoop"],
        "Netfilter": ["Wire", "System", "EventLoop"],
        "ARP": ["Wire", "System", "EventLoop"],
        "DHCP": ["Wire", "System", "EventLoop"],
        "HTTP": ["Wire", "System", "EventLoop"],
        "KubeWatch": ["Wire", "System", "EventLoop"],
        "Model": ["Wire", "NetLink", "ARP", "DHCP", "BGP", "KubeWatch"],
        "Liveness": ["Wire", "NetLink", "ARP", "KubeWatch", "Model"],
        "Balancer": [
            "Wire", "Crypto", "Heartbeat", "NetLink", "ARP", "DHCP", "BGP", "SWIM", "KubeWatch", "Model", "Liveness",
        ],
        "Discovery": ["Wire", "SWIM", "Heartbeat", "KubeWatch", "Model"],
        "YAMLParser": ["Wire"],
        "XMLReader": [],
        "Config": ["Wire", "System", "NetLink", "BGP", "KubeWatch", "Model", "YAMLParser"],
        "Reporting": ["Wire", "System", "EventLoop", "BGP", "SWIM", "Varlink", "Model"],
        "FeatureAPI": ["Wire", "EventLoop", "KubeWatch", "Model", "Reporting"],
        "MDNS": ["Wire", "System", "EventLoop", "ARP", "KubeWatch", "Model", "Reporting", "FeatureAPI"],
        "Bypass": [
            "Wire", "System", "EventLoop", "NetLink", "KubeWatch", "Model", "Reporting", "FeatureAPI", "Netfilter",
        ],
        "Ping": ["Wire", "System", "EventLoop", "NetLink", "Netfilter", "Model", "Reporting", "FeatureAPI"],
        "PortMapping": [
            "Wire", "Crypto", "System", "EventLoop", "NetLink", "Netfilter", "ARP", "KubeWatch", "Model", "XMLReader",
            "Reporting", "FeatureAPI",
        ],
        "Connections": [
            "Wire", "System", "EventLoop", "NetLink", "Netfilter", "KubeWatch", "Model", "Reporting", "FeatureAPI",
        ],
        "Forwarding": [
            "Wire", "System", "EventLoop", "NetLink", "Netfilter", "KubeWatch", "Model", "Reporting", "FeatureAPI",
        ],
        "Apps": ["Wire", "System", "EventLoop", "KubeWatch", "Model", "Reporting", "FeatureAPI"],
        "Notifications": ["Wire", "System", "EventLoop", "Model", "YAMLParser", "Config", "Reporting", "FeatureAPI"],
        "Rescheduling": ["Wire", "System", "EventLoop", "KubeWatch", "Model", "Reporting", "FeatureAPI"],
        "Web": ["Wire", "Crypto", "System", "EventLoop", "ARP", "KubeWatch", "HTTP", "Model", "Config", "Reporting"],
        "ClusterSetup": ["Wire", "System", "EventLoop", "KubeWatch", "YAMLParser", "Config"],
        "DoctorChecks": [
            "Wire", "Crypto", "System", "EventLoop", "NetLink", "ARP", "DHCP", "KubeWatch", "Model", "YAMLParser",
            "Config", "Reporting", "ClusterSetup",
        ],
        "Shell": [
            "Wire", "Crypto", "System", "EventLoop", "NetLink", "ARP", "DHCP", "BGP", "SWIM", "KubeWatch", "Heartbeat",
            "Model", "Discovery", "Balancer", "YAMLParser", "Config", "Reporting", "FeatureAPI", "MDNS", "Bypass",
            "Web", "Netfilter", "Connections", "Forwarding", "Ping", "PortMapping", "Apps", "Rescheduling",
            "Notifications",
        ],
        "lbd": [
            "Wire", "System", "EventLoop", "KubeWatch", "Model", "YAMLParser", "Config", "Reporting", "ClusterSetup",
            "DoctorChecks", "Shell",
        ],
    ]

    /// The folders that decide and do no I/O; in those marked true, a folder `IO` is the shell. Features follow
    /// that rule without an entry.
    static let pureFolders: [(module: String, hasShell: Bool)] = [
        ("Wire", false), ("Model", false), ("Balancer", false), ("ARP", true), ("NetLink", true), ("KubeWatch", true),
        ("Varlink", false), ("SWIM", true), ("Heartbeat", false), ("BGP", true), ("DHCP", true), ("HTTP", true),
        ("Netfilter", true), ("Discovery", false), ("Liveness", false),
    ]

    /// The C libraries.
    static let cModules = [
        "Glibc", "CLinux", "CSystemd", "CCurl", "CYAML", "CCrypto", "CMicrohttpd", "CNftnl", "CExpat",
    ]

    /// What would bring I/O, time, randomness or concurrency into pure code.
    static let impureWords = [
        "Clock", "DispatchTime", "Date(", ".random()", ".shuffled()", ".randomElement()", "SystemRandomNumberGenerator",
        "Task {", "Task.", "async ", "await ", "Thread", "print(", "getenv", "@unchecked", "nonisolated(unsafe)",
    ]

    static let allFiles: [SourceFile] = SourceFile.all()

    static let features = Set(
        allFiles.filter { $0.module != "Shell" && $0.imports.contains("FeatureAPI") }.map(\.module))

    @Test func theTreeIsFound() {
        #expect(Set(Self.allFiles.map(\.module)) == Set(Self.arrows.keys), "each module needs a row in `arrows`")
    }

    @Test func arrowsPointDown() {
        let ours = Set(Self.arrows.keys)
        for file in Self.allFiles {
            guard let allowed = Self.arrows[file.module] else { continue }
            let upward = file.imports.filter { ours.contains($0) && !allowed.contains($0) }
            #expect(upward.isEmpty, "\(file.path) imports \(upward)")
        }
    }

    /// So the rest compiles beside the Balancer, and not again after an edit there.
    @Test func onlyTheShellImportsTheBalancer() {
        #expect(Set(Self.allFiles.filter { $0.imports.contains("Balancer") }.map(\.module)) == ["Shell"])
    }

    /// The simulation takes the Shell's place.
    @Test func theSimulationDoesNotImportTheShell() {
        let imports = Set(SourceFile.all(in: "Tests/Simulation").flatMap(\.imports))
        #expect(imports.contains("Balancer") && !imports.contains("Shell"))
    }

    /// A feature can be added or removed without a change to anything but the `Daemon`, and the commands that work without it.
    @Test func onlyTheDaemonImportsAFeature() {
        let importers = Self.allFiles.filter { !Self.features.isDisjoint(with: $0.imports) }
        #expect(
            importers.map(\.path).sorted()
                == ["Cleanup", "Daemon", "TestNotification"].map { "Sources/Shell/\($0).swift" })
    }

    /// A feature's Lease and table are named in its own target.
    @Test func theCoreNamesNothingThatAFeatureOwns() {
        let owned = Self.allFiles.filter { Self.features.contains($0.module) }.flatMap(\.code).compactMap { line in
            line.range(of: #""lbd-[a-z]+""#, options: .regularExpression).map { line[$0] }
        }
        #expect(owned.contains(#""lbd-names""#) && owned.contains(#""lbd-watch""#))
        for file in Self.allFiles where ["Model", "Balancer", "FeatureAPI"].contains(file.module) {
            let text = file.code.joined()
            #expect(owned.filter { text.contains($0) }.isEmpty, "\(file.path)")
        }
    }

    /// A target may come to be built before, or without, what it imports and does not list. It also waits for all
    /// that it lists, imported or not.
    @Test func thePackageListsTheImportsAndNoHigherLayer() throws {
        let manifest = try String(contentsOf: repository.appendingPathComponent("Package.swift"), encoding: .utf8)
        let modules = Dictionary(grouping: Self.allFiles, by: \.module)
        let targets = Set(modules.keys).union(Self.cModules).subtracting(["Glibc"])
        for (module, files) in modules {
            let beginning = #"name: "\#(module)",\s*dependencies: \["#
            let start = manifest.range(of: beginning, options: .regularExpression)?.upperBound ?? manifest.endIndex
            let listed = manifest[start...].prefix { $0 != "]" }
            let imported = Set(files.flatMap(\.imports)).intersection(targets)
            let missing = imported.filter { !listed.contains("\"\($0)\"") }
            #expect(missing.isEmpty, "\(module) imports \(missing.sorted()), which Package.swift does not list for it")
            let upward = modules.keys.filter {
                listed.contains("\"\($0)\"") && Self.arrows[module]?.contains($0) != true
            }
            #expect(upward.isEmpty, "Package.swift makes \(module) depend on \(upward.sorted())")
        }
    }

    @Test(arguments: [
        "import Balancer", "internal import Balancer", "@_exported public import Balancer",
        "import struct Balancer.Instance",
    ])
    func everyFormOfImportIsFound(line: String) {
        #expect(SourceFile(path: "Sources/Ping/Table.swift", code: [line]).imports == ["Balancer"])
    }

    @Test func pureFoldersArePure() {
        let ours = Set(Self.arrows.keys).subtracting(["System", "EventLoop"])
        for file in Self.allFiles where isPure(file) {
            let foreign = file.imports.filter { !ours.contains($0) && $0 != "FoundationEssentials" }
            #expect(foreign.isEmpty, "\(file.path) is pure and imports \(foreign)")
            for (number, line) in file.code.enumerated() {
                let words = Self.impureWords.filter { line.contains($0) }
                #expect(words.isEmpty, "\(file.path):\(number + 1) is pure and says \(words)")
            }
        }
    }

    /// C never leaks: no public declaration of one module can name a C type of another.
    @Test func cModulesAreImportedInternally() {
        for file in Self.allFiles {
            for line in file.code where Self.cModules.contains(where: { line.hasSuffix("import \($0)") }) {
                #expect(line.hasPrefix("internal import "), "\(file.path): \(line)")
            }
        }
    }

    /// The rule finds what it is for: each of these lines would be refused in a pure folder.
    @Test(arguments: ["let now = ContinuousClock().now", "let pick = list.randomElement()", "Task { await work() }"])
    func theRuleRefuses(line: String) {
        #expect(Self.impureWords.contains { line.contains($0) })
    }

    private func isPure(_ file: SourceFile) -> Bool {
        let folders = Self.pureFolders + Self.features.map { (module: $0, hasShell: true) }
        return folders.contains { $0.module == file.module && !($0.hasShell && file.path.contains("/IO/")) }
    }

    /// Every extension of the Instance sees all of its properties, so new state belongs into one of its parts.
    @Test func theBalancerHasFewParts() throws {
        #expect(try (1...17).contains(storedProperties(in: "Sources/Balancer/Instance.swift")))
    }

    /// A feature is an entry of `features`, not another property.
    @Test func theDaemonHasFewParts() throws {
        #expect(try (1...22).contains(storedProperties(in: "Sources/Shell/Daemon.swift")))
    }

    private func storedProperties(in path: String) throws -> Int {
        let file = try #require(Self.allFiles.first { $0.path == path })
        return file.code.count { $0.range(of: #"^    (\S+ )?(let|var) [^{]*$"#, options: .regularExpression) != nil }
    }
}

import Foundation
import TestFiles
import Testing

/// The rules of the house that the compiler does not know: what a folder may import, and what pure code may not call.
@Suite struct HouseTests {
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

    /// The layer of each module.
    static let layers = Dictionary(grouping: allFiles, by: \.module).compactMapValues { $0.first?.layer }

    static let features = Set(allFiles.filter { $0.layer?.folder == "Features" }.map(\.module))

    /// So a new target gets the rules of its layer, and cannot be put where none apply.
    @Test func everyTargetIsInALayer() throws {
        let entries = try FileManager.default.contentsOfDirectory(atPath: repository.path + "/Sources")
        #expect(Set(entries) == Set(Layer.all.map(\.folder) + ["C"]))
        #expect(entries.count <= 14)
        #expect(Self.allFiles.filter { $0.layer == nil || $0.module.hasSuffix(".swift") }.map(\.path) == [])
        let paths = try manifest().matches(of: /path: "([^"]*)"/).map(\.1)
        #expect(paths.filter { !$0.hasPrefix("Tests/") && !$0.hasSuffix(#"/\(name)"#) } == [])
    }

    @Test func importsPointDown() {
        #expect(Self.allFiles.flatMap(importViolations) == [])
    }

    @Test(arguments: [
        ("Sources/Core/New/A.swift", "Reporting"), ("Sources/Features/New/A.swift", "Ping"),
        ("Sources/Protocols/New/A.swift", "ARP"), ("Sources/Platform/New/A.swift", "DHCP"),
    ])
    func aNewTargetGetsTheImportRules(path: String, imported: String) {
        #expect(importViolations(in: SourceFile(path: path, code: ["import \(imported)"])).count == 1)
    }

    private func importViolations(in file: SourceFile) -> [String] {
        file.imports.filter { !mayImport($0, from: file) }.map { "\(file.path) imports \($0)" }
    }

    private func mayImport(_ module: String, from file: SourceFile) -> Bool {
        guard let other = Self.layers[module] else { return true }
        guard let own = file.layer else { return false }
        return own.level == other.level ? own.hasInnerImports && own.folder == other.folder : own.level < other.level
    }

    /// So the rest compiles beside the Balancer, and not again after an edit there.
    @Test func onlyTheShellImportsTheBalancer() {
        #expect(Set(Self.allFiles.filter { $0.imports.contains("Balancer") }.map(\.module)) == ["Shell"])
    }

    /// Each part of the Balancer reads those before it, and nothing else reaches past the Balancer.
    @Test func aPartOfTheBalancerIsImportedOnlyByLaterParts() {
        let parts = ["ClusterState", "Membership", "Allocation", "Layer2", "Balancer"]
        for file in Self.allFiles {
            let later = parts.dropLast().dropFirst(parts.firstIndex(of: file.module) ?? 0)
            #expect(file.imports.filter(later.contains) == [], "\(file.path)")
        }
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
                == ["Cleanup", "Daemon", "TestNotification"].map { "Sources/Daemon/Shell/\($0).swift" })
    }

    /// A feature's Lease and table are named in its own target.
    @Test func theCoreNamesNothingThatAFeatureOwns() {
        let owned = Self.allFiles.filter { Self.features.contains($0.module) }.flatMap(\.code).compactMap { line in
            line.range(of: #""lbd-[a-z]+""#, options: .regularExpression).map { line[$0] }
        }
        #expect(owned.contains(#""lbd-names""#) && owned.contains(#""lbd-watch""#))
        for file in Self.allFiles where file.layer?.folder == "Core" || file.module == "FeatureAPI" {
            let text = file.code.joined()
            #expect(owned.filter { text.contains($0) }.isEmpty, "\(file.path)")
        }
    }

    /// A target may come to be built before, or without, what it imports and does not list. It also waits for all
    /// that it lists, imported or not.
    @Test func thePackageListsTheImportsAndNoHigherLayer() throws {
        let manifest = try manifest()
        let modules = Dictionary(grouping: Self.allFiles, by: \.module)
        let targets = Set(modules.keys).union(Self.cModules).subtracting(["Glibc"])
        for (module, files) in modules {
            let beginning = #"(name: |module\(\s*)"\#(module)",(\s*in: "\w+",)?\s*dependencies: \["#
            let start = manifest.range(of: beginning, options: .regularExpression)?.upperBound ?? manifest.endIndex
            let listed = manifest[start...].prefix { $0 != "]" }
            let imported = Set(files.flatMap(\.imports)).intersection(targets)
            let missing = imported.filter { !listed.contains("\"\($0)\"") }
            #expect(missing.isEmpty, "\(module) imports \(missing.sorted()), which Package.swift does not list for it")
            let upward = modules.keys.filter { listed.contains("\"\($0)\"") && !mayImport($0, from: files[0]) }
            #expect(upward.isEmpty, "Package.swift makes \(module) depend on \(upward.sorted())")
        }
    }

    @Test(arguments: [
        "import Balancer", "internal import Balancer", "@_exported public import Balancer",
        "import struct Balancer.Instance",
    ])
    func everyFormOfImportIsFound(line: String) {
        #expect(SourceFile(path: "Sources/Features/Ping/Table.swift", code: [line]).imports == ["Balancer"])
    }

    @Test func pureFoldersArePure() {
        #expect(Self.allFiles.flatMap(purityViolations) == [])
    }

    @Test(arguments: [
        ("Sources/Core/New/A.swift", false), ("Sources/Core/New/IO/A.swift", false),
        ("Sources/Features/New/A.swift", false), ("Sources/Features/New/IO/A.swift", true),
        ("Sources/Protocols/New/A.swift", false), ("Sources/Platform/Wire/A.swift", false),
    ])
    func aNewTargetGetsThePurityRule(path: String, mayDoIO: Bool) {
        #expect(purityViolations(in: SourceFile(path: path, code: ["import System"])).isEmpty == mayDoIO)
    }

    private func purityViolations(in file: SourceFile) -> [String] {
        guard file.isPure else { return [] }
        let allowed = Set(Self.layers.keys).subtracting(["System", "EventLoop"]).union(["FoundationEssentials"])
        let words = file.code.flatMap { line in Self.impureWords.filter { line.contains($0) } }
        return (file.imports.filter { !allowed.contains($0) } + words).map { "\(file.path) is pure and uses \($0)" }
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

    private func manifest() throws -> String {
        try String(contentsOf: repository.appendingPathComponent("Package.swift"), encoding: .utf8)
    }

    /// A feature is an entry of `features`, not another property.
    @Test func theDaemonHasFewParts() throws {
        #expect(try (1...22).contains(storedProperties(in: "Sources/Daemon/Shell/Daemon.swift")))
    }

    private func storedProperties(in path: String) throws -> Int {
        let file = try #require(Self.allFiles.first { $0.path == path })
        return file.code.count { $0.range(of: #"^    (\S+ )?(let|var) [^{]*$"#, options: .regularExpression) != nil }
    }
}

import Balancer
import EventLoop
import Foundation
import System
import Testing

@testable import Config
@testable import KubeWatch
@testable import Reporting
@testable import Shell

@Suite struct PoolsFileTests {
    private static let text = """
        address-pools:
        - name: home
          protocol: layer2
          addresses:
          - 192.168.2.128/25

        """

    /// A `pools.yaml` in a fresh folder, which the test removes.
    private static func path() throws -> String {
        let folder = FileManager.default.temporaryDirectory.appendingPathComponent("lbd-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        return folder.appendingPathComponent("pools.yaml").path
    }

    @Test func aFileThatCanBeReadAgainIsNoProblemAnyMore() throws {
        let path = try Self.path()
        defer { try? FileManager.default.removeItem(atPath: FilePath.split(path).folder) }
        let loop = try Loop()
        let report = Reporter(loop: loop)
        var pools: [Pools] = []
        let file = try PoolsFile(
            path, mirroring: "metallb-system/config", loop: loop, files: try FileWriter(loop: loop), report: report,
            deliver: { event in
                if case .pools(let read, from: .file, mistakes: _) = event { pools.append(read) }
                loop.exit(0)
            })
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: false)
        file.reloadOrRestoreMirror(force: true)
        #expect(report.problems[.pools]?.contains(path) == true)
        try FileManager.default.removeItem(atPath: path)
        try Data(Self.text.utf8).write(to: URL(fileURLWithPath: path))
        file.reloadOrRestoreMirror(force: false)
        #expect(report.problems[.pools] == nil)
        _ = try loop.run()
        #expect(pools.map { $0.pools.map(\.name) } == [["home"]])
        try FileManager.default.removeItem(atPath: path)
        file.reloadOrRestoreMirror(force: false)
        #expect(report.problems[.pools]?.contains("was deleted, so its pools are lost when lbd restarts") == true)
    }

    /// The list must not count as complete before the pools in it are known.
    @Test func textsAreParsedOffTheLoopInOrderAndObsoleteOnesAreSkipped() throws {
        let loop = try Loop()
        var seen: [String] = []
        let parser = try PoolsParser(loop: loop, report: Reporter(loop: loop)) { _, event in
            guard case .pools(let read, _, _) = event else { return loop.exit(0) }
            seen += read.pools.map(\.name)
        }
        let metadata = ObjectMeta(key: ObjectKey(namespace: "metallb-system", name: "config"))
        for name in ["first", "second", "third"] {
            let text = Self.text.replacingOccurrences(of: "home", with: name)
            parser.enqueue(.configMap(.upserted(.configMap(ConfigMap(metadata: metadata, config: text)))))
        }
        parser.enqueue(.configMap(.synced(.configMap)))
        #expect(seen.isEmpty)
        _ = try loop.run()
        #expect(seen == ["first", "third"])
    }

    /// Also once the file can be read, or is not there.
    @Test func aFolderThatCannotBeWatchedStaysAProblem() throws {
        let path = try Self.path()
        let folder = FilePath.split(path).folder
        defer { try? FileManager.default.removeItem(atPath: folder) }
        try FileManager.default.removeItem(atPath: folder)
        let loop = try Loop()
        let report = Reporter(loop: loop)
        let file = try PoolsFile(
            path, mirroring: "metallb-system/config", loop: loop, files: try FileWriter(loop: loop), report: report,
            deliver: { _ in })
        let problem = try #require(report.problems[.pools])
        #expect(problem.contains(folder))
        file.reloadOrRestoreMirror(force: true)
        #expect(report.problems[.pools] == problem)
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        file.reloadOrRestoreMirror(force: true)
        #expect(report.problems[.pools] != problem)
        try FileManager.default.removeItem(atPath: path)
        try Data(Self.text.utf8).write(to: URL(fileURLWithPath: path))
        file.reloadOrRestoreMirror(force: true)
        #expect(report.problems[.pools] == problem)
    }
}

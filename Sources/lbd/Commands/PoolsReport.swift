import Config
internal import Glibc
import Model
import Reporting
import Shell
import YAMLParser

/// What `lbd check` prints about pools.
struct PoolsReport {
    private var valid: [Pools] = []
    private var errorCount: Int = 0
    private var warningCount: Int = 0

    /// Checks the file that the settings name. It may lack pools, because the cluster usually has them.
    static func run(mirror path: String) -> Bool {
        guard access(path, F_OK) == 0 || errno != ENOENT else {
            Console.print("\(path): missing: the pools come from the cluster")
            return true
        }
        return run([path], isMirror: true)
    }

    /// Prints a line for each configuration in these files and folders and, unless that is one file, a summary. Returns
    /// whether there was something to check, and no error.
    static func run(_ paths: [String], isMirror: Bool = false) -> Bool {
        let search = PoolsSearch(paths)
        let subject: String = paths.count == 1 ? paths[0] : "\(paths.count) paths"
        var report = PoolsReport()
        for (path, reason) in search.skipped { Console.print("\(path): skipped: \(reason)") }
        for error in search.errors { report.fail(error) }
        for text in search.texts { report.check(text) }
        for placed in search.services { report.check(placed) }
        if report.valid.isEmpty, report.errorCount == 0 {
            if isMirror {
                Console.print("\(subject): empty: the pools come from the cluster")
                return true
            }
            let cause: String = search.isOneFile ? "it is empty or commented out" : "no file defines any"
            report.fail(ConfigurationError(file: subject, message: "there are no pools to check: \(cause)"))
        }
        if !search.isOneFile { Console.print("\(subject): \(report.summary(of: search))") }
        return report.errorCount == 0
    }

    private mutating func check(_ text: PoolsTexts) {
        guard !text.isSettings else {
            let message: String = "these are settings, not pools: use lbd check --config \(text.files[0])"
            return fail(ConfigurationError(file: text.files[0], message: message))
        }
        do throws(ConfigurationError) {
            let pools: Pools = try text.pools { warn($0.description) }
            guard text.hasConfiguration || pools != Pools() else { return }
            valid.append(pools)
            Console.print(
                "\(text.files.count == 1 ? text.files[0] : "\(text.files.count) files"): ok: \(pools.summary)")
        } catch {
            fail(error)
        }
    }

    /// A repository may have several clusters, so it is enough that the Service fits one configuration.
    private mutating func check(_ placed: PlacedService) {
        guard errorCount == 0 else { return }
        let objections: [[String]] = valid.filter { !$0.pools.isEmpty }.map { placed.requestProblems(with: $0) }
        for objection in objections.min(by: { $0.count < $1.count }) ?? [] { warn(placed.warning(objection)) }
    }

    private mutating func warn(_ line: String) {
        warningCount += 1
        Console.error(line)
    }

    private mutating func fail(_ error: ConfigurationError) {
        errorCount += error.diagnostics.count
        Console.error(error)
    }

    /// `ok: 1 pool, 1 warning; 2 files checked, 189 skipped`.
    private func summary(of search: PoolsSearch) -> String {
        let result: String =
            errorCount == 0
            ? "ok: \(Words.count(valid.flatMap(\.pools).count, "pool"))" : "failed: \(Words.count(errorCount, "error"))"
        let warnings: String = warningCount == 0 ? "" : ", \(Words.count(warningCount, "warning"))"
        let files: String = Words.count(search.texts.flatMap(\.files).count, "file")
        return "\(result)\(warnings); \(files) checked, \(search.skipped.count) skipped"
    }
}

import Reporting
import Wire

/// All that `lbd doctor` found.
package struct Diagnosis: Codable, Hashable {
    /// The node's name in Kubernetes.
    var node: String
    /// The version of `lbd doctor`.
    var version: String
    /// In the order of their topics.
    var findings: [Finding]

    /// Sorts the findings by topic.
    init(node: String, findings: [Finding]) {
        self.node = node
        version = Reporting.version
        self.findings = Finding.Topic.allCases.flatMap { topic in findings.filter { $0.topic == topic } }
    }

    /// Whether something is wrong. A check that was not possible does not count.
    package var isWrong: Bool { findings.contains { $0.level.isWrong } }

    /// What is printed for people: plain text of at most 100 columns, where the words allow. Consequences stand
    /// below their incident, and are not counted.
    package var text: String {
        let topics = Finding.Topic.allCases.compactMap { topic -> [String]? in
            let lines = findings.filter { $0.topic == topic && !$0.isConsequence }.flatMap {
                Self.lines(of: $0) + consequences(of: $0)
            }
            return lines.isEmpty ? nil : [topic.title] + lines
        }
        return ([["lbd \(version) on \(printable(node)): \(summary)"]] + topics)
            .map { $0.joined(separator: "\n") }.joined(separator: "\n\n")
    }

    private var summary: String {
        let parts = [
            count(.error, "error"), count(.warning, "warning"), count(.hint, "hint"),
            count(.unknown, "check", "inconclusive"),
        ].compactMap { $0 }
        return parts.isEmpty ? "no problems found" : parts.joined(separator: ", ")
    }

    private func count(_ level: Finding.Level, _ noun: String, _ rest: String? = nil) -> String? {
        let number = findings.count { $0.level == level && !$0.isConsequence }
        guard number > 0 else { return nil }
        return Words.count(number, noun) + (rest.map { " \($0)" } ?? "")
    }

    private func consequences(of cause: Finding) -> [String] {
        guard let id = cause.incident else { return [] }
        return findings.filter { $0.isConsequence && $0.incident == id }.flatMap {
            TextTable.wrapped("- \($0.what)", firstIndent: 5, otherIndent: 7)
        }
    }

    private static func lines(of finding: Finding) -> [String] {
        let mark =
            switch finding.level {
            case .fine: "ok   "
            case .hint: "hint "
            case .unknown: "??   "
            case .warning: "!    "
            case .error: "!!   "
            }
        let what = TextTable.wrapped(finding.what, firstIndent: 5, otherIndent: 5)
        let first = mark + (what.first?.dropFirst(mark.count) ?? "")
        let parts = finding.adviceLines
        let advice = parts.prefix(1).flatMap { TextTable.wrapped($0, firstIndent: 9, otherIndent: 9) }
        let commands = parts.dropFirst().map { String(repeating: " ", count: 11) + $0 }
        return [first] + what.dropFirst() + advice + commands
    }
}

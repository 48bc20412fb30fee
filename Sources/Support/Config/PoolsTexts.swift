import Model
import YAMLParser

/// Files with parts of one configuration, as people keep them: a Kubernetes object in each. They are read as one text.
package struct PoolsTexts {
    private static let separator = "\n---\n"

    private struct Part {
        var file: String
        /// Where it begins in the whole.
        var firstLine: Int
    }

    private var parts: [Part] = []
    private var whole: [UInt8] = []
    private var lineCount = 0
    /// What the only file is instead of pools.
    private var otherContent: String?
    /// Whether there is anything to check, and not only comments or an empty ConfigMap.
    package let hasConfiguration: Bool

    init(_ files: [KeptFile], otherContent: String? = nil) {
        self.otherContent = otherContent
        hasConfiguration = files.contains(where: \.hasConfiguration)
        for file in files { append(file.text, from: file.path) }
    }

    private mutating func append(_ text: [UInt8], from path: String) {
        if !whole.isEmpty {
            whole += Array(Self.separator.utf8)
            lineCount += 2
        }
        parts.append(Part(file: path, firstLine: lineCount + 1))
        whole += text
        lineCount += text.count { $0 == UInt8(ascii: "\n") }
    }

    /// Whether the text is that of an lbd.yaml, which was given in place of pools.
    package var isSettings: Bool {
        parts.count == 1 && otherContent == nil && SettingsLayout.isSettings(whole, file: parts[0].file)
    }

    /// The files.
    package var files: [String] { parts.map(\.file) }

    /// The pools that all of them mean together. `warn` gets a warning for each part that is ignored.
    ///
    /// - Throws: `ConfigurationError` with all errors, each at its place in its file.
    package func pools(warn: (Diagnostic) -> Void) throws(ConfigurationError) -> Pools {
        do {
            return try PoolsReader.read(whole, file: parts.first?.file ?? "") { warn(placed($0)) }
        } catch {
            guard let otherContent else { throw error.map(placed) }
            throw ConfigurationError(file: parts[0].file, message: "there are no pools: found \(otherContent)")
        }
    }

    private func placed(_ diagnostic: Diagnostic) -> Diagnostic {
        guard let location = diagnostic.location, let part = part(at: location.line) else { return diagnostic }
        var placed = diagnostic
        placed.file = part.file
        placed.location?.line -= part.firstLine - 1
        // Such as "overlaps … at line 12".
        let words = diagnostic.message.split(separator: " at line ", omittingEmptySubsequences: false).map(String.init)
        placed.message = words.dropFirst().reduce(words[0]) { text, rest in
            let digits = rest.prefix(while: \.isNumber)
            guard let line = Int(digits), let other = self.part(at: line) else { return text + " at line " + rest }
            let place = other.file == part.file ? "" : " of \(other.file)"
            return text + " at line \(line - other.firstLine + 1)\(place)" + rest.dropFirst(digits.count)
        }
        return placed
    }

    private func part(at line: Int) -> Part? { parts.last { $0.firstLine <= line } }
}

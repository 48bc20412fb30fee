import Model
import System
import YAMLParser

/// Files with parts of one configuration, as people keep them: a Kubernetes object in each. They are read as one text.
package struct PoolsTexts {
    private static let separator = "\n---\n"
    private static let endings = [".yaml", ".yml", ".json"]

    private struct Part {
        var file: String
        /// Where it begins in the whole.
        var firstLine: Int
    }

    private var parts: [Part] = []
    private var whole: [UInt8] = []
    private var lineCount = 0

    private init() {}

    /// The texts in `paths`: one of all objects, and each file that has no objects, but a whole configuration. Of a
    /// folder those files count that `kubectl apply` would take, ascending by name.
    ///
    /// - Throws: `ConfigurationError` if a file cannot be read, or a folder has none.
    package static func read(_ paths: [String]) throws(ConfigurationError) -> [PoolsTexts] {
        var objects = PoolsTexts()
        var others: [PoolsTexts] = []
        for path in try files(of: paths) {
            let bytes: [UInt8]
            do {
                bytes = try File.read(path, limit: YAML.maximumLength + 1, acceptsPipes: true)
            } catch {
                throw ConfigurationError(file: path, message: "\(error)")
            }
            let text = YAML.legible(bytes)
            if let (message, location) = YAML.excess(in: text) {
                throw ConfigurationError(file: path, message: message, at: location)
            }
            if String(decoding: text, as: UTF8.self).contains("apiVersion") {
                objects.append(text, from: path)
            } else {
                var alone = PoolsTexts()
                alone.append(text, from: path)
                others.append(alone)
            }
        }
        return (objects.parts.isEmpty ? [] : [objects]) + others
    }

    private static func files(of paths: [String]) throws(ConfigurationError) -> [String] {
        var found: [String] = []
        for path in paths {
            guard let names = try? Folder.names(in: path) else {
                found.append(path)
                continue
            }
            let files = names.filter { name in endings.contains { name.hasSuffix($0) } }.sorted()
            guard !files.isEmpty else {
                throw ConfigurationError(
                    file: path, message: "the directory has no .yaml, .yml or .json file")
            }
            found += files.map { path + (path.hasSuffix("/") ? "" : "/") + $0 }
        }
        return found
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

    /// Whether there is no text at all.
    package var isEmpty: Bool { whole.allSatisfy { $0 == UInt8(ascii: "\n") } }

    /// Whether the text is that of an lbd.yaml, which was given in place of pools.
    package var isSettings: Bool { parts.count == 1 && SettingsLayout.isSettings(whole, file: parts[0].file) }

    /// The files.
    package var files: [String] { parts.map(\.file) }

    /// The pools that all of them mean together. `warn` gets a warning for each part that is ignored.
    ///
    /// - Throws: `ConfigurationError` with all mistakes, each at its place in its file.
    package func pools(warn: (Diagnostic) -> Void) throws(ConfigurationError) -> Pools {
        do {
            return try PoolsReader.read(whole, file: parts.first?.file ?? "") { warn(placed($0)) }
        } catch {
            throw error.map(placed)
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

import Foundation
import TestFiles

/// A Swift file, with its comments blanked.
struct SourceFile: Sendable {
    /// The path below the root of the tree.
    let path: String
    /// The lines, without comments.
    let code: [String]

    /// The layer that its folder below `Sources` stands for.
    var layer: Layer? { Layer.all.first { $0.folder == path.split(separator: "/")[1] } }

    /// The target that it belongs to.
    var module: String { String(path.split(separator: "/")[layer?.isTarget == false ? 2 : 1]) }

    /// Whether it must do without I/O, clocks and randomness of its own.
    var isPure: Bool {
        module == "Wire" || layer?.purity == .pure || layer?.purity == .pureOutsideIO && !path.contains("/IO/")
    }

    /// The modules that the file imports.
    var imports: [String] {
        let kinds: Set<Substring> = ["struct", "class", "enum", "protocol", "typealias", "func", "let", "var"]
        let modifiers: Set<Substring> = ["public", "package", "internal", "fileprivate", "private"]
        return code.compactMap { line in
            let words = line.split(separator: " ").drop { $0.hasPrefix("@") || modifiers.contains($0) }
            guard words.first == "import" else { return nil }
            return words.dropFirst().first { !kinds.contains($0) }.map { String($0.prefix { $0 != "." }) }
        }
    }

    /// All Swift files below `folder`, by path.
    static func all(in folder: String = "Sources") -> [SourceFile] {
        let names = FileManager.default.enumerator(atPath: repository.appendingPathComponent(folder).path)
        return (names?.allObjects as? [String] ?? []).filter { $0.hasSuffix(".swift") }.sorted().compactMap { name in
            let text = try? String(contentsOf: repository.appendingPathComponent("\(folder)/\(name)"), encoding: .utf8)
            return text.map { SourceFile(path: "\(folder)/\(name)", code: withoutComments($0)) }
        }
    }

    private static func withoutComments(_ text: String) -> [String] {
        text.split(separator: "\n", omittingEmptySubsequences: false).map { line in
            guard let comment = line.range(of: "//"), !line[..<comment.lowerBound].contains("\"") else {
                return String(line)
            }
            return String(line[..<comment.lowerBound])
        }
    }
}

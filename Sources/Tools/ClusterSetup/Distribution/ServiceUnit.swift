import Config
import System
import YAMLParser

/// How systemd starts a Kubernetes distribution. The unit is the only source for its options: k3s hides its command
/// line, and lbd-join@.service cannot see other processes.
struct ServiceUnit: Hashable {
    /// Where units are, in systemd's order of precedence.
    private static let directories = [
        "/etc/systemd/system", "/run/systemd/system", "/usr/local/lib/systemd/system", "/usr/lib/systemd/system",
        "/lib/systemd/system",
    ]

    /// The file that has the active `ExecStart=`.
    var path = ""
    /// The program and its arguments.
    var command: [String] = []
    /// The variables of `Environment=` and `EnvironmentFile=`.
    var environment: [String: String] = [:]

    /// The services whose name begins with `program`, such as k3s.service and k3s-agent.service, with their drop-ins.
    /// `root` is put before each path.
    static func all(of program: String, root: String = "") -> [ServiceUnit] {
        files(in: directories.map { root + $0 }) { $0.hasPrefix(program) && $0.hasSuffix(".service") }.map { unit in
            let dropIns = files(in: directories.map { "\(root)\($0)/\(unit.name).d" }) { $0.hasSuffix(".conf") }
            let name = String(unit.name.dropLast(".service".count))
            return ServiceUnit(name, files: ([unit] + dropIns).map(\.path), root: root)
        }.filter { !$0.command.isEmpty }
    }

    /// By name. Of two files with the same name, the one in the earlier directory counts.
    private static func files(in directories: [String], where isWanted: (String) -> Bool) -> [(
        name: String, path: String
    )] {
        let found = directories.flatMap { directory in
            ((try? Folder.names(in: directory)) ?? []).filter(isWanted).map { ($0, "\(directory)/\($0)") }
        }
        return Dictionary(found) { first, _ in first }.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }
}

extension ServiceUnit {
    private init(_ unit: String, files: [String], root: String) {
        var environmentFiles: [String] = []
        for file in files {
            for (key, value) in Self.assignments(in: file) {
                switch key {
                case "ExecStart": (path, command) = (file, Self.words(value))
                case "Environment":
                    for (name, text) in Self.words(value).compactMap(Self.assignment) { environment[name] = text }
                case "EnvironmentFile": environmentFiles += Self.words(value).map { String($0.trimmingPrefix("-")) }
                default: break
                }
            }
        }
        for (name, value) in environmentFiles.flatMap({ Self.assignments(in: root + $0.replacing("%N", with: unit)) }) {
            environment[name] = Self.words(value).joined(separator: " ")
        }
        command = command.flatMap { [environment] word in
            if word.hasPrefix("$"), let value = environment[String(word.dropFirst())] { return Self.words(value) }
            return [environment.reduce(word) { $0.replacing("${\($1.key)}", with: $1.value) }]
        }
    }

    /// The `KEY=VALUE` lines of a file, without comments. A backslash continues a line.
    private static func assignments(in path: String) -> [(String, String)] {
        let bytes = YAML.legible((try? TextFile.read(path, limit: YAML.maximumLength)) ?? [])
        let lines = String(decoding: bytes, as: UTF8.self).split(
            omittingEmptySubsequences: false, whereSeparator: \.isNewline
        ).map(\.trimmed).filter { !$0.hasPrefix("#") && !$0.hasPrefix(";") }
        return lines.joined(separator: "\n").replacing("\\\n", with: " ").split(separator: "\n")
            .compactMap { assignment(String($0)) }
    }

    private static func assignment(_ text: String) -> (String, String)? {
        text.firstIndex(of: "=").map { (text[..<$0].trimmed, String(text[$0...].dropFirst())) }
    }

    /// Splits at spaces outside quotes, and removes the quotes. k0s writes a space in a path as `\x20`.
    private static func words(_ text: String) -> [String] {
        var words = [""]
        var quote: Character?
        for character in text {
            if character == quote {
                quote = nil
            } else if quote == nil, character == "'" || character == "\"" {
                quote = character
            } else if quote == nil, character.isWhitespace {
                words.append("")
            } else {
                words[words.count - 1].append(character)
            }
        }
        return words.filter { !$0.isEmpty }.map { $0.replacing("\\x20", with: " ") }
    }
}

extension Substring {
    /// Without white space at both ends.
    var trimmed: String {
        String(drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed())
    }
}

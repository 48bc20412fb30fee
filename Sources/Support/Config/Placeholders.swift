import YAMLParser

/// Finds what Helm, Ansible or Flux would replace before a text reaches the cluster.
struct Placeholders {
    private static let templateMarks = ["{{", "{%"]

    /// The lines of the text, without comments.
    private let lines: [Substring]

    init(in bytes: [UInt8]) {
        let text = String(decoding: YAML.legible(bytes), as: UTF8.self)
        lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).map { line in
            line.first == "#" ? "" : line[..<(line.firstRange(of: " #")?.lowerBound ?? line.endIndex)]
        }
    }

    /// Whether one of `marks` is in the text, outside comments.
    func contains(_ marks: [String] = templateMarks) -> Bool {
        lines.contains { line in marks.contains { line.contains($0) } }
    }

    /// `error`, with its cause named where that is a placeholder. One in another line may be meant literally.
    func explaining(_ error: ConfigurationError, in file: String) -> ConfigurationError {
        let wrong = Set(error.diagnostics.compactMap(\.location?.line))
        var variables: Set<Int?> = []
        for (number, line) in zip(1..., lines) {
            // After a directive on a line of its own, the parser may stumble much later.
            let suspect = wrong.contains(number) ? line : line.drop { $0 == " " }.prefix(2)
            if let mark = Self.templateMarks.first(where: { suspect.contains($0) }) {
                return ConfigurationError(
                    file: file,
                    message: "this is a template (it contains \(quoted(mark))): render it first, for example with "
                        + "Helm or Ansible", at: YAML.Location(line: number, column: 1))
            }
            if suspect.contains("${") { variables.insert(number) }
        }
        return error.map { mistake in
            guard variables.contains(mistake.location?.line) || mistake.message.contains("\"$") else { return mistake }
            var named = mistake
            named.message = "this line has a variable: substitute the variables first, for example with envsubst"
            return named
        }
    }
}

import Wire

/// An error in a file, or an ignored part, in a form that editors understand: `FILE:LINE:COLUMN: error: MESSAGE`.
package struct Diagnostic: Hashable, Sendable, CustomStringConvertible {
    /// The file, or another source: `ConfigMap metallb-system/config`.
    package var file: String
    /// The location of the error; nil for the whole file.
    package var location: YAML.Location?
    /// What is wrong and what would be right, on one line.
    package var message: String
    /// Whether the rest of the file is used nevertheless.
    var isWarning = false

    /// Such as "lbd.yaml:3:14: error: …".
    package var description: String {
        "\(file):\(location.map { "\($0):" } ?? "") \(isWarning ? "warning" : "error"): \(message)"
    }
}

/// All errors of a file, ascending by place.
package struct ConfigurationError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The most errors that are kept, and the most warnings.
    static let maximumDiagnostics = 100

    /// The errors; never empty.
    package private(set) var diagnostics: [Diagnostic]

    /// The single error `message` of the whole `file`.
    package init(file: String, message: String) {
        diagnostics = [Diagnostic(file: file, location: nil, message: message)]
    }

    /// The single error `message` at `location` of `file`.
    package init(file: String, message: String, at location: YAML.Location) {
        diagnostics = [Diagnostic(file: file, location: location, message: message)]
    }

    fileprivate init(_ found: [Diagnostic], omitted: Int) {
        // Stable, so that errors at one place stay in the order in which they were found.
        let sorted = found.enumerated().sorted {
            ($0.element.location ?? .start, $0.offset) < ($1.element.location ?? .start, $1.offset)
        }.map(\.element)
        guard omitted > 0, let file = sorted.first?.file else {
            diagnostics = sorted
            return
        }
        diagnostics = sorted + [Diagnostic(file: file, location: nil, message: "\(omitted) more errors are not shown")]
    }

    /// The same errors, each as `place` gives it, without repetitions.
    package func map(_ place: (Diagnostic) -> Diagnostic) -> ConfigurationError {
        var placed = self
        var seen: Set<Diagnostic> = []
        placed.diagnostics = diagnostics.map(place).filter { seen.insert($0).inserted }
        return placed
    }

    /// The errors, one a line.
    package var description: String {
        diagnostics.map(\.description).joined(separator: "\n")
    }
}

/// Collects the errors of a file while it is read.
package struct Diagnostics {
    /// The file's name in the messages.
    package let file: String
    /// The warnings about ignored parts, in the order in which they were found.
    package private(set) var warnings: [Diagnostic] = []
    /// The first errors, in the order in which they were found.
    package private(set) var found: [Diagnostic] = []
    /// How many more there are.
    private var omitted = 0
    /// Whether unknown keys are ignored, with a warning: the API server has checked the text, and may know more.
    package let ignoresUnknownKeys: Bool

    /// No errors or warnings yet.
    package init(file: String, ignoresUnknownKeys: Bool = false) {
        self.file = file
        self.ignoresUnknownKeys = ignoresUnknownKeys
    }

    /// Records a key that lbd does not know; `hint` says which one may be meant.
    package mutating func unknownKey(_ message: String, _ hint: String, at location: YAML.Location) {
        if ignoresUnknownKeys {
            warn("\(message) is ignored", at: location)
        } else {
            error("\(message): \(hint)", at: location)
        }
    }

    /// Records an error. One that is found twice, since several pools refer to the same text, is reported once.
    package mutating func error(_ message: String, at location: YAML.Location) {
        let new = Diagnostic(file: file, location: location, message: message)
        guard !found.contains(new) else { return }
        if isFull { omitted += 1 } else { found.append(new) }
    }

    /// Whether further errors are only counted, so that a hint is not worth its cost.
    package var isFull: Bool { found.count >= ConfigurationError.maximumDiagnostics }

    /// How many errors are kept.
    package var count: Int { found.count }

    /// Renames keys in the errors after the first `count`: `names` has the name in the text for each key as it was
    /// read.
    package mutating func rename(_ names: [String: String], after count: Int) {
        let new = found.dropFirst(count)
        found.removeLast(new.count)
        for diagnostic in new { error(diagnostic.message.replacingKeys(by: names), at: diagnostic.location ?? .start) }
    }

    /// Records a part that is ignored.
    package mutating func warn(_ message: String, at location: YAML.Location) {
        guard warnings.count <= ConfigurationError.maximumDiagnostics else { return }
        let message = warnings.count < ConfigurationError.maximumDiagnostics ? message : "more warnings are not shown"
        warnings.append(Diagnostic(file: file, location: location, message: message, isWarning: true))
    }

    /// Throws the errors that were found, if any.
    package func check() throws(ConfigurationError) {
        guard found.isEmpty else { throw ConfigurationError(found, omitted: omitted) }
    }
}

extension String {
    /// The text with each word that is a key of `names` replaced.
    fileprivate func replacingKeys(by names: [String: String]) -> String {
        var result = ""
        var word = ""
        for character in self + "\n" {
            if character.isLetter || character == "-" {
                word.append(character)
            } else {
                result += names[word] ?? word
                result.append(character)
                word = ""
            }
        }
        return String(result.dropLast())
    }
}

/// `text` in quotes for a message: on one line, without control characters, and cut where it is long.
package func quoted(_ text: String) -> String {
    let shown = printable(String(String.UnicodeScalarView(text.unicodeScalars.prefix(80))))
    return text.unicodeScalars.dropFirst(80).isEmpty ? "\"\(shown)\"" : "\"\(shown)…\""
}

/// `"a", "b" and 7 more`.
package func quotedList(_ names: [String]) -> String {
    names.prefix(5).map(quoted).joined(separator: ", ") + (names.count > 5 ? " and \(names.count - 5) more" : "")
}

import Reporting
import YAMLParser

extension Console {
    /// Writes the errors of a file to standard error, one a line.
    static func error(_ mistakes: ConfigurationError) {
        for diagnostic in mistakes.diagnostics { error(diagnostic.description) }
    }
}

import Reporting
import YAMLParser

extension Console {
    /// Writes the mistakes of a file to standard error, one a line.
    static func error(_ mistakes: ConfigurationError) {
        for diagnostic in mistakes.diagnostics { error(diagnostic.description) }
    }
}

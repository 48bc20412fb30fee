import Reporting
import YAMLParser

extension Console {
    /// Writes the errors of a file to standard error, one a line.
    static func error(_ mistakes: ConfigurationError) {
        for diagnostic in mistakes.diagnostics { error(diagnostic.description) }
    }

    /// Writes why a command fails to standard error, and returns `status` for the command to exit with.
    static func fail(_ reason: String, status: Int32 = ExitStatus.failed) -> Int32 {
        error("lbd: \(reason)")
        return status
    }
}

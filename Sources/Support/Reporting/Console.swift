import FoundationEssentials
internal import Glibc
import Wire

/// Output to the terminal.
package enum Console {
    /// Writes one line to standard output, made `printable`.
    package static func print(_ line: String) {
        write(printable(line), to: STDOUT_FILENO)
    }

    /// Writes a text of several lines to standard output as it is: whoever lays it out must escape what it quotes.
    /// Returns whether all of it could be written.
    @discardableResult
    package static func print(document: String) -> Bool {
        write(document, to: STDOUT_FILENO)
    }

    /// Writes one line to standard error, made `printable`.
    package static func error(_ line: String) {
        write(printable(line), to: STDERR_FILENO)
    }

    /// `value` as JSON for programs, with its keys in order.
    package static func json(_ value: some Encodable) -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes, .prettyPrinted]
        // Strings, numbers and booleans always have a JSON form.
        return (try? encoder.encode(value)).map { String(decoding: printable(json: Array($0)), as: UTF8.self) } ?? "{}"
    }

    @discardableResult
    private static func write(_ text: String, to descriptor: Int32) -> Bool {
        var rest = Array((text + "\n").utf8)[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
            if count < 0 && errno == EINTR { continue }
            guard count > 0 else { return false }
            rest = rest.dropFirst(count)
        }
        return true
    }
}

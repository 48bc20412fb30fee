extension YAML {
    /// The most `%TAG` directives: libyaml compares each with all earlier ones.
    private static let maximumDirectives = 100
    /// The most combining marks in a row, as in Unicode's stream-safe format (UAX #15 section 13). Each comparison of a
    /// `String` sorts them, in quadratic time.
    private static let maximumMarks = 30

    /// The first limit that `bytes` exceed before they are even parsed, and in which line; nil if there is none.
    package static func excess(in bytes: [UInt8]) -> (message: String, location: Location)? {
        var (length, directives) = (0, 0)
        let lines = bytes.prefix(maximumLength + 1).split(separator: 10, omittingEmptySubsequences: false)
        for (index, line) in lines.enumerated() {
            let location = Location(line: index + 1, column: 1)
            length = min(length + line.count + 1, bytes.count)
            if length > maximumLength {
                return ("the text has \(bytes.count) bytes, but the limit is \(maximumLength): shorten it", location)
            }
            if let message = excess(ofMarksIn: line) { return (message, location) }
            // YAML has other line breaks too.
            directives += line.indices.count { line[$0] == UInt8(ascii: "%") && line[$0...].starts(with: "%TAG".utf8) }
            if directives > maximumDirectives {
                return ("the text has more than \(maximumDirectives) %TAG directives: remove them", location)
            }
        }
        return nil
    }

    /// The message for `bytes` with too many combining marks in a row; nil for any others.
    static func excess(ofMarksIn bytes: some Collection<UInt8>) -> String? {
        guard bytes.contains(where: { $0 >= 0x80 }) else { return nil }
        var run = 0
        for scalar in String(decoding: bytes, as: UTF8.self).unicodeScalars {
            run = scalar.properties.isGraphemeExtend ? run + 1 : 0
            if run > maximumMarks { return "a letter has more than \(maximumMarks) combining marks: remove them" }
        }
        return nil
    }
}

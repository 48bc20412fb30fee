// Text from users and peers stays text. Each outlet calls one of these functions in one place, so code that makes a
// message does not have to. Applying one a second time changes nothing. Bytes that are not UTF-8 never get here: a
// `String` has U+FFFD in their place.

/// How many bytes of a text are shown, counted after escaping.
package enum TextLimit {
    /// Of a message. A line of this length is written to a pipe in one piece.
    package static let message = 2_048
    /// Of a name. Every name of a Kubernetes object fits.
    package static let name = 256
}

/// `text` on one line, without characters that steer a terminal or hide text, and `shortened` to `limit` bytes. Such a
/// character is written as `\u{1b}`.
package func printable(_ text: String, limit: Int = TextLimit.message) -> String {
    // Nearly all texts, among them the status line, which follows many events.
    if text.utf8.count <= limit, text.utf8.allSatisfy({ (0x20..<0x7f).contains($0) }) { return text }
    return escaping(shortened(text, limit: limit)) { $0.escaped }
}

/// The same JSON value with `\uXXXX` for each character that `printable` escapes. Nothing is shortened.
package func printable(json: [UInt8]) -> [UInt8] {
    if json.allSatisfy({ $0 < 0x7f }) { return json }
    // An encoder has escaped the ASCII controls in strings. Those that are left are the layout.
    let text = escaping(String(decoding: json, as: UTF8.self)) { scalar in
        scalar.value < 0x20 ? String(scalar) : scalar.utf16.map { "\\u" + hex(UInt32($0), digits: 4) }.joined()
    }
    return Array(text.utf8)
}

/// The JSON string `quoted` as a YAML scalar on one line. YAML refuses some characters that JSON allows, takes others
/// for line breaks, and has no surrogate pairs.
package func printable(yaml quoted: String) -> String {
    escaping(quoted) { scalar in
        switch scalar.value {
        // They come along with pasted text, and `YAML.legible` drops them only if they are not escaped.
        case 0x200b, 0x200e, 0x2060, 0xfeff: String(scalar)
        case ...0xffff: "\\u" + hex(scalar.value, digits: 4)
        default: "\\U" + hex(scalar.value, digits: 8)
        }
    }
}

/// `text` with "…" in place of its middle if it would take more than `limit` bytes when escaped. The end stays, since a
/// message has its cure there. The cost depends on `limit`, not on the length of `text`.
package func shortened(_ text: String, limit: Int = TextLimit.message) -> String {
    // No byte takes more than six when escaped.
    if text.utf8.count * 6 <= limit { return text }
    let scalars = text.unicodeScalars
    if scalars.dropFirst(fitting(scalars, into: limit)).isEmpty { return text }
    let half = (limit - "…".utf8.count) / 2
    let (head, tail) = (fitting(scalars, into: half), fitting(scalars.reversed(), into: half))
    return String(scalars.prefix(head)) + "…" + String(scalars.suffix(tail))
}

/// How many of the first `scalars` take at most `limit` bytes when escaped.
private func fitting(_ scalars: some BidirectionalCollection<Unicode.Scalar>, into limit: Int) -> Int {
    var (count, bytes) = (0, 0)
    for scalar in scalars {
        bytes += scalar.isControl ? scalar.escaped.utf8.count : UTF8.width(scalar)
        if bytes > limit { break }
        count += 1
    }
    return count
}

/// `text` with its controls replaced, except those that are part of an emoji or of a word.
private func escaping(_ text: String, with escape: (Unicode.Scalar) -> String) -> String {
    var result = ""
    var (mayJoin, tagsLeft) = (false, 0)
    for scalar in text.unicodeScalars {
        // Emoji, Persian and Indic scripts need a joiner after a character. The flag of a region is a black flag
        // followed by up to seven tags (Unicode Technical Standard 51).
        let isJoiner = mayJoin && (0x200c...0x200d).contains(scalar.value)
        let isTag = tagsLeft > 0 && (0xe0020...0xe007f).contains(scalar.value)
        let isControl = scalar.isControl
        if isControl && !isJoiner && !isTag { result += escape(scalar) } else { result.unicodeScalars.append(scalar) }
        mayJoin = !scalar.isASCII && !isControl
        tagsLeft = scalar == "\u{1F3F4}" ? 7 : isTag ? tagsLeft - 1 : 0
    }
    return result
}

private func hex(_ value: UInt32, digits: Int) -> String {
    let text = String(value, radix: 16)
    return String(repeating: "0", count: digits - text.utf8.count) + text
}

extension Unicode.Scalar {
    /// C0, DEL, C1, format controls such as the bidirectional ones, line and paragraph separators, and noncharacters.
    fileprivate var isControl: Bool {
        if value < 0x7f { return value < 0x20 }
        return switch properties.generalCategory {
        case .control, .format, .lineSeparator, .paragraphSeparator: true
        default: properties.isNoncharacterCodePoint
        }
    }

    fileprivate var escaped: String { "\\u{\(String(value, radix: 16))}" }
}

extension YAML {
    /// The text in `bytes` as its author sees it, in UTF-8. Text copied from a web page or a chat may have invisible
    /// characters, and blanks other than the space, which YAML takes for letters. Bytes that are not UTF-8 stay as
    /// they are: the parser reports where.
    package static func legible(_ bytes: [UInt8]) -> [UInt8] {
        guard !bytes.allSatisfy({ $0 < 0x80 }), let text = String(validating: bytes, as: UTF8.self) else {
            return bytes
        }
        var legible = String.UnicodeScalarView()
        for scalar in text.unicodeScalars {
            switch scalar {
            // ZERO WIDTH SPACE, LEFT-TO-RIGHT MARK, WORD JOINER, and the byte-order mark.
            case "\u{200B}", "\u{200E}", "\u{2060}", "\u{FEFF}": continue
            case _ where scalar.properties.generalCategory == .spaceSeparator: legible.append(" ")
            default: legible.append(scalar)
            }
        }
        return Array(String(legible).utf8)
    }
}

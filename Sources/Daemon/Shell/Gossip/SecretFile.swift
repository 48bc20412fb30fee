import YAMLParser

/// The secret of the gossip, from a file. On one node Windows may have saved the same text in another encoding than an
/// editor on the next: the nodes understand each other nevertheless.
struct SecretFile {
    /// The secret for sending: the bytes of the file, without line breaks at the end. Older releases with the same file
    /// know only this form.
    let secret: [UInt8]
    /// The same text in other encodings: nodes with such a file send with these.
    let otherForms: [[UInt8]]

    /// The secret in `bytes`; nil if there is none.
    init?(_ bytes: [UInt8]) {
        let secret = Self.trimTrailingNewlines(bytes)
        self.secret = secret
        guard let text = ByteOrderMark.decode(bytes) ?? String(validating: bytes, as: UTF8.self) else {
            // Random bytes have only one form.
            otherForms = []
            return
        }
        let plain = Self.trimTrailingNewlines(Array(text.utf8))
        guard !plain.isEmpty else { return nil }
        // PowerShell ends a file with a line break, Notepad does not. In UTF-16 the line break is a part of the secret.
        let wide = ["", "\r\n"].map { end in
            (["\u{FEFF}", String(decoding: plain, as: UTF8.self), end].joined()).utf16.flatMap {
                [UInt8(truncatingIfNeeded: $0), UInt8($0 >> 8)]
            }
        }
        otherForms = ([plain, Array("\u{FEFF}".utf8) + plain] + wide).filter { $0 != secret }
    }

    private static func trimTrailingNewlines(_ bytes: [UInt8]) -> [UInt8] {
        var bytes = bytes
        while let last = bytes.last, [UInt8(ascii: "\n"), UInt8(ascii: "\r")].contains(last) { bytes.removeLast() }
        return bytes
    }
}

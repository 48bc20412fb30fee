/// The mark at the start of a text that shows its encoding (the Unicode Standard, section 23.8). The shells and editors
/// of Windows write one, mostly in UTF-16.
package enum ByteOrderMark {
    /// The text after the mark; nil if `bytes` have no mark, or do not fit the encoding that it shows.
    package static func decode(_ bytes: [UInt8]) -> String? {
        // The marks of UTF-32 first: one begins with that of UTF-16.
        if bytes.starts(with: [0xFF, 0xFE, 0, 0]) {
            units(UInt32.self, bytes, littleEndian: true).flatMap { String(validating: $0, as: UTF32.self) }
        } else if bytes.starts(with: [0, 0, 0xFE, 0xFF]) {
            units(UInt32.self, bytes, littleEndian: false).flatMap { String(validating: $0, as: UTF32.self) }
        } else if bytes.starts(with: [0xFF, 0xFE]) {
            units(UInt16.self, bytes, littleEndian: true).flatMap { String(validating: $0, as: UTF16.self) }
        } else if bytes.starts(with: [0xFE, 0xFF]) {
            units(UInt16.self, bytes, littleEndian: false).flatMap { String(validating: $0, as: UTF16.self) }
        } else if bytes.starts(with: [0xEF, 0xBB, 0xBF]) {
            String(validating: bytes.dropFirst(3), as: UTF8.self)
        } else {
            nil
        }
    }

    /// The code units after the mark, which is one unit long; nil if the last unit is incomplete.
    private static func units<Unit: FixedWidthInteger>(
        _ type: Unit.Type, _ bytes: [UInt8], littleEndian: Bool
    ) -> [Unit]? {
        let width = Unit.bitWidth / 8
        guard bytes.count.isMultiple(of: width) else { return nil }
        return stride(from: width, to: bytes.count, by: width).map { start in
            let unit = bytes[start..<start + width]
            return (littleEndian ? Array(unit.reversed()) : Array(unit)).reduce(0) { $0 << 8 | Unit($1) }
        }
    }
}

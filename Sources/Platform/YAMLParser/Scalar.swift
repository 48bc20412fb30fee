extension YAML {
    /// A scalar: its text, and what the text stands for.
    package struct Scalar: Hashable, Sendable {
        /// What a scalar stands for if something other than text is expected.
        package enum Value: Hashable, Sendable {
            case null
            case boolean(Bool)
            case integer(Int)
            case text
        }

        /// The text, without quotes and with escapes resolved.
        package var text: String
        /// Whether the text may stand for a value of another type: it is not quoted, or is tagged so.
        package var isPlain: Bool

        /// What the text stands for, by the rules of YAML 1.1 as Go's yaml.v2 reads them, which MetalLB used.
        package var value: Value {
            guard isPlain else { return .text }
            switch text {
            case "", "~", "null", "Null", "NULL": return .null
            case "y", "Y", "yes", "Yes", "YES", "true", "True", "TRUE", "on", "On", "ON": return .boolean(true)
            case "n", "N", "no", "No", "NO", "false", "False", "FALSE", "off", "Off", "OFF": return .boolean(false)
            default: return (Self.integer(text) ?? Self.wholeNumber(text)).map(Value.integer) ?? .text
            }
        }

        /// A whole number that is written with a point or an exponent: Helm makes `4.2e+09` of an AS number of 32 bits.
        private static func wholeNumber(_ text: String) -> Int? {
            guard text.utf8.allSatisfy({ "+-.eE0123456789".utf8.contains($0) }), let number = Double(text) else {
                return nil
            }
            return Int(exactly: number)
        }

        /// A number as Go writes it in source text: decimal, `0x`, `0b`, octal as `0o` or after a plain 0, with `_`
        /// between digits. Nil for anything else and for what exceeds 64 bits.
        private static func integer(_ text: String) -> Int? {
            guard let first = text.utf8.first, "+-0123456789".utf8.contains(first) else { return nil }
            let isSigned = first == UInt8(ascii: "+") || first == UInt8(ascii: "-")
            let digits = text.dropFirst(isSigned ? 1 : 0).filter { $0 != "_" }.lowercased()
            let sign = first == UInt8(ascii: "-") ? "-" : ""
            for (prefix, radix) in [("0x", 16), ("0b", 2), ("0o", 8), ("0", 8)]
            where digits.hasPrefix(prefix) && digits.utf8.count > prefix.utf8.count {
                return number(sign, digits.dropFirst(prefix.count), radix: radix)
            }
            return number(sign, digits[...], radix: 10)
        }

        private static func number(_ sign: String, _ digits: Substring, radix: Int) -> Int? {
            // Int's parser would take a second sign.
            guard let first = digits.utf8.first, first != UInt8(ascii: "+"), first != UInt8(ascii: "-") else {
                return nil
            }
            return Int(sign + digits, radix: radix)
        }
    }
}

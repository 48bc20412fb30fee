/// An IPv4 address (RFC 791).
public struct IPv4Address: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The 32 bits of the address, first octet highest.
    public let rawValue: UInt32

    /// The address with these 32 bits.
    public init(rawValue: UInt32) {
        self.rawValue = rawValue
    }

    /// 0.0.0.0: none, or any.
    public static let unspecified = IPv4Address(rawValue: 0)

    /// Parses four decimal octets joined by dots, without leading zeros (which some readers take for octal).
    /// Returns nil for anything else.
    public init?(_ text: some StringProtocol) {
        // Addresses are parsed by the thousand. The bytes of a String are read faster than those of any StringProtocol.
        var text = String(text)
        guard let value = text.withUTF8(Self.value) else { return nil }
        self.init(rawValue: value)
    }

    private static func value(of text: UnsafeBufferPointer<UInt8>) -> UInt32? {
        var value: UInt32 = 0
        var octet: UInt32 = 0
        var (digitCount, dotCount) = (0, 0)
        for byte in text {
            if byte == UInt8(ascii: ".") {
                guard digitCount > 0, dotCount < 3 else { return nil }
                value = value << 8 | octet
                (octet, digitCount, dotCount) = (0, 0, dotCount + 1)
            } else {
                let isAfterZero = digitCount > 0 && octet == 0
                guard (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte), !isAfterZero else { return nil }
                octet = octet * 10 + UInt32(byte - UInt8(ascii: "0"))
                digitCount += 1
                guard octet <= 255 else { return nil }
            }
        }
        return digitCount > 0 && dotCount == 3 ? value << 8 | octet : nil
    }

    /// Whether `left` comes before `right`.
    public static func < (left: IPv4Address, right: IPv4Address) -> Bool {
        left.rawValue < right.rawValue
    }

    /// The usual dotted form.
    public var description: String {
        "\(rawValue >> 24).\(rawValue >> 16 & 255).\(rawValue >> 8 & 255).\(rawValue & 255)"
    }
}

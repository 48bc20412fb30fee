import Wire

/// The TYPE of a DNS record or question.
struct RecordType: Hashable, Sendable {
    static let a = RecordType(number: 1)
    static let aaaa = RecordType(number: 28)
    static let nsec = RecordType(number: 47)
    static let any = RecordType(number: 255)

    var number: UInt16

    /// The type of the records with addresses of `family`.
    static func of(_ family: AddressFamily) -> RecordType { family == .ipv4 ? .a : .aaaa }
}

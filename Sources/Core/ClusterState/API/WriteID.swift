/// Names a write between the directive that asks for it and the event that tells its outcome.
public struct WriteID: Hashable, Comparable, Sendable {
    /// Counted up from 1.
    public let rawValue: UInt64

    /// The write with this number.
    public init(_ rawValue: UInt64) {
        self.rawValue = rawValue
    }

    /// Whether `left` comes before `right`.
    public static func < (left: WriteID, right: WriteID) -> Bool {
        left.rawValue < right.rawValue
    }
}

/// Matches the directive that requests a write with the event that reports its outcome.
public struct WriteID: Hashable, Comparable, Sendable {
    /// Counted up from 1.
    public let rawValue: UInt64

    /// The write with this number.
    public init(_ rawValue: UInt64) { self.rawValue = rawValue }

    /// Whether `left` comes before `right`.
    public static func < (left: WriteID, right: WriteID) -> Bool { left.rawValue < right.rawValue }
}

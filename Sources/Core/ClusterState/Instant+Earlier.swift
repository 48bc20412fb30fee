import Wire

extension Optional where Wrapped == Instant {
    /// The earlier of two deadlines; nil is none.
    package static func earlier(_ left: Instant?, _ right: Instant?) -> Instant? {
        guard let left, let right else { return left ?? right }
        return Swift.min(left, right)
    }
}

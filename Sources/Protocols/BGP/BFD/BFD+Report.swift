extension BFD {
    /// What a `Session` reports to its owner.
    public enum Report: Hashable, Sendable {
        /// Both sides hear each other.
        case up
        /// They no longer hear each other: the BGP session must end (RFC 5882 section 4.2).
        case down(Diagnostic)
        /// The peer has stopped BFD on purpose: the BGP session goes on (RFC 5882 section 3.2).
        case suspended
        /// The session has ended as requested.
        case ended
    }
}

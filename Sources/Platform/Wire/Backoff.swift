/// The wait before the next try, which doubles with each failure. Callers vary it at random, so that nodes which fail
/// at once do not try again at once.
public struct Backoff: Hashable, Sendable {
    private let first: Duration
    private let longest: Duration
    private var last: Duration?

    /// Waits that grow from `first` to `longest`.
    public init(first: Duration, longest: Duration) {
        self.first = first
        self.longest = longest
    }

    /// Whether a try has failed since the last success.
    public var hasFailed: Bool { last != nil }

    /// The wait after one more failure.
    public mutating func next() -> Duration {
        let wait = last.map { min($0 * 2, longest) } ?? first
        last = wait
        return wait
    }

    /// Begins anew, after a success.
    public mutating func reset() { last = nil }
}

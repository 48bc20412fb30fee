/// One call of a state machine's `handle`: the time and the randomness that it was given, and the directives that it
/// collects.
public struct MachineTurn<Directive> {
    /// The time of the event.
    public let now: Instant
    /// The caller's generator, which it takes back at the end.
    public var rng: PRNG
    /// What is to be done, in order.
    public var directives: [Directive] = []

    /// A turn without directives.
    public init(at now: Instant, using rng: PRNG) {
        self.now = now
        self.rng = rng
    }

    /// Adds `directive`.
    @inlinable public mutating func emit(_ directive: Directive) { directives.append(directive) }
}

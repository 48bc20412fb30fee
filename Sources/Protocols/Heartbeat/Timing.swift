/// The pace of the beats, and what follows from it.
///
/// Other nodes are asked about an owner once its silence lasts `limit`: two of its beats are missing then. It counts as
/// silent when the time to answer is over, before the third beat would have come. The last beat came up to `interval`
/// before the owner's death, so with the figures below the death is known after 137 to 217 ms. Another node announces
/// the addresses within the next few milliseconds.
public struct Timing: Hashable, Sendable {
    /// How long from one beat to the next, for a node that answers for addresses.
    public var interval = Duration.milliseconds(80)
    /// How long a node may be silent before others are asked, in thousandths of the interval.
    public var limitThousandths: Int64 = 2_400
    /// How long the other nodes may take to answer.
    public var inquiryTimeout = Duration.milliseconds(25)
    /// How long the silent node may take to answer if there is no other node to ask.
    public var directTimeout = Duration.milliseconds(70)
    /// How often the silent node itself is asked in that time.
    public var directCount = 3
    /// How many other nodes are asked at once.
    public var inquiryCount = 3
    /// The longest silence that is allowed on a bad link, however irregular the beats are.
    public var longestLimit = Duration.seconds(3)
    /// The longest time to answer on such a link.
    public var longestInquiryTimeout = Duration.milliseconds(500)
    /// How often a node says that it no longer answers for any address.
    public var farewellCount = 3

    /// The default figures.
    public init() {}

    /// How long a node may be silent before others are asked, on a link with regular beats.
    public var limit: Duration { interval.scaled(limitThousandths, over: 1_000) }
}

public import NetLink

/// A network interface, judged by the settings `interfaces.include` and `interfaces.exclude`.
public struct Link: Hashable, Sendable {
    /// The interface as the kernel describes it.
    public var interface: Interface
    /// A pattern of `interfaces.include` names it.
    public var isNamed: Bool
    /// A pattern of `interfaces.exclude` matches it, or `interfaces.include` is set and does not name it.
    public var isExcluded: Bool
    /// It is wireless.
    public var isWireless: Bool

    /// A judged interface.
    public init(_ interface: Interface, isNamed: Bool = false, isExcluded: Bool = false, isWireless: Bool = false) {
        self.interface = interface
        self.isNamed = isNamed
        self.isExcluded = isExcluded
        self.isWireless = isWireless
    }
}

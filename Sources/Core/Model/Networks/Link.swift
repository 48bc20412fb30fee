public import NetLink

/// A network interface, with the result of the settings `interfaces.include` and `interfaces.exclude` for it.
public struct Link: Hashable, Sendable {
    /// The interface as the kernel describes it.
    public var interface: Interface
    /// A pattern of `interfaces.include` names it.
    public var isNamed: Bool
    /// A pattern of `interfaces.exclude` matches it, or `interfaces.include` is set and does not name it.
    public var isExcluded: Bool
    /// Whether it is wireless.
    public var isWireless: Bool

    /// A link with these fields.
    public init(_ interface: Interface, isNamed: Bool = false, isExcluded: Bool = false, isWireless: Bool = false) {
        self.interface = interface
        self.isNamed = isNamed
        self.isExcluded = isExcluded
        self.isWireless = isWireless
    }
}

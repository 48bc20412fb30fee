/// An L2Advertisement as it concerns one pool: which nodes announce the pool's addresses, and on which interfaces.
public struct L2Advertisement: Hashable, Sendable {
    /// One of `preferredNodeSelectors`.
    public struct Preference: Hashable, Sendable {
        /// `weight`: from 1 to 100.
        public var weight: Int
        /// `preference`: the nodes that it is for.
        public var selector: LabelSelector

        /// Nodes that `selector` matches come before others by `weight`.
        public init(weight: Int, selector: LabelSelector) {
            self.weight = weight
            self.selector = selector
        }
    }

    /// `interfaces`: the names of those on which nodes announce; all where empty.
    public var interfaces: Set<String>
    /// `nodeSelectors`: the nodes that announce, any of these; all where empty.
    public var nodeSelectors: [LabelSelector]
    /// `serviceSelectors`: the Services that it is for, any of these; all where empty.
    public var serviceSelectors: [LabelSelector]
    /// `preferredNodeSelectors`.
    public var preferences: [Preference]

    /// An advertisement with these settings; by default for all Services, by all nodes, on all interfaces.
    public init(
        interfaces: Set<String> = [], nodeSelectors: [LabelSelector] = [], serviceSelectors: [LabelSelector] = [],
        preferences: [Preference] = []
    ) {
        self.interfaces = interfaces
        self.nodeSelectors = nodeSelectors
        self.serviceSelectors = serviceSelectors
        self.preferences = preferences
    }

    /// Whether it lets a node with these labels and attributes announce.
    package func allowsNode(_ labels: [String: String]?, _ node: NodeAttributes) -> Bool {
        nodeSelectors.isEmptyOrAnyMatches(labels)
            && (interfaces.isEmpty || node.hasUnknownNetworks || !node.chosenInterfaces.isDisjoint(with: interfaces))
    }

    /// By how much a node with these labels comes before others.
    package func preferenceWeight(forLabels labels: [String: String]?) -> Int {
        preferences.reduce(0) { $0 + ($1.selector.matches(labels ?? [:]) ? $1.weight : 0) }
    }
}

import KubeWatch

/// `serviceAllocation` of an IPAddressPool: which Services may have addresses of the pool.
public struct ServiceAllocation: Hashable, Sendable {
    /// `priority`: the pool with the smallest number is tried first, 0 comes after all other numbers.
    public var priority: Int
    /// `namespaces`: the names of Namespaces whose Services may have addresses.
    public var namespaces: Set<String>
    /// `namespaceSelectors`: the same by the labels of the Namespaces, any of these. If there is neither, all
    /// Namespaces.
    public var namespaceSelectors: [LabelSelector]
    /// `serviceSelectors`: the Services must match any of these; all do where empty.
    public var serviceSelectors: [LabelSelector]
    /// The Namespaces that match `namespaceSelectors`; nil while the Namespaces are not known.
    private var selected: Set<String>?

    /// An allocation with these settings.
    public init(
        priority: Int = 0, namespaces: Set<String> = [], namespaceSelectors: [LabelSelector] = [],
        serviceSelectors: [LabelSelector] = []
    ) {
        self.priority = priority
        self.namespaces = namespaces
        self.namespaceSelectors = namespaceSelectors
        self.serviceSelectors = serviceSelectors
    }

    /// Whether it is for all Services.
    public var isForAll: Bool { namespaces.isEmpty && namespaceSelectors.isEmpty && serviceSelectors.isEmpty }

    /// The place of the pool among those with an allocation.
    package var order: Int { priority > 0 ? priority : .max }

    /// Looks the Namespaces up by their labels.
    package mutating func resolveNamespaceSelectors(_ labels: [String: [String: String]]) {
        guard !namespaceSelectors.isEmpty else { return }
        selected = Set(labels.filter { entry in namespaceSelectors.contains { $0.matches(entry.value) } }.keys)
    }

    /// Whether `service` may have an address of the pool; nil while that is not known.
    package func allowsService(_ service: Service) -> Bool? {
        guard serviceSelectors.isEmptyOrAnyMatches(service.labels) else { return false }
        let namespace = service.metadata.key.namespace
        if namespaces.contains(namespace) || namespaces.isEmpty && namespaceSelectors.isEmpty { return true }
        return namespaceSelectors.isEmpty ? false : selected.map { $0.contains(namespace) }
    }
}

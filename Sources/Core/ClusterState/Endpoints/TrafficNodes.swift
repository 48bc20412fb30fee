/// The nodes that may forward traffic for an address.
package enum TrafficNodes: Hashable, Sendable {
    /// Any node.
    case everywhere
    /// Only these.
    case only(Set<String>)

    package func includes(_ node: String) -> Bool {
        switch self {
        case .everywhere: true
        case .only(let nodes): nodes.contains(node)
        }
    }

    /// The nodes in both.
    package func intersection(_ other: TrafficNodes) -> TrafficNodes {
        switch (self, other) {
        case (.everywhere, let other): other
        case (let mine, .everywhere): mine
        case (.only(let mine), .only(let theirs)): .only(mine.intersection(theirs))
        }
    }

    /// The nodes that may forward traffic for a shared address: those that suit all Services, or else those that suit
    /// any. `services` has the nodes of each Service. Returns nil if it is empty.
    package static func forSharedAddress(of services: [TrafficNodes]) -> TrafficNodes? {
        guard var common = services.first else { return nil }
        for one in services.dropFirst() { common = common.intersection(one) }
        guard case .only(let nodes) = common, nodes.isEmpty else { return common }
        var all: Set<String> = []
        for case .only(let nodes) in services { all.formUnion(nodes) }
        return .only(all)
    }
}

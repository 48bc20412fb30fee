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

    /// The nodes that may forward traffic for an address that several Services share, `services` being those of each:
    /// those that suit all of them; if there are none, those that suit any. nil if there are no Services.
    package static func forSharedAddress(of services: [TrafficNodes]) -> TrafficNodes? {
        guard var common = services.first else { return nil }
        for one in services.dropFirst() { common = common.intersection(one) }
        guard case .only(let nodes) = common, nodes.isEmpty else { return common }
        return .only(
            services.reduce(into: []) { all, one in
                if case .only(let nodes) = one { all.formUnion(nodes) }
            })
    }
}

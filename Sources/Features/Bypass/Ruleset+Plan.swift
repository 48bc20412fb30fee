import Model
import Netfilter
import Wire

/// The rules of a plan. Their number does not grow with the Services: those are elements of maps, and routes that
/// differ only in their addresses share a chain.
extension Ruleset {
    /// kube-proxy's mark for packets to masquerade. Its rules also let them through a FORWARD policy of DROP.
    private static let masqueradeMark: UInt32 = 0x4000
    /// NF_CT_STATE_BIT of IP_CT_NEW and IP_CT_ESTABLISHED.
    private static let (newState, establishedState): (UInt32, UInt32) = (8, 2)

    private static let frontend: [Field] = [.destination, .transport, .port]
    private static let originalFrontend: [Field] = [.originalDestination, .transport, .originalPort]

    /// The table for the routes of `family`; nil if there are none. Connections to `overdue` addresses are reset.
    init?(_ table: Plan.Table, overdue: Set<IPAddress>, family: AddressFamily) {
        var frontends = Container(name: "frontends", kind: .chainMap, key: Self.frontend)
        var endpoints = Container(name: "endpoints", kind: .endpointMap, key: Self.frontend + [.random(count: 1)])
        var dead = Container(name: "dead", key: Self.originalFrontend + [.replySource])
        var shared: [String: Chain] = [:]
        var guards: [Chain] = []
        for (destination, route) in table.routes where destination.address.address.family == family {
            let key = destination.bytes
            var chain = "\(route.scope.rawValue)-\(route.choice.rawValue)-\(route.living.count)"
            if shared[chain] == nil { shared[chain] = Chain(name: chain, rules: Self.rules(for: route)) }
            if let sources = route.sources {
                guards.append(
                    Chain(name: "sources-\(guards.count)", rules: sources.map { [Self.match($0), .goto(chain)] }))
                chain = "sources-\(guards.count - 1)"
            }
            frontends.elements.append(.init(key: key, chain: chain))
            for (index, endpoint) in route.living.enumerated() {
                endpoints.elements.append(.init(key: key + UInt32(index).nativeBytes, endpoint: endpoint))
            }
        }
        for (destination, addresses) in table.dead where destination.address.address.family == family {
            dead.elements += addresses.map { .init(key: destination.bytes + $0.bytes) }
        }
        guard !frontends.elements.isEmpty else { return nil }
        let hairpins = table.localPods.filter { $0.family == family }.map {
            Container.Element(key: $0.bytes + $0.bytes)
        }
        let containers = [
            frontends, endpoints, dead, Self.overdueSet(overdue, family: family),
            Container(name: "moved", kind: .dynamicSet, key: [.originalSource] + Self.originalFrontend),
            Container(name: "hairpins", key: [.source, .destination], elements: hairpins),
            Container(
                name: "uplinks", key: [.inputInterface], elements: table.uplinks.map { .init(key: $0.nativeBytes) }),
        ]
        self.init(family: family, containers: containers, chains: Self.fixedChains + shared.values + guards)
    }

    /// The one set that is refilled without a new table, which would forget the clients in `moved`.
    static func overdueSet(_ addresses: Set<IPAddress>, family: AddressFamily) -> Container {
        Container(
            name: "overdue", kind: .refilledSet, key: [.replySource],
            elements: addresses.filter { $0.family == family }.map { .init(key: $0.bytes) })
    }

    /// Each base chain comes just before kube-proxy's: `dstnat` is -100, `filter` 0 and `srcnat` 100.
    private static var fixedChains: [Chain] {
        let dispatch = [Statement.dispatch(frontend, map: "frontends")]
        let skipProbes = [Statement.match(.priority, HostState.probePriority.nativeBytes), .accept]
        let isMarked = Statement.match(.mark, masqueradeMark.nativeBytes, mask: masqueradeMark.nativeBytes)
        let isDead = Statement.lookup(originalFrontend + [.replySource], set: "dead")
        // kube-proxy has chosen a dead endpoint. The dropped packet leaves no conntrack entry, so its retransmission is
        // routed anew.
        let retry: [Statement] = [
            .match(.connectionState, newState.nativeBytes), isDead,
            .add([.originalSource] + originalFrontend, set: "moved"), .drop,
        ]
        // Not a SYN: it is a new connection from the same port, and its retransmission will replace the entry.
        let reset: [Statement] = [
            .match(.transport, [Destination.Transport.tcp.rawValue]), .withoutSYN,
            .match(.connectionState, establishedState.nativeBytes), .match(.direction, [0]),
            .lookup([.replySource], set: "overdue"), isDead, .reset,
        ]
        return [
            Chain(
                name: "nat-prerouting", base: .init(isNAT: true, hook: .prerouting, priority: -110), rules: [dispatch]),
            Chain(
                name: "nat-output", base: .init(isNAT: true, hook: .output, priority: -110),
                rules: [skipProbes, dispatch]),
            Chain(
                name: "nat-postrouting", base: .init(isNAT: true, hook: .postrouting, priority: 90),
                rules: [
                    // Without the mark, so that a VXLAN packet around this one is not masqueraded too.
                    [isMarked, .mark(masqueradeMark, isSet: false), .masquerade],
                    [.lookup([.source, .destination], set: "hairpins"), .masquerade],
                ]),
            // Before the DNAT: on a bridge, the kernel sends a reset straight back, without undoing that.
            Chain(name: "filter-prerouting", base: .init(hook: .prerouting, priority: -150), rules: [reset]),
            Chain(name: "filter-forward", base: .init(hook: .forward, priority: -10), rules: [retry]),
            Chain(name: "filter-output", base: .init(hook: .output, priority: -10), rules: [skipProbes, retry, reset]),
        ]
    }

    private static func rules(for route: Route) -> [[Statement]] {
        let count = route.living.count
        let index: Field = route.choice == .random ? .random(count: count) : .hash(count: count)
        let mark: [Statement] = route.choice == .sticky ? [.markConnection(set: Redirect.redirected.rawValue)] : []
        let translate = mark + [Statement.translate(frontend + [index], map: "endpoints")]
        var rules: [[Statement]] = []
        if route.choice == .affinity {
            rules.append([.lookup([.source] + frontend, set: "moved", isIn: false), .accept])
        }
        // A pod is known by its interface, since not every network plugin uses the Node's podCIDR.
        for kind in ["veth", "bridge"] where route.scope != .external {
            let name = Array(kind.utf8) + [UInt8](repeating: 0, count: 16 - kind.utf8.count)
            rules.append(
                [.match(.inputKind, name), .lookup([.inputInterface], set: "uplinks", isIn: false)] + translate)
        }
        let origin: [Statement] = route.scope == .node ? [.match(.inputInterface, UInt32(0).nativeBytes)] : []
        return rules + [origin + [.mark(masqueradeMark, isSet: true)] + translate]
    }

    private static func match(_ source: Prefix) -> Statement {
        let (first, last) = (source.range.first.bytes, source.range.last.bytes)
        return .match(.source, first, mask: zip(first, last).map { ~($0 ^ $1) })
    }
}

extension Destination {
    /// The concatenation of address, protocol and port.
    fileprivate var bytes: [UInt8] { address.address.bytes + [transport.rawValue, 0, 0, 0] + address.portBytes }
}

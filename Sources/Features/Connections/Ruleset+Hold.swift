import NetLink
import Netfilter
import Wire

extension Ruleset {
    /// IPS_CONFIRMED, and NF_CT_STATE_INVALID_BIT.
    private static let (confirmed, invalid): (UInt32, UInt32) = (0x08, 0x01)
    /// Between conntrack at -200 and NAT at -100.
    private static let priority: Int32 = -160
    private static let segment: [Statement] = [.match(.transport, [TrackedConnection.tcp]), .withoutSYN]
    private static let isUnknown = Statement.match(
        .connectionStatus, UInt32(0).nativeBytes, mask: confirmed.nativeBytes)

    /// The table that drops TCP segments of connections that conntrack does not know.
    ///
    /// During a handover their entries are on the way. Without this, conntrack would take such a segment for a new
    /// connection, and the pod that gets it would reset the real one. This way the sender repeats it.
    static func hold(_ family: AddressFamily) -> Ruleset {
        let rule = segment + [isUnknown, .drop]
        return Ruleset(
            family: family,
            chains: [
                Chain(name: "prerouting", base: .init(hook: .prerouting, priority: priority), rules: [rule]),
                Chain(name: "output", base: .init(hook: .output, priority: priority), rules: [rule]),
            ])
    }

    /// The same only for the `held` destinations, which can last much longer; nil if there are none of this family.
    static func takeover(_ held: Takeovers.Held, _ family: AddressFamily) -> Ruleset? {
        let addresses = held.addresses.filter { $0.family == family }.map { Container.Element(key: $0.bytes) }
        let ports = held.ports.filter { $0.address.family == family }.map {
            Container.Element(key: $0.address.bytes + $0.portBytes)
        }
        guard !addresses.isEmpty || !ports.isEmpty else { return nil }
        let sets = [
            Container(name: "addresses", key: [.destination], elements: addresses),
            Container(name: "ports", key: [.destination, .port], elements: ports),
        ]
        // An unknown FIN is invalid, and a host that has the address on an interface would reset it.
        let rules = [isUnknown, .match(.connectionState, invalid.nativeBytes)].flatMap { state in
            sets.map { segment + [state, .lookup($0.key, set: $0.name), .drop] }
        }
        let chain = Chain(name: "prerouting", base: .init(hook: .prerouting, priority: priority), rules: rules)
        return Ruleset(family: family, containers: sets, chains: [chain])
    }
}

import NetLink
import Netfilter
import Wire

extension Ruleset {
    /// The table that drops TCP segments of connections that conntrack does not know.
    ///
    /// During a handover their entries are on the way. Without this, conntrack would take such a segment for a new
    /// connection, and the pod that gets it would reset the real one. This way the sender repeats it.
    static func hold(_ family: AddressFamily) -> Ruleset {
        let confirmed: UInt32 = 0x08
        let rule: [Statement] = [
            .match(.transport, [TrackedConnection.tcp]), .withoutSYN,
            .match(.connectionStatus, UInt32(0).nativeBytes, mask: confirmed.nativeBytes), .drop,
        ]
        // Between conntrack at -200 and NAT at -100.
        return Ruleset(
            family: family,
            chains: [
                Chain(name: "prerouting", base: .init(hook: .prerouting, priority: -160), rules: [rule]),
                Chain(name: "output", base: .init(hook: .output, priority: -160), rules: [rule]),
            ])
    }
}

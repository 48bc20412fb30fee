import Netfilter
import Wire

/// The nftables table that makes the kernel answer ping for addresses that are on no interface. It translates their
/// echo requests to an address of this node, and conntrack translates the replies back.
///
/// Like kube-proxy's rules, it is the same whichever node announces an address: ARP, NDP and BGP decide where a request
/// arrives. So a failover needs no transaction.
///
/// It has no owner, so that it outlasts a restart, and a firewall that was saved with `nft list ruleset` still loads.
struct Table: Sendable {
    static let name = "lbd-ping"
    static let setName = "addresses"

    /// The addresses that answer.
    var addresses: Set<IPAddress>
    /// Where their requests go.
    var targets: Targets
    /// Differs from that of each earlier table.
    var serial: UInt64

    /// The first chain, which only this table has. It is missing after `nft flush ruleset`, and in a saved firewall.
    var chainName: String { "answer-\(serial)" }

    /// The table for one family; nil if it has no address.
    func ruleset(_ family: AddressFamily) -> Ruleset? {
        let elements = addresses.filter { $0.family == family }.map { Ruleset.Container.Element(key: $0.bytes) }
        guard !elements.isEmpty else { return nil }
        let (transport, type): (UInt8, UInt8) = family == .ipv4 ? (1, 8) : (58, 128)
        let isRequest: [Ruleset.Statement] = [
            .match(.transport, [transport]), .match(.icmpType, [type]), .lookup([.destination], set: Self.setName),
        ]
        let target = targets[family]
        var chains = [Ruleset.Chain(name: chainName, rules: [[.redirect(to: target)]])]
        for (hook, hookName) in [(Ruleset.Chain.Hook.prerouting, "prerouting"), (.output, "output")] {
            chains += [
                // Before conntrack at -200.
                .init(
                    name: "raw-\(hookName)", base: .init(hook: hook, priority: -300),
                    rules: [isRequest + [.originalZone(Self.zone(for: target))]]),
                // Before kube-proxy's at -100.
                .init(
                    name: "nat-\(hookName)", base: .init(isNAT: true, hook: hook, priority: -110),
                    rules: [isRequest + [.goto(chainName)]]),
            ]
        }
        return Ruleset(
            family: family, containers: [.init(name: Self.setName, key: [.destination], elements: elements)],
            chains: chains)
    }

    /// The conntrack zone of the requests that go to `target`.
    ///
    /// A running ping keeps its conntrack entry, and with it the translation of its first request. The zone gives it
    /// another entry when its address joins or leaves the table, or the target changes. The highest bit keeps it apart
    /// from the default zone and that of `Connections`.
    static func zone(for target: IPAddress?) -> UInt16 {
        (target?.bytes ?? []).reduce(0) { $0 &* 31 &+ UInt16($1) } | 0x8000
    }
}

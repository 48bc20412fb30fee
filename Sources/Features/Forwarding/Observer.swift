import Netfilter
import Wire

/// An nftables table that notes how far the clients' new connections get. It changes and drops nothing. conntrack
/// cannot show this, because a packet that is dropped leaves no entry.
///
/// The table is always there, so it ends up in a firewall that was saved with `nft list ruleset`. That file must still
/// load: so the table has no owner, and uses the interfaces' names, which need not exist.
struct Observer: Hashable, Sendable {
    /// The sets that the rules fill: see `Reading`.
    enum Record: String, CaseIterable {
        case asked = "asked", opened = "opened", passed = "passed", answered = "answered", stuck = "stuck"
    }

    static let tableName = "lbd-watch"
    /// RFC 1918 and RFC 4193.
    private static let privateNetworks = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7"].compactMap {
        Prefix($0)
    }
    /// Ends the chain for IPv4 multicast. Each heartbeat would otherwise be looked up as a client's unanswered packet.
    private static let skipMulticast: [Ruleset.Statement] = [
        .match(.destination, [224, 0, 0, 0], mask: [240, 0, 0, 0]), .accept,
    ]
    /// IPS_SEEN_REPLY, IPS_ASSURED, IPS_CONFIRMED and IPS_DST_NAT.
    private static let (seenReply, assured, confirmed, translated): (UInt32, UInt32, UInt32, UInt32) = (2, 4, 8, 32)

    var frontends: Set<Targets.Frontend> = []
    /// The interfaces on which clients' packets come in.
    var interfaces: Set<String> = []
    /// This node's networks on them.
    var networks: Set<Prefix> = []

    /// The table for one family; nil if there is nothing to observe.
    func ruleset(_ family: AddressFamily) -> Ruleset? {
        typealias Container = Ruleset.Container
        let ports = frontends.filter { $0.address.address.family == family }.map {
            Container.Element(key: $0.address.address.bytes + [$0.transport, 0, 0, 0] + $0.address.portBytes)
        }
        guard !ports.isEmpty, !interfaces.isEmpty else { return nil }
        let key: [Ruleset.Field] = [.originalDestination, .transport, .originalPort]
        // The status comes first, so that a packet of an established connection costs next to nothing.
        let unanswered = interfaces.sorted().map { name -> [Ruleset.Statement] in
            let padded = Array((Array(name.utf8) + [UInt8](repeating: 0, count: 16)).prefix(16))
            return [Self.status(0, of: Self.seenReply), .match(.direction, [0]), .match(.inputName, padded)]
        }
        let isTranslated = Self.status(Self.translated, of: Self.translated)
        let isReply = [Self.status(0, of: Self.assured), .match(.direction, [1]), isTranslated]
        let isStuck = Self.status(Self.confirmed, of: Self.confirmed | Self.translated)
        // Firewalls ban clients from the internet every day, so only local ones count.
        let clients = networks.union(Self.privateNetworks).filter { $0.address.family == family }.sorted()
        let records = Record.allCases.map {
            // Longer than the time between readings. What became of a packet is kept longer than the packet.
            let seconds = $0 == .asked || $0 == .opened ? 3 : 4
            return Container(name: $0.rawValue, kind: .expiringSet(.seconds(seconds)), key: [.replySource])
        }
        return Ruleset(
            family: family, containers: records + [Container(name: "ports", key: key, elements: ports)],
            chains: [
                // After DNAT at -100.
                .init(
                    name: "prerouting", base: .init(hook: .prerouting, priority: -90),
                    rules: (family == .ipv4 ? [Self.skipMulticast] : []) + unanswered.map { $0 + [.goto("unanswered")] }
                ),
                // nft(8) accepts the port only after the protocol.
                .init(
                    name: "unanswered",
                    rules: [6, 17].map {
                        [.match(.transport, [$0]), .lookup(key, set: "ports"), .goto("served")]
                    }),
                .init(
                    name: "served",
                    rules: [[isStuck, Self.addToSet(.stuck)]] + clients.map { [Self.source(in: $0), .goto("client")] }),
                .init(
                    name: "client",
                    rules: [[Self.addToSet(.asked)], [.match(.transport, [6]), Self.addToSet(.opened)]]),
                // After all firewalls.
                .init(
                    name: "forward", base: .init(hook: .forward, priority: 1_000),
                    rules: unanswered.map { $0 + [isTranslated, Self.addToSet(.passed)] } + [
                        isReply + [Self.addToSet(.answered)]
                    ]),
            ])
    }

    private static func status(_ bits: UInt32, of mask: UInt32) -> Ruleset.Statement {
        .match(.connectionStatus, bits.nativeBytes, mask: mask.nativeBytes)
    }

    private static func source(in network: Prefix) -> Ruleset.Statement {
        let (first, last) = (network.range.first.bytes, network.range.last.bytes)
        return .match(.source, first, mask: zip(first, last).map { ~($0 ^ $1) })
    }

    private static func addToSet(_ record: Record) -> Ruleset.Statement {
        .update([.replySource], set: record.rawValue)
    }
}

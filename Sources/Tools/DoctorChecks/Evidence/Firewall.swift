import Wire

/// What the rules of iptables and nftables do with a new IPv4 connection from the LAN to a port of this node. A rule
/// that is not understood counts in favour of the connection, so that a port is never called blocked by mistake.
struct Firewall {
    /// The program whose rules block a port.
    enum Blocker: Hashable {
        case ufw, firewalld, iptables
        /// `chain` is `FAMILY TABLE CHAIN`.
        case nftables(chain: String)
    }

    /// A chain that incoming packets begin with.
    private struct Hook {
        var chain: String
        var drops: Bool
        var blocker: Blocker
    }

    /// How deep jumps are followed; the kernel's limit for nftables.
    private static let depthLimit = 16

    private let interfaces: [String]
    private let networks: [Prefix]
    private var hooks: [Hook] = []
    private var chains: [String: [FirewallRule]] = [:]

    /// Reads the output of `iptables -S` and of `nft list table`. Packets arrive on `interfaces` from `networks`.
    init(iptables: String, nftables: String, interfaces: [String], networks: [Prefix]) {
        self.interfaces = interfaces
        self.networks = networks
        for words in iptables.split(separator: "\n").map(FirewallRule.words) where words.count > 2 {
            if words[0] == "-A" { chains[words[1], default: []].append(FirewallRule(iptables: words[2...])) }
            guard words[0] == "-P", words[1] == "INPUT" else { continue }
            let blocker: Blocker = iptables.contains("-A ufw-before-input") ? .ufw : .iptables
            hooks.append(Hook(chain: "INPUT", drops: words[2] == "DROP", blocker: blocker))
        }
        var table = ""
        var chain: String?
        for words in nftables.split(separator: "\n").map(FirewallRule.words) {
            if words.first == "table", words.count > 2 {
                table = "\(words[1]) \(words[2])"
            } else if words.first == "chain", words.count > 1 {
                chain = "\(table) \(words[1])"
            } else if words == ["}"] {
                chain = nil
            } else if let chain, words.first == "type" {
                guard words.starts(with: ["type", "filter", "hook", "input"]) else { continue }
                let blocker: Blocker = table == "inet firewalld" ? .firewalld : .nftables(chain: chain)
                hooks.append(Hook(chain: chain, drops: words.last == "drop;", blocker: blocker))
            } else if let chain {
                chains[chain, default: []].append(FirewallRule(nftables: words[...], table: table))
            }
        }
    }

    /// What blocks `port` of the protocol `name`, `tcp` or `udp`; nil if nothing does for certain.
    func blocker(of name: String, _ port: UInt16) -> Blocker? {
        let packet = FirewallRule.Packet(name: name, port: port, interfaces: interfaces, networks: networks)
        return hooks.first { drops(packet, in: $0.chain, depth: 0) ?? $0.drops }?.blocker
    }

    /// Whether `chain` drops the packet; false if it may accept it; nil if it leaves that to its caller.
    private func drops(_ packet: FirewallRule.Packet, in chain: String, depth: Int) -> Bool? {
        guard depth < Self.depthLimit else { return false }
        var mayHaveReturned = false
        for rule in chains[chain] ?? [] {
            let match = rule.matches(packet)
            guard match != false else { continue }
            let verdict: Bool?
            switch rule.action {
            case .accept: verdict = false
            case .drop: verdict = true
            case .jump(let target): verdict = drops(packet, in: target, depth: depth + 1)
            case .leave where match == true: return nil
            case .leave:
                mayHaveReturned = true
                continue
            case nil: continue
            }
            if verdict == false { return false }
            if verdict == true, match == true { return mayHaveReturned ? nil : true }
        }
        return nil
    }
}

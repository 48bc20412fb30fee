internal import Glibc

/// Whether this node's firewall lets other hosts reach lbd's ports.
enum FirewallCheck {
    /// The package's application profile for ufw, and the ports in it that are checked here.
    static let (profile, profilePorts): (String, Set<UInt16>) = ("/etc/ufw/applications.d/lbd", [7946, 7472])

    /// The findings about `firewall`, which is nil if its rules could not be read. `webPort` is nil if the status page
    /// is not served to other hosts. A node that `isAlone` does not need the gossip yet.
    static func findings(
        _ firewall: Firewall?, gossipPort: UInt16, webPort: UInt16?, isAlone: Bool, hasProfile: Bool = false,
        isRoot: Bool = geteuid() == 0
    ) -> [Finding] {
        let ports = "port \(gossipPort) (gossip)" + (webPort.map { " or port \($0) (status page, metrics)" } ?? "")
        guard let firewall else {
            return [
                .unknown(
                    .firewall,
                    "not checked whether a firewall blocks \(ports): neither iptables nor nft listed its rules",
                    advice: "A node without these programs most likely has no firewall. To be sure, "
                        + (isRoot ? "install nftables:" : "run lbd doctor as root."),
                    command: isRoot ? "sudo apt-get install nftables" : nil)
            ]
        }
        var findings: [Finding] = []
        let blocked = ["udp", "tcp"].compactMap { name in firewall.blocker(of: name, gossipPort).map { (name, $0) } }
        if let blocker = blocked.first?.1 {
            let names = blocked.map(\.0)
            let what =
                "the firewall blocks port \(gossipPort) (\(names.joined(separator: " and ").uppercased())), which the "
                + "nodes need for gossip and heartbeats"
            let (end, command) = opening(gossipPort, names, in: blocker, hasProfile: hasProfile)
            let advice = "Open it to the other nodes" + end
            findings.append(
                isAlone
                    ? .hint(.firewall, what, advice: advice, command: command)
                    : .warning(.firewall, what, advice: advice, command: command))
        }
        if let webPort, let blocker = firewall.blocker(of: "tcp", webPort) {
            let (end, command) = opening(webPort, ["tcp"], in: blocker, hasProfile: hasProfile)
            findings.append(
                .hint(
                    .firewall,
                    "the firewall blocks port \(webPort) (TCP): other hosts cannot open the status page or the metrics",
                    advice: "Services are not affected. To open it" + end, command: command))
        }
        return findings.isEmpty ? [.fine(.firewall, "found no rule that blocks \(ports)")] : findings
    }

    /// The end of a sentence, and the command that opens `port`.
    private static func opening(
        _ port: UInt16, _ protocols: [String], in blocker: Firewall.Blocker, hasProfile: Bool
    ) -> (end: String, command: String) {
        let save = ", run this and add the rule to the firewall's saved configuration:"
        func each(_ command: (String) -> String) -> String { protocols.map(command).joined(separator: "; ") }
        return switch blocker {
        case .ufw where hasProfile && profilePorts.contains(port): (":", "sudo ufw allow lbd")
        case .ufw: (":", each { "sudo ufw allow \(port)/\($0)" })
        case .firewalld:
            (
                ":",
                "sudo firewall-cmd --permanent" + protocols.map { " --add-port=\(port)/\($0)" }.joined()
                    + "; sudo firewall-cmd --reload"
            )
        case .iptables: (save, each { "sudo iptables -I INPUT -p \($0) --dport \(port) -j ACCEPT" })
        case .nftables(let chain): (save, each { "sudo nft insert rule \(chain) \($0) dport \(port) accept" })
        }
    }
}

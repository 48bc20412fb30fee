import Testing
import Wire

@testable import DoctorChecks

@Suite struct FirewallTests {
    /// The rules of an enabled ufw that matter here, with those that k3s's manual adds.
    private static let ufw = """
        -P INPUT DROP
        -A INPUT -m comment --comment "kube-router -j ACCEPT" -m mark --mark 0x20000/0x20000 -j ACCEPT
        -A INPUT -j ufw-before-input
        -A ufw-before-input -i lo -j ACCEPT
        -A ufw-before-input -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
        -A ufw-before-input -p icmp -m icmp --icmp-type 8 -j ACCEPT
        -A ufw-before-input -j ufw-not-local
        -A ufw-before-input -j ufw-user-input
        -A ufw-not-local -m addrtype --dst-type LOCAL -j RETURN
        -A ufw-not-local -j DROP
        -A ufw-user-input -p tcp -m tcp --dport 6443 -j ACCEPT
        -A ufw-user-input -s 10.42.0.0/16 -j ACCEPT

        """

    private func firewall(iptables: String = "", nftables: String = "") -> Firewall {
        Firewall(
            iptables: iptables, nftables: nftables, interfaces: ["eth0"],
            networks: [Prefix("192.168.2.11/24")].compactMap { $0 })
    }

    @Test(
        arguments: [
            ("", false), ("-P INPUT ACCEPT\n", false), (ufw, true),
            (ufw + "-A ufw-user-input -p tcp -m tcp --dport 7472 -j ACCEPT", false),
            (ufw + "-A ufw-user-input -p udp -m udp --dport 7472 -j ACCEPT", true),
            (ufw + "-A ufw-user-input -p tcp -m multiport --dports 22,7000:8000 -j ACCEPT", false),
            (ufw + "-A ufw-user-input -s 192.168.2.12/32 -j ACCEPT", false),
            (ufw + "-A ufw-user-input -i eth+ -j ACCEPT", false),
            (ufw + "-A ufw-user-input -m set --match-set friends src -j ACCEPT", false),
            ("-P INPUT ACCEPT\n-A INPUT -j REJECT --reject-with icmp-host-prohibited", true),
            ("-P INPUT ACCEPT\n-A INPUT ! -s 192.168.2.0/24 -j DROP", false),
            ("-P INPUT DROP\n-A INPUT -j loop\n-A loop -j loop", false),
        ] as [(String, Bool)]) func iptablesRulesAreFollowed(rules: String, isBlocked: Bool)
    {
        #expect((firewall(iptables: rules).blocker(of: "tcp", 7472) != nil) == isBlocked)
    }

    @Test(arguments: [
        ("accept", "", false), ("drop", "", true), ("accept", "tcp dport 7472 counter packets 1 bytes 2 drop", true),
        ("accept", "meta l4proto { tcp, udp } th dport 7472 drop", true), ("accept", "udp dport 7472 drop", false),
        ("drop", "iif \"lo\" accept\nct state established,related accept\ntcp dport 22 accept", true),
        ("drop", "ct state vmap { invalid : drop, established : accept }", true),
        ("drop", "tcp dport { 22, 7000-8000 } accept", false), ("drop", "tcp dport @open accept", false),
        ("drop", "iifname vmap { \"eth0\" : jump lan }", false), ("drop", "iifname != \"wan\" accept", false),
        ("drop", "jump lan", false), ("accept", "ip saddr != 192.168.2.0/24 drop", false),
    ]) func nftablesRulesAreFollowed(policy: String, rules: String, isBlocked: Bool) {
        let table = """
            table inet wall {
                chain input {
                    type filter hook input priority filter; policy \(policy);
                    \(rules)
                }
                chain lan {
                    accept
                }
            }
            """
        let expected: Firewall.Blocker? = isBlocked ? .nftables(chain: "inet wall input") : nil
        #expect(firewall(nftables: table).blocker(of: "tcp", 7472) == expected)
    }

    @Test func bothPortsAreNamedWithTheirCommands() {
        let found = FirewallCheck.findings(
            firewall(iptables: Self.ufw), gossipPort: 7946, webPort: 7472, isAlone: false)
        #expect(found.map(\.level) == [.warning, .hint])
        #expect(found[0].advice?.hasSuffix("\nsudo ufw allow 7946/udp; sudo ufw allow 7946/tcp") == true)
        #expect(found[1].advice?.hasSuffix("\nsudo ufw allow 7472/tcp") == true)
        let packaged = FirewallCheck.findings(
            firewall(iptables: Self.ufw), gossipPort: 7946, webPort: 8080, isAlone: false, hasProfile: true)
        #expect(packaged.map(\.adviceLines.last) == ["sudo ufw allow lbd", "sudo ufw allow 8080/tcp"])
        let alone = FirewallCheck.findings(firewall(iptables: Self.ufw), gossipPort: 7946, webPort: nil, isAlone: true)
        #expect(alone.map(\.level) == [.hint])
        #expect(FirewallCheck.findings(nil, gossipPort: 7946, webPort: 7472, isAlone: false).map(\.level) == [.unknown])
    }

    @Test func onlyTablesWithPlainNamesAreListed() {
        let chains = ["inet wall", "ip6 six", "ip kube-proxy", "ip a;b"].map {
            "table \($0) {\nchain c {\ntype filter hook input priority 0; policy drop;\n}\n}\n"
        }
        #expect(Firewall.inputTables(in: chains.joined()) == ["inet wall"])
    }

    @Test(arguments: [true, false]) func rootIsToldToInstallNftables(isRoot: Bool) {
        let found = "\(FirewallCheck.findings(nil, gossipPort: 7946, webPort: nil, isAlone: false, isRoot: isRoot))"
        #expect(found.contains("install nftables") == isRoot && found.contains("as root") != isRoot)
    }
}

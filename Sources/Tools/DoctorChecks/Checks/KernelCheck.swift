import Config

/// Whether the kernel's own ARP and routing leave lbd's addresses alone.
enum KernelCheck {
    /// The settings of the kernel that matter.
    struct Evidence {
        /// The settings of the interfaces on which the node answers, ascending by index.
        var interfaces: [KernelSettings]
        /// The interfaces whose settings could not be read.
        var unread: [String] = []
        /// Whether `kube-ipvs0` exists, kube-proxy's interface with the addresses of all Services.
        var hasServiceInterface = false
        /// Whether the kernel balances connections (/proc/net/ip_vs).
        var usesIPVS = false
        /// `net.ipv4.ip_forward`; nil if it could not be read.
        var forwards: Bool?
        /// Whether iptables drops the traffic of Services with `externalTrafficPolicy: Local`.
        var dropsForwarded = false
        /// Whether a pool has addresses of IPv6.
        var needsIPv6 = false
        /// Whether the node announces addresses outside the interfaces' own networks.
        var answersAnywhere = false
        /// Whether this node has k3s, whose API server is down or not ready.
        var isK3sWaiting = false
    }

    private static let strictARP =
        "Set strictARP: true under ipvs in kube-proxy's ConfigMap (kubectl -n kube-system edit configmap kube-proxy) "
        + "and restart kube-proxy; on k3s, start it with --kube-proxy-arg=ipvs-strict-arp=true."

    static func findings(_ evidence: Evidence) -> [Finding] {
        let findings =
            ipvs(evidence) + evidence.interfaces.flatMap { self.findings($0, evidence) } + forwarding(evidence)
            + filtering(evidence)
        let unread = evidence.unread.map { name in
            Finding.unknown(
                .kernel, "the settings of \(name) could not be read from /proc/sys/net",
                advice: "Run lbd doctor as root, on the node itself.")
        }
        guard findings.isEmpty, !evidence.interfaces.isEmpty else { return findings + unread }
        let names = evidence.interfaces.map(\.name).joined(separator: ", ")
        return [.fine(.kernel, "arp_ignore, arp_announce, rp_filter and proxy_arp of \(names) are correct")]
            + unread
    }

    /// kube-proxy in IPVS mode gives all addresses of Services to the node, and the kernel replies for every address
    /// that it has.
    private static func ipvs(_ evidence: Evidence) -> [Finding] {
        let loud = evidence.interfaces.filter { !$0.isStrict }.map(\.name)
        guard !loud.isEmpty else { return [] }
        let names = loud.joined(separator: ", ")
        if evidence.hasServiceInterface {
            return [
                .error(
                    .kernel,
                    "kube-proxy is in IPVS mode without strictARP: on \(names) the kernel answers ARP for the "
                        + "address of every Service, even those that other nodes own",
                    advice: strictARP)
            ]
        }
        guard evidence.usesIPVS else { return [] }
        return [
            .hint(
                .kernel, "IPVS is in use, and on \(names) the kernel answers ARP for any address that this node has",
                advice: "If Service addresses are configured on an interface of this node, set arp_ignore=1 and "
                    + "arp_announce=2 under net.ipv4.conf.all.")
        ]
    }

    private static func findings(_ settings: KernelSettings, _ evidence: Evidence) -> [Finding] {
        let name = settings.name
        var findings: [Finding] = []
        if settings.ignoresARP >= 8 {
            findings.append(
                .error(
                    .kernel,
                    "arp_ignore is \(settings.ignoresARP) on \(name): this node answers ARP for none of its own "
                        + "addresses, so other hosts cannot reach it",
                    advice: "Set net.ipv4.conf.\(name).arp_ignore and net.ipv4.conf.all.arp_ignore to 0, 1 or 2."))
        }
        if settings.isProxy {
            findings.append(
                .warning(
                    .kernel,
                    "proxy_arp is on for \(name): this node answers ARP for addresses that it routes through another "
                        + "interface, even if another node owns them",
                    advice: "Set net.ipv4.conf.\(name).proxy_arp and net.ipv4.conf.all.proxy_arp to 0, unless "
                        + "something needs proxy ARP."))
        }
        // In strict mode a packet must arrive on the interface by which the answer would leave.
        if settings.filtersReversePath == 1, evidence.interfaces.count > 1 || evidence.answersAnywhere {
            findings.append(
                .hint(
                    .kernel,
                    "rp_filter is strict (1) on \(name): packets from clients in other subnets are dropped "
                        + "unless the return route also uses \(name)",
                    advice: "If such clients get no answer, set net.ipv4.conf.\(name).rp_filter to 2."))
        }
        if evidence.needsIPv6, !settings.hasIPv6 {
            findings.append(
                .error(
                    .kernel, "IPv6 is disabled on \(name), but a pool has IPv6 addresses",
                    advice: "Set net.ipv6.conf.\(name).disable_ipv6 to 0, or remove them from the pools."))
        }
        return findings
    }

    private static func filtering(_ evidence: Evidence) -> [Finding] {
        // k3s adds the rules for its pods once it has reached its server.
        guard evidence.dropsForwarded, !evidence.isK3sWaiting else { return [] }
        return [
            .warning(
                .kernel,
                "the iptables FORWARD chain has policy DROP and no rule for pods: clients cannot "
                    + "reach Services with externalTrafficPolicy: Local on this node",
                advice: "Docker sets this policy if it finds forwarding disabled: set net.ipv4.ip_forward=1 in "
                    + "/etc/sysctl.d. With ufw, run ufw default allow routed. Until the next reboot:",
                command: "sudo iptables -P FORWARD ACCEPT")
        ]
    }

    private static func forwarding(_ evidence: Evidence) -> [Finding] {
        guard let forwards = evidence.forwards else {
            return [
                .unknown(
                    .kernel,
                    "net.ipv4.ip_forward could not be read, so forwarding to pods was not checked",
                    advice: "Run lbd doctor as root, on the node itself.")
            ]
        }
        guard !forwards else { return [] }
        guard !evidence.isK3sWaiting else {
            return [
                .unknown(
                    .kernel, "forwarding to pods was not checked: k3s turns it on once it has reached its server",
                    advice: "See the API server section.")
            ]
        }
        return [
            .warning(
                .kernel, "net.ipv4.ip_forward is 0: this node does not forward a Service's traffic to its pods",
                advice: "Set net.ipv4.ip_forward=1 in a file in /etc/sysctl.d. Kubernetes requires it too.")
        ]
    }
}

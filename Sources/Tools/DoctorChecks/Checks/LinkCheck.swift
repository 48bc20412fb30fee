import Reporting

/// Whether the links are stable, and what happens to open connections when one is lost.
enum LinkCheck {
    /// The fewest losses in `windowSeconds` that a restart of the switch cannot explain.
    private static let (flapCount, windowSeconds) = (3, 3_600)

    /// A warning for each of the `interfaces` that keeps losing its link, by the daemon's `history`.
    static func findings(flapping interfaces: [String], in history: [HistoryEntry], nowSeconds: Int) -> [Finding] {
        let recent = history.filter { (0...windowSeconds).contains(nowSeconds - $0.time) }
        return interfaces.compactMap { name in
            let count = recent.filter { $0.text == HistoryEntry.linkLoss(of: name) }.reduce(0) { $0 + ($1.times ?? 1) }
            guard count >= flapCount else { return nil }
            return .warning(
                .links, "\(name) is flapping: it has lost its link \(count) times in the last hour",
                advice: "Try another cable, switch port or power supply. On a Raspberry Pi, Energy Efficient Ethernet "
                    + "is a common cause. To turn it off until the next reboot:",
                command: "sudo ethtool --set-eee \(name) eee off")
        }
    }

    /// A hint for an interface whose address masquerades the traffic to pods, and goes with the carrier.
    static func finding(_ name: String, losingAddressesTo manager: LinkManager) -> Finding {
        let (program, file, setting) =
            switch manager {
            case .networkd(let network):
                ("systemd-networkd", "/etc/systemd/network/\(network).d/lbd.conf", "[Network]\\nIgnoreCarrierLoss=30s")
            case .networkManager:
                ("NetworkManager", "/etc/NetworkManager/conf.d/lbd.conf", "[device]\\ncarrier-wait-timeout=30000")
            }
        return .hint(
            .links,
            "\(program) removes the addresses of \(name) when the link is lost, and Linux then drops the connections "
                + "that this node forwards to pods on other nodes",
            advice: "To keep them through an outage of up to 30 s, run this and reboot:",
            command: "printf '\(setting)\\n' | sudo install -D -m 644 /dev/stdin \(file)")
    }
}

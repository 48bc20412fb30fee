internal import Glibc
import Model

/// Gets the rules from the programs `iptables` and `nft`.
extension Firewall {
    /// The most bytes that are read from one command.
    private static let limit = 1 << 22

    /// This node's rules for packets that arrive on `links`; nil if neither program lists any.
    static func read(for links: [Link]) -> Firewall? {
        let iptables = output(of: "iptables -S")
        // Whole rulesets are not listed: kube-proxy's tables grow with the number of Services.
        let chains = output(of: "nft list chains")
        guard iptables != nil || chains != nil else { return nil }
        let tables = inputTables(in: chains ?? "").filter { $0 != "ip filter" || iptables == nil }
        return Firewall(
            iptables: iptables ?? "", nftables: tables.compactMap { output(of: "nft list table \($0)") }.joined(),
            interfaces: links.map(\.interface.name), networks: links.flatMap(\.interface.addresses))
    }

    /// `FAMILY NAME` of the tables that filter incoming IPv4, according to `nft list chains`.
    static func inputTables(in chains: String) -> [String] {
        var tables: Set<String> = []
        var table: String?
        for words in chains.split(separator: "\n").map(FirewallRule.words) where words.count > 2 {
            if words[0] == "table" {
                // The name goes into a shell command.
                let isPlain = words[2].allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "_-.".contains($0)) }
                let isWanted = isPlain && ["ip", "inet"].contains(words[1]) && words[2] != "kube-proxy"
                table = isWanted ? "\(words[1]) \(words[2])" : nil
            } else if let table, words.starts(with: ["type", "filter", "hook", "input"]) {
                tables.insert(table)
            }
        }
        return tables.sorted()
    }

    /// The output of `command`; nil if it fails, takes too long or prints too much.
    static func output(of command: String) -> String? {
        guard let pipe = popen("PATH=$PATH:/usr/sbin:/sbin timeout 3 \(command) 2>/dev/null", "r") else { return nil }
        var bytes = [UInt8](repeating: 0, count: limit)
        let count = fread(&bytes, 1, limit, pipe)
        guard pclose(pipe) == 0, count < limit else { return nil }
        return String(decoding: bytes.prefix(count), as: UTF8.self)
    }
}

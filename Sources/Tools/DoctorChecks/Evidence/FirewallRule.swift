import Wire

/// One rule of iptables or nftables, as far as `Firewall` understands it.
struct FirewallRule {
    /// The first packet of a connection from the LAN.
    struct Packet {
        /// `tcp` or `udp`.
        var name: String
        var port: UInt16
        /// It arrives on one of these interfaces, from one of these networks.
        var interfaces: [String]
        var networks: [Prefix]
    }

    /// What a rule does with the packets that it matches.
    enum Action: Hashable {
        case accept, drop, leave
        case jump(String)
    }

    /// What a condition is about.
    private enum Field {
        case transport, port, state, interface, source
        /// Something that an ordinary packet from the LAN does not have, such as a mark.
        case never
        case unknown
    }

    /// nil for a rule that only counts or logs.
    private(set) var action: Action?
    /// Each field must have one of its values.
    private var conditions: [(field: Field, values: [String])] = []

    /// The words of a line. Text in double quotes and a list in braces are one word each, without these marks.
    static func words(in line: Substring) -> [String] {
        var words = [""]
        var (isQuoted, isListed) = (false, false)
        for character in line {
            if character == "\"" {
                isQuoted.toggle()
            } else if !isQuoted, character == (isListed ? "}" : "{") {
                isListed.toggle()
            } else if !character.isWhitespace {
                words[words.count - 1].append(character)
            } else if !isQuoted, !isListed {
                words.append("")
            }
        }
        return words.filter { !$0.isEmpty }
    }

    /// Reads what follows `-A CHAIN`.
    init(iptables words: ArraySlice<String>) {
        let fields: [String: Field] = [
            "-p": .transport, "--dport": .port, "--dports": .port, "--ctstate": .state, "--state": .state,
            "-i": .interface, "-s": .source, "--mark": .never,
        ]
        var rest = words
        while action == nil, let word = rest.popFirst() {
            if word == "!" {
                add(.unknown, rest.popFirst())
            } else if word == "-j" || word == "-g", let target = rest.popFirst() {
                action = Self.action(target.lowercased()) ?? .jump(target)
            } else if word == "-m" || word == "--comment" {
                rest = rest.dropFirst()
            } else {
                add(fields[word] ?? .unknown, fields[word] == nil ? nil : rest.popFirst())
            }
        }
    }

    /// Reads a line of a chain of `table`, which is `FAMILY NAME`.
    init(nftables words: ArraySlice<String>, table: String) {
        let fields: [[String]: Field] = [
            ["meta", "l4proto"]: .transport, ["ip", "protocol"]: .transport, ["tcp", "dport"]: .port,
            ["udp", "dport"]: .port, ["th", "dport"]: .port, ["ct", "state"]: .state, ["ip", "saddr"]: .source,
            ["ct", "status"]: .never, ["meta", "mark"]: .never,
        ]
        var rest = words
        while action == nil, let word = rest.popFirst() {
            if let known = Self.action(word) {
                action = known
            } else if word == "jump" || word == "goto", let target = rest.popFirst() {
                action = .jump("\(table) \(target)")
            } else if let field = fields[[word, rest.first ?? ""]] {
                rest.removeFirst()
                if word == "tcp" || word == "udp" { add(.transport, word) }
                // A verdict map may accept, unless it is by state and has no entry for new connections.
                if rest.first == "vmap", field == .state, rest.dropFirst().first?.contains("new") == false { return }
                if rest.first == "vmap" { continue }
                add(rest.first == "!=" ? .unknown : field, rest.popFirst())
            } else if word == "iif" || word == "iifname", rest.first != "vmap" {
                add(rest.first == "!=" ? .unknown : .interface, rest.popFirst())
            } else if word == "vmap" {
                action = .accept
            } else if word == "counter" {
                rest = rest.dropFirst(rest.first == "packets" ? 4 : 0)
            } else {
                add(["icmp", "icmpv6", "ip6"].contains(word) ? .never : .unknown, nil)
            }
        }
    }

    /// Whether the rule matches `packet`; nil if it may.
    func matches(_ packet: Packet) -> Bool? {
        let results = conditions.map { Self.matches($0.field, $0.values, packet) }
        return results.contains(false) ? false : results.contains(nil) ? nil : true
    }

    private mutating func add(_ field: Field, _ list: String?) {
        // A named set of nftables is not looked up.
        let values = (list ?? "").split(separator: ",").map(String.init)
        conditions.append((list?.hasPrefix("@") == true ? .unknown : field, values))
    }

    private static func action(_ word: String) -> Action? {
        ["accept": .accept, "queue": .accept, "nfqueue": .accept, "drop": .drop, "reject": .drop, "return": .leave][
            word]
    }

    private static func matches(_ field: Field, _ values: [String], _ packet: Packet) -> Bool? {
        switch field {
        case .transport:
            return values.contains(packet.name)
        case .state:
            return values.contains { $0.lowercased() == "new" }
        case .port:
            let ranges = values.map { $0.split { $0 == ":" || $0 == "-" }.compactMap { UInt16($0) } }
            if ranges.contains(where: \.isEmpty) { return nil }
            return ranges.contains { $0[0] <= packet.port && packet.port <= $0[$0.count - 1] }
        case .interface:
            let named = packet.interfaces.filter { name in
                values.contains {
                    $0 == name || ($0.hasSuffix("+") || $0.hasSuffix("*")) && name.hasPrefix($0.dropLast())
                }
            }
            return named.isEmpty ? false : named.count == packet.interfaces.count ? true : nil
        case .source:
            let isElsewhere = values.allSatisfy { value in
                guard let source = Prefix(value) else { return false }
                return !packet.networks.contains { $0.contains(source.address) || source.contains($0.address) }
            }
            return isElsewhere ? false : nil
        case .never:
            return false
        case .unknown:
            return nil
        }
    }
}

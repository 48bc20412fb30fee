import Reporting
import Wire
import YAMLParser

/// What `lbd doctor --report` prints. It is meant to be published, so it has no secret and no public IP address.
struct BugReport {
    private static let eventLimit: Int = 50
    /// Public addresses, unlike those of a LAN, show where the owner lives.
    private static let localNetworks: [Prefix] = [
        "0.0.0.0/8", "10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16", "172.16.0.0/12", "192.168.0.0/16",
        "224.0.0.0/3", "::/3", "fc00::/6",
    ].compactMap { Prefix($0) }

    var diagnosis: Diagnosis
    var system: SystemFacts
    /// The text of lbd.yaml.
    var settings: [UInt8]
    var status: NodeStatus?
    var history: [HistoryEntry]

    var text: String {
        var diagnostics = Diagnostics(file: "")
        let changed: [String] = YAML.compose(settings, &diagnostics).map { Self.lines(of: $0, at: []) } ?? []
        let sections: [(title: String, text: String)] = [
            ("System", system.lines.joined(separator: "\n")),
            ("Settings", changed.isEmpty ? "the defaults" : changed.joined(separator: "\n")),
            ("Doctor", diagnosis.text),
            ("Status", status.map { StatusTable.text(of: $0) } ?? "The daemon does not answer."),
            ("Recent events", HistoryText.text(of: history.suffix(Self.eventLimit))),
        ]
        return Self.maskingPublicAddresses(sections.map { "== \($0) ==\n\($1)" }.joined(separator: "\n\n"))
    }

    /// `key.key: value` for each setting. Comments are left out, and so is a URL's path: both may have a password.
    private static func lines(of node: YAML.Node, at keys: [String]) -> [String] {
        switch node.content {
        case .mapping(let entries): return entries.flatMap { lines(of: $0.value, at: keys + [$0.key]) }
        case .sequence(let items): return items.flatMap { lines(of: $0, at: keys) }
        case .scalar(let scalar):
            let value: String =
                scalar.text.contains("://")
                ? scalar.text.split(separator: "/").prefix(2).joined(separator: "//") : scalar.text
            return keys.isEmpty ? [] : [printable("\(keys.joined(separator: ".")): \(value)")]
        }
    }

    /// `text` with `public-ip-1`, `public-ip-2` and so on for the public addresses.
    static func maskingPublicAddresses(_ text: String) -> String {
        var seen: [IPAddress] = []
        /// Masks the longest address at the start of `word`: a port or a full stop may follow it.
        func masked(_ word: Substring) -> String {
            let ends: [String.Index] = word.indices.filter { ".:".contains(word[$0]) } + [word.endIndex]
            for end in ends.reversed() {
                guard let address = IPAddress(word[..<end]) else { continue }
                guard !localNetworks.contains(where: { $0.contains(address) }) else { break }
                if !seen.contains(address) { seen.append(address) }
                return "public-ip-\((seen.firstIndex(of: address) ?? 0) + 1)\(word[end...])"
            }
            return String(word)
        }
        var (result, rest): (String, Substring) = ("", text[...])
        while !rest.isEmpty {
            let word: Substring = rest.prefix { $0.isHexDigit || ".:".contains($0) }
            rest = rest[word.endIndex...]
            result += masked(word) + rest.prefix(1)
            rest = rest.dropFirst()
        }
        return result
    }
}

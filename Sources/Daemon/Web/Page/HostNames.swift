internal import Glibc
import System

/// The names by which people reach this host.
enum HostNames {
    /// Multicast DNS (RFC 6762), and what home routers use. A node with a resolver of its own is not told of the
    /// latter.
    private static let homeDomains = ["local", "fritz.box", "lan", "home", "home.arpa", "localdomain", "internal"]

    /// The name of the node and that of the host, alone, with `homeDomains`, and with the domains that the
    /// network has told the resolver; in small letters.
    static func all(node: String) -> Set<String> {
        var name = [CChar](repeating: 0, count: 256)
        gethostname(&name, name.count - 1)
        let host = String(decoding: name.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
        let resolver = (try? File.read("/etc/resolv.conf", limit: 65_536)).map { String(decoding: $0, as: UTF8.self) }
        return names([node, host], domains: domains(in: resolver ?? ""))
    }

    /// The `hosts` alone and in each of `domains` and `homeDomains`.
    static func names(_ hosts: [String], domains: [String]) -> Set<String> {
        let hosts = hosts.filter { !$0.isEmpty }.map { $0.lowercased() }
        return Set(hosts + hosts.flatMap { host in (domains + homeDomains).map { "\(host).\($0)" } })
    }

    /// The domains in the text of resolv.conf(5).
    static func domains(in text: String) -> [String] {
        text.split(whereSeparator: \.isNewline).flatMap { line -> [String] in
            let words = line.split(whereSeparator: \.isWhitespace)
            guard let first = words.first, first == "search" || first == "domain" else { return [] }
            return words.dropFirst().map { $0.lowercased() }.filter { $0 != "." }
        }
    }
}

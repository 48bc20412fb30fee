import Model
import System

/// The effective settings for an interface, from its own values and those for `all` (ip-sysctl in the kernel's
/// documentation).
package struct KernelSettings: Hashable {
    /// The interface to which kube-proxy in IPVS mode adds the addresses of Services.
    package static let serviceInterface = "kube-ipvs0"

    /// The interface.
    package var name: String
    /// `arp_ignore`: the larger value.
    package var ignoresARP: Int
    /// `arp_announce`: the larger value.
    var announcesARP: Int
    /// `rp_filter`: the larger value.
    package var filtersReversePath: Int
    /// `proxy_arp`: whether either is set.
    package var isProxy: Bool
    /// Whether `disable_ipv6` is 0.
    package var hasIPv6: Bool

    /// Whether ARP on it names the interface's own addresses alone: kube-proxy's strictARP.
    package var isStrict: Bool { ignoresARP >= 1 && announcesARP >= 2 }

    /// Whether kube-proxy has given the kernel the addresses of all Services, and the kernel tells them to a network.
    package static func kernelRepliesForServices(_ links: [Link]) -> Bool {
        links.contains { $0.interface.name == serviceInterface }
            && links.contains { $0.isUsable && read(of: $0.interface.name)?.isStrict != true }
    }

    /// The settings of the interface `name`; nil if they cannot be read.
    package static func read(of name: String) -> KernelSettings? {
        /// The values for the interface and for `all`.
        func pair(_ key: String) -> (Int, Int)? {
            guard let own = number("net/ipv4/conf/\(name)/\(key)"), let all = number("net/ipv4/conf/all/\(key)") else {
                return nil
            }
            return (own, all)
        }
        guard let ignore = pair("arp_ignore"), let announce = pair("arp_announce"), let filter = pair("rp_filter"),
            let proxy = pair("proxy_arp")
        else { return nil }
        return KernelSettings(
            name: name, ignoresARP: max(ignore.0, ignore.1), announcesARP: max(announce.0, announce.1),
            filtersReversePath: max(filter.0, filter.1), isProxy: proxy.0 != 0 || proxy.1 != 0,
            // A kernel without IPv6 has no such file.
            hasIPv6: number("net/ipv6/conf/\(name)/disable_ipv6") == 0)
    }

    /// The number in a file below /proc/sys; nil if there is none.
    package static func number(_ key: String) -> Int? {
        text("/proc/sys/\(key)").flatMap { Int($0.filter { !$0.isWhitespace }) }
    }

    /// The contents of a file; nil if it cannot be read.
    package static func text(_ path: String) -> String? {
        (try? File.read(path, limit: 1 << 20)).map { String(decoding: $0, as: UTF8.self) }
    }
}
